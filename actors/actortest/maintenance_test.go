//go:build e2e

package actortest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestMaintenanceOutlastsFaults(t *testing.T) {
	s := newLinkScene(t, 3, nil, 1, 2, 3)
	set := func(on bool) {
		s.node(2).ask(t, message.CmdSetNodeState, message.SetNodeState{Nodes: []kafka.NodeID{1}, Maintenance: &on})
	}
	drained := func() bool {
		v := s.node(2).View()
		for g, ref := range v.Image().ByGroup {
			if len(ref.Partition.Voters) > 1 && v.Leader(g).Leader == 1 {
				return false
			}
		}
		return s.leaderAt(2) > 1 && v.Leader(wal.MetaGroup).Leader > 1
	}
	w := NewWorkload(s.Cluster, "t", 1, 1)
	set(true)
	s.waitFor(t, "leadership leaves", drained)

	faults := NewFaults(s.Cluster)
	s.RunFor(10 * time.Second)
	s.node(1).Crash()
	faults.Stop()
	w.Stop()
	if !settles(s.Cluster, w) {
		t.Fatal(w.Stuck())
	}
	w.Verify()
	back := kmsg.NewPtrAlterPartitionAssignmentsRequest() // the workload moves replicas
	back.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t",
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1, 2, 3}}}}}
	s.request(2, back)
	s.RunFor(10 * time.Second)
	if s.RunUntil(10*time.Second, func() bool { return !drained() }) {
		t.Error("node 1 leads during its maintenance")
	}
	set(false)
	s.waitFor(t, "leadership returns", func() bool { return s.leaderAt(2) == 1 })
}
