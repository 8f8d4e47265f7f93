package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/segment"
)

func TestGrowthDuringCopyIsUnpaced(t *testing.T) {
	r := &Replica{conf: &pb.ConfState{Voters: []uint64{1, 2}, Learners: []uint64{3}}}
	r.log.segments = []segment.SegmentInfo{{Bytes: 1000}}
	for from, want := range map[wal.ReplicaID]int{2: 3, 3: 3, 4: 0} {
		exempt := 0
		for range 7 {
			if r.isr.unpaced(r, &message.SegmentRequest{From: from, MaxBytes: 100}) {
				exempt++
			}
			r.log.segments[0].Bytes += 50
		}
		if exempt != want {
			t.Errorf("replica %d: %d pieces are exempt, want %d", from, exempt, want)
		}
	}
}
