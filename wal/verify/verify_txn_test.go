package verify

import (
	"strings"
	"testing"

	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs/memfs"
)

// TestVerifyComparesTxns checks that Verify finds missing rows, and rows that verify but contradict the
// batches.
func TestVerifyComparesTxns(t *testing.T) {
	right := []segment.AbortedTxn{{Producer: 7, First: 3, Last: 5, Stable: 4}, {Producer: 8, First: 4, Last: 6, Stable: 7}}
	for _, x := range []struct {
		rows []segment.AbortedTxn
		want string
	}{
		{right, ""},
		{right[:1], "the manifest says segment 0 has 1 abort markers, but its batches have 2"},
		{nil, ""}, // nothing is promised of rows that no segment has
		{[]segment.AbortedTxn{{Producer: 7, First: 4, Last: 5, Stable: 4}, right[1]}, "starts at 4, but it starts at 3"},
		{[]segment.AbortedTxn{{Producer: 7, First: 1, Last: 5, Stable: 4}, right[1]}, "starts at 1, but it starts at 3"},
		{[]segment.AbortedTxn{{Producer: 7, First: 2, Last: 5, Stable: 2}, {Producer: 8, First: 0, Last: 6, Stable: 2}}, ""}, // earlier is no harm, where nothing is
		{[]segment.AbortedTxn{{Producer: 7, First: 3, Last: 5, Stable: 6}, right[1]}, "the last stable offset after the marker at 5 is 6, but it is 4"},
		{[]segment.AbortedTxn{{Producer: 9, First: 3, Last: 5, Stable: 4}, right[1]}, "lists an abort marker of producer 9"},
		{[]segment.AbortedTxn{{Producer: 7, First: 3, Last: 4, Stable: 4}, right[1]}, "at offset 4, but the batches have one of producer 7 at 5"},
	} {
		disk := memfs.NewMem()
		n, err := startNode(disk)
		if err != nil {
			t.Fatal(err)
		}
		f := newFeed(2)
		es := []segment.SegmentEntry{f.txn(7), f.end(7, true), f.batch(1), f.txn(7), f.txn(8), f.end(7, false), f.end(8, false)}
		a := segment.SegmentAppend{Group: 2, Name: f.name, Entries: es, Checkpoint: []byte("x"), Aborted: rowsIn(&f.open, es)}
		if a.Aborted[0] != right[0] || a.Aborted[1] != right[1] {
			t.Fatalf("%v", a.Aborted)
		}
		a.Aborted = x.rows
		mustCommit(t, n.log, wal.Write{Group: 2, Birth: &wal.Birth{Group: 2, Name: f.name}, HardState: &wal.HardState{Term: 9}})
		res := mustAppend(t, n.segs, a)
		mustCommit(t, n.log, wal.Write{Group: 2, Release: &res.Last})
		n.stop()
		r := verify(t, disk)
		all := []string{}
		for _, p := range r.Problems {
			all = append(all, p.String())
		}
		if got := strings.Join(all, "; "); (x.want == "" && got != "") || !strings.Contains(got, x.want) {
			t.Errorf("%v: %q, wanted %q", x.rows, got, x.want)
		}
	}
}
