package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/wal"
	"chronik/wal/segment"
)

func TestGrowthDuringCopyIsUnpaced(t *testing.T) {
	log := &partitionLog{first: 1, segments: []segment.SegmentInfo{{Bytes: 1000}},
		confs: []confAt{{conf: &pb.ConfState{Voters: []uint64{1, 2}, Learners: []uint64{3}}}}}
	var isr inSync
	for from, want := range map[wal.ReplicaID]int{2: 3, 3: 3, 4: 0} {
		exempt := 0
		for range 7 {
			if isr.unpaced(log, &message.SegmentRequest{From: from, MaxBytes: 100}) {
				exempt++
			}
			log.segments[0].Bytes += 50
		}
		if exempt != want {
			t.Errorf("replica %d: %d pieces are exempt, want %d", from, exempt, want)
		}
	}
}
