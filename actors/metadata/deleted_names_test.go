package metadata

import (
	"strconv"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/wal"
)

func TestDeletedNamesAreBoundedAndStored(t *testing.T) {
	d := emptyImage()
	const deleted = 2*keptDeletedNames + 5
	for i := range deleted {
		d.Index++
		rememberDeleted(d, strconv.Itoa(i))
	}
	for level, want := range map[int16]int{1: 0, 2: keptDeletedNames + 5} {
		d.Levels = map[string]int16{cluster.ChronikVersion: level}
		s, err := decodeSnapshot(makeSnapshot(d, wal.Position{Index: d.Index}, &pb.ConfState{}).encode())
		if err != nil {
			t.Fatal(err)
		}
		names := s.image().DeletedNames
		if _, oldest := names["0"]; len(names) != want || oldest || (want > 0 && names[strconv.Itoa(deleted-1)] == 0) {
			t.Errorf("level %d: %d names are stored, want the newest %d", level, len(names), want)
		}
	}
}
