package api

import (
	"errors"
	"path/filepath"
	"testing"

	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal/vfs"
)

// unreadable returns a batch in the mapping of a file that has been emptied.
func unreadable(t *testing.T) []byte {
	t.Helper()
	const size = 900
	f, err := vfs.OS{}.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(stored(0, size), 0)
	if err != nil {
		t.Fatal(err)
	}
	m, err := vfs.Map(f, func() {})
	if err != nil {
		t.Skip("files are not mapped on this system:", err)
	}
	t.Cleanup(m.Release)
	b := m.Populate(0, size)
	if err := errors.Join(f.Truncate(0), f.Close()); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestFetchSurvivesFaultInMapping(t *testing.T) {
	batches := [][]byte{unreadable(t)}
	d := newDesk(t)
	d.request(11, fetchOf(1, 1<<20))
	answer(d, inSegment)
	d.asked[0].then(&message.ColdRead{Batches: batches})
	if got := kerror.Code(answeredFetch(t, d, 11).Topics[0].Partitions[0].ErrorCode); got != kerror.KafkaStorageError {
		t.Errorf("the answer is %v", got)
	}
	var p fetchPart
	p.batches = batches
	new(fetchCall).count(&p) // the file may also be emptied after the read
}
