package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// restless has the partition led by node 1 and by node 2 in turns, by another with every look at the cluster.
func restless(t *testing.T) *desk {
	d := newDesk(t)
	im := *d.Node.View.Image()
	im.Topics = map[string]*cluster.Topic{group.TopicName: {Name: group.TopicName, Partitions: []*cluster.Partition{{Group: partitionGroup}}}}
	im.Nodes = map[kafka.NodeID]*cluster.Node{1: {ID: 1, Host: "one", Port: 1}, 2: {ID: 2, Host: "two", Port: 2}}
	leader := kafka.NodeID(1)
	var v *cluster.View
	v = cluster.NewView(1, func() { // with every look at the cluster
		leader = 3 - leader
		v.ReplaceLeader(partitionGroup, &cluster.Leadership{Term: 1, Leader: leader, InSync: []kafka.NodeID{leader}})
	})
	v.Publish(&im)
	d.Node.View = v
	d.client = NewClient(d.Node, d.client.Shared, "one:1", "there:1")
	return d
}

// TestCoordinatorMoves: if the coordinator moves during the request, node id and address in the response
// still belong together.
func TestCoordinatorMoves(t *testing.T) {
	d := restless(t)
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey = "g"
	d.request(0, req)
	resp := kmsg.NewPtrFindCoordinatorResponse()
	resp.SetVersion(0)
	if err := resp.ReadFrom(d.answers[0][4:]); err != nil {
		t.Fatal(err)
	}
	if n := d.Node.View.Image().Nodes[kafka.NodeID(resp.NodeID)]; n == nil || n.Host != resp.Host || n.Port != resp.Port {
		t.Errorf("node %d is said to be at %s:%d", resp.NodeID, resp.Host, resp.Port)
	}
}

// TestNoCoordinatorWithoutCluster: if the metadata log has no leader, the error message says so.
// Otherwise the coordinator is about to be available.
func TestNoCoordinatorWithoutCluster(t *testing.T) {
	d := newDesk(t)
	for leader, want := range map[kafka.NodeID]string{kafka.NoNode: NoLeaderText, 1: kerror.CoordinatorNotAvailable.Text()} {
		d.Node.View.ReplaceLeader(wal.MetaGroup, &cluster.Leadership{Term: 1, Leader: leader})
		c := d.request(4, kmsg.NewPtrFindCoordinatorRequest())
		if x := c.coordinator("g", coordinatorGroup); x.ErrorMessage == nil || *x.ErrorMessage != want {
			t.Errorf("leader %d: %+v", leader, x)
		}
	}
}

// TestLeaderIsInSync: the leader in a Metadata response is one of its in-sync replicas, even if the
// leader changes during the request.
func TestLeaderIsInSync(t *testing.T) {
	d := restless(t)
	req := kmsg.NewPtrMetadataRequest()
	d.request(1, req)
	resp := kmsg.NewPtrMetadataResponse()
	resp.SetVersion(1)
	if err := resp.ReadFrom(d.answers[0][4:]); err != nil {
		t.Fatal(err)
	}
	if p := resp.Topics[0].Partitions[0]; !slices.Contains(p.ISR, p.Leader) {
		t.Errorf("node %d leads, and %v are in sync", p.Leader, p.ISR)
	}
}
