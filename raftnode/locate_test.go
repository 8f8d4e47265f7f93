package raftnode

import (
	"testing"

	"chronik/wal"
)

// TestLocateSkipsReplacedEntries: the log reports a write after another leader has replaced a part of it.
func TestLocateSkipsReplacedEntries(t *testing.T) {
	written := []wal.Entry{{Index: 1, Term: 1, Data: []byte("a")}, {Index: 2, Term: 1, Data: []byte("b")}}
	n := &Node{st: &storage{}}
	n.st.append([]wal.Entry{written[0], {Index: 2, Term: 2, Data: []byte("c")}})
	at := wal.Location{File: &wal.SharedFile{Gen: 1}, Offset: 5000}
	n.Locate(written, at)
	same, _ := n.Entry(1)
	replaced, _ := n.Entry(2)
	if same.At != at || replaced.At.File != nil {
		t.Fatalf("the entries are at %v and %v", same.At, replaced.At)
	}
}
