//go:build linux && !portable

package api

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"chronik/actors/message"
	"chronik/wal/segment"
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

// A page that is cold would stall the connection's actor, and one that is gone would end the process.
func TestFetchDoesNotReadMappedBatches(t *testing.T) {
	batches := [][]byte{unreadable(t)}
	d := newDesk(t)
	var sent [][]byte
	d.socket = func(parts [][]byte) { sent = parts }
	req := fetchOf(1, 1<<20)
	req.SessionEpoch = 0
	d.request(11, req)
	answer(d, inSegment)
	err := vfs.Guard(func() {
		d.asked[0].then(&message.ColdRead{Batches: batches, Summaries: []segment.Summary{{End: 1, Records: 1}}})
	})
	if err != nil || !slices.ContainsFunc(sent, vfs.IsMapped) {
		t.Errorf("the batch was not handed to the socket unread: %v", err)
	}
}
