//go:build e2e

package replication

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// status is what `cluster status -o json` tells.
type status struct {
	Nodes []struct {
		ID        int
		Reachable bool
		Leaders   int
		Replicas  int
		Total     int64 `json:"disk_total_bytes"`
		Usable    int64 `json:"disk_usable_bytes"`
	}
	Partitions      int
	UnderReplicated struct{ Count int } `json:"under_replicated"`
	Leaderless      struct{ Count int }
	Reassignments   []any
	Quorum          struct {
		Leader  int
		Epoch   int32
		Voters  []struct{ ID int }
		Problem string
	}
}

func statusOf(t testing.TB, c *e2e.Cluster) (s status) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), e2e.Binary(t), "cluster", "status", "-b", c.Bootstrap(), "-o", "json").Output()
	if err == nil {
		err = json.Unmarshal(out, &s)
	}
	if err != nil {
		t.Fatalf("cluster status: %v\n%s", err, out)
	}
	return s
}

// per lists a count per node.
func (s *status) per() (leaders, replicas []int) {
	for _, n := range s.Nodes {
		leaders, replicas = append(leaders, n.Leaders), append(replicas, n.Replicas)
	}
	return leaders, replicas
}

// TestClusterCommand uses everything that `chronik-server cluster` can do, under load.
func TestClusterCommand(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "ops", 6, 1, nil)
	e2e.CreateTopic(t, c.Addrs(), "wide", 3, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "ops", 2, 100)
	load.Fill(t, 12, 900_000, 6)
	load.AwaitMore(t, 100, 20*time.Second)
	c.AwaitInSync(t, "wide")
	c.AwaitMetaVoters(t, 3)
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	adm := kadm.NewClient(cl)

	s := statusOf(t, c)
	leaders, replicas := s.per()
	if s.Partitions != 9 || s.UnderReplicated.Count+s.Leaderless.Count+len(s.Reassignments) != 0 || len(s.Quorum.Voters) != 3 || s.Quorum.Leader == 0 ||
		len(leaders) != 3 || leaders[0]+leaders[1]+leaders[2] != 9 || replicas[0]+replicas[1]+replicas[2] != 15 {
		t.Fatalf("%+v", s)
	}
	for _, n := range s.Nodes {
		if !n.Reachable || n.Total <= 0 || n.Usable <= 0 || n.Usable > n.Total {
			t.Fatalf("%+v", n)
		}
	}
	c.Command(t, []string{"status"}, "under-replicated: 0", "offline (no leader): 0", "reassignments in progress: 0", "voter", c.Nodes[2].Addr)
	c.Command(t, []string{"status", "-o", "yaml"}, "under_replicated:", "leaderless:", "address: "+c.Nodes[0].Addr)

	for _, node := range []int{1, 3, 2} {
		c.Command(t, []string{"transfer-leader", "wide-1", fmt.Sprint(node)}, fmt.Sprintf("node %d is ", node), " leader of wide-1")
		e2e.Eventually(t, 20*time.Second, "nodes that agree", func() error { // the command asked one of them
			leaders, _, _, err := c.Agreed(t, "wide")
			if err == nil && leaders[1] != int32(node) {
				err = fmt.Errorf("node %d leads wide-1, not node %d", leaders[1], node)
			}
			return err
		})
	}
	c.RefusedCommand(t, []string{"transfer-leader", "wide-7", "1"}, "no partition 7", "partition count: 3")
	c.RefusedCommand(t, []string{"transfer-leader", "wyde-0", "1"}, "topic wyde does not exist", "ops, wide")
	c.RefusedCommand(t, []string{"transfer-leader", "wide-0", "9"}, "node 9 has no replica of wide-0")

	c.RefusedCommand(t, []string{"set-replication-factor", "ops", "4"}, "replication factor 4 requires 4 nodes", "add-node")
	c.Command(t, []string{"set-replication-factor", "ops", "3"}, "6 of 6 partitions done")
	c.AwaitInSync(t, "ops")
	load.AwaitMore(t, 50, 20*time.Second)
	c.Command(t, []string{"set-replication-factor", "ops", "3"}, "replication factor is already 3")
	c.RefusedCommand(t, []string{"remove-node", "3"}, "topic ops has replication factor 3, but only 2 nodes would remain", "set-replication-factor ops 2", "add-node")
	c.RefusedCommand(t, []string{"remove-node", "3", "--force"}, "node 3 is reachable", "--force is only for dead nodes")
	c.RefusedCommand(t, []string{"remove-node", "8"}, "node 8 does not exist; available: 1, 2, 3")

	for _, topic := range []string{"ops", "wide"} { // everything onto node 1
		n := map[string]int32{"ops": 6, "wide": 3}[topic]
		want := map[int32][]int32{}
		for p := range n {
			reassign(t, adm, topic, p, 1)
			want[p] = []int32{1}
		}
		settled(t, adm, topic, want)
	}
	c.Command(t, []string{"rebalance", "--dry-run"}, "transfer leadership of 6 partitions", "no changes made")
	even(t, c, []int{9, 0, 0})
	c.Command(t, []string{"rebalance", "--parallel", "2"}, "reassign 6 partitions, copy 6 replicas", "6 of 6 partitions done")
	even(t, c, []int{3, 3, 3})
	c.Command(t, []string{"rebalance"}, "replicas and leaders are already balanced") // the rest depends on the host's free space
	load.AwaitMore(t, 50, 20*time.Second)

	c.Command(t, []string{"add-node", "node-1:5001"}, "chronik-server --node-id 4 --advertised-addr NEW-HOST raft-cluster --raft-addr 0.0.0.0:5001 --join node-1:5001",
		"copy that file instead and set node.id=4")
	c.Command(t, []string{"set-replication-factor", "--all", "2"}, "9 of 9 partitions done", "requires both nodes to be up")
	c.Command(t, []string{"remove-node", "3", "--dry-run", "-o", "yaml"}, "copy_bytes: ", "applied: false", "removed: false")
	c.Command(t, []string{"remove-node", "3", "-o", "json"}, "node 3 was drained and removed from the cluster", `"removed": true`)
	left(t, c, 9)
	c.Nodes[2].Kill()
	load.AwaitMore(t, 100, 20*time.Second)
	load.Verify(t)
}

// even waits for the numbers of leaders and of replicas per node.
func even(t testing.TB, c *e2e.Cluster, want []int) {
	t.Helper()
	e2e.Eventually(t, 20*time.Second, fmt.Sprintf("%v leaders and replicas", want), func() error {
		s := statusOf(t, c)
		if leaders, replicas := s.per(); !slices.Equal(leaders, want) || !slices.Equal(replicas, want) {
			return fmt.Errorf("leaders %v, replicas %v", leaders, replicas)
		}
		return nil
	})
}

// left waits until nodes 1 and 2 are all that there is, with two replicas of every partition.
func left(t testing.TB, c *e2e.Cluster, partitions int) {
	t.Helper()
	e2e.Eventually(t, 20*time.Second, "node 3 is out", func() error {
		s := statusOf(t, c)
		if _, replicas := s.per(); !slices.Equal(replicas, []int{partitions, partitions}) || len(s.Quorum.Voters) != 2 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

// TestClusterDeadNode checks that --force removes a dead node, but not if it has the only copy of some data.
func TestClusterDeadNode(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "safe", 3, 3, nil)
	e2e.CreateTopic(t, c.Addrs(), "alone", 3, 1, nil)
	load := e2e.StartLoad(t, c.Addrs(), "safe", 2, 100)
	load.AwaitMore(t, 100, 20*time.Second)
	c.AwaitInSync(t, "safe")
	c.AwaitMetaVoters(t, 3)
	c.Command(t, []string{"what-if", "--lose", "3"}, "metadata quorum: available", "would stop: 1 of 6", "all replicas lost",
		"3 replicas of node 3: too few nodes")
	c.Nodes[2].Kill()
	c.RefusedCommand(t, []string{"remove-node", "3"}, "node 3 is unreachable", "remove-node 3 --force")
	c.RefusedCommand(t, []string{"rebalance"}, "node 3 is unreachable", "start node 3")
	out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), "cluster", "remove-node", "3", "--force", "--bootstrap-server", c.Bootstrap())
	if err == nil || !strings.Contains(out, "3 partitions will lose redundancy") || !strings.Contains(out, "3 of 3 partitions done") ||
		!strings.Contains(out, "node 3 was not removed: 1 partition would have no leader without it") || !strings.Contains(out, "alone-") {
		t.Fatalf("%v\n%s", err, out)
	}
	s := statusOf(t, c)
	if len(s.Nodes) != 3 || s.Nodes[2].Reachable || s.Leaderless.Count != 1 || s.Nodes[2].Replicas != 1 {
		t.Fatalf("%+v", s)
	}
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	e2e.Eventually(t, 20*time.Second, "the topic is deleted", func() error {
		s := statusOf(t, c)
		if s.Partitions == 3 {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := kadm.NewClient(cl).DeleteTopics(ctx, "alone")
		return fmt.Errorf("%d partitions (%v)", s.Partitions, err)
	})
	c.Command(t, []string{"remove-node", "3", "--force"}, "node 3 was removed from the cluster")
	left(t, c, 3)
	load.AwaitMore(t, 100, 20*time.Second)
	load.Verify(t)
}

// TestClusterStatusWithoutMajority checks that `cluster status` shows which nodes are up even without a
// majority.
func TestClusterStatusWithoutMajority(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "safe", 1, 3, nil)
	c.AwaitInSync(t, "safe")
	c.AwaitMetaVoters(t, 3)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	e2e.Eventually(t, 10*time.Second, "the status of two dead nodes", func() error { // a leader notices after a second
		if s := statusOf(t, c); len(s.Nodes) != 3 || !s.Nodes[0].Reachable || s.Nodes[1].Reachable || s.Nodes[2].Reachable || !strings.Contains(s.Quorum.Problem, "no leader") {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

// TestClusterRemoveAndStop checks that a node may be stopped as soon as remove-node has returned, down to a
// single node. If one of the last two voters of the metadata log were stopped too early, the log would never
// have a leader again.
func TestClusterRemoveAndStop(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	c.AwaitMetaVoters(t, 3)
	cl := e2e.Client(t, c.Addrs()) // who unregisters a voter with another tool is told what comes first
	defer cl.Close()
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = 3
	if r, err := req.RequestWith(t.Context(), cl); err != nil || r.ErrorCode != kerr.InvalidRequest.Code || r.ErrorMessage == nil || !strings.Contains(*r.ErrorMessage, "voter in the metadata quorum") {
		t.Fatalf("%+v %v", r, err)
	}
	e2e.CreateTopic(t, c.Addrs(), "shrinks", 6, 1, nil)
	load := e2e.StartLoad(t, c.Addrs(), "shrinks", 2, 100)
	load.AwaitMore(t, 100, 20*time.Second)
	c.AwaitMetaVoters(t, 3)
	for _, n := range []int{3, 2} {
		c.Command(t, []string{"remove-node", fmt.Sprint(n)}, fmt.Sprintf("node %d was drained and removed from the cluster", n))
		c.Nodes[n-1].Kill()
		load.AwaitMore(t, 100, 20*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs()[:1], "later", 1, 1, nil)
	if s := statusOf(t, c); s.Quorum.Leader != 1 || len(s.Quorum.Voters) != 1 || s.Quorum.Voters[0].ID != 1 {
		t.Fatalf("%+v", s)
	}
	load.AwaitMore(t, 100, 20*time.Second)
	load.Verify(t)
}

// TestClusterRemovedNode checks that a removed node refuses clients, both while it still runs and after a
// restart. Otherwise it would describe a cluster with only itself, and acknowledge records of partitions that
// are elsewhere.
func TestClusterRemovedNode(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	c.AwaitMetaVoters(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "everywhere", 1, 3, nil)
	c.AwaitInSync(t, "everywhere")
	c.Command(t, []string{"set-replication-factor", "everywhere", "2"})
	gone := c.Nodes[2]
	answers := func(conn net.Conn) error { // to ApiVersions
		_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
		_, _ = conn.Write([]byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 255, 255})
		size := make([]byte, 4)
		if _, err := io.ReadFull(conn, size); err != nil {
			return err
		}
		_, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(size)))
		return err
	}
	connect := func() net.Conn {
		conn, err := net.Dial("tcp", gone.Addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	before := connect()
	if err := answers(before); err != nil {
		t.Fatal(err)
	}
	c.Command(t, []string{"remove-node", "3"}, "node 3 was drained and removed from the cluster")
	for _, conn := range []func() net.Conn{func() net.Conn { return before }, connect} {
		e2e.Eventually(t, 15*time.Second, "node 3 turns clients away", func() error {
			if err := answers(conn()); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
				return fmt.Errorf("it serves them (%v)", err)
			}
			return nil
		})
	}
	gone.Kill()
	gone.Restart(t)
	if err := answers(connect()); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("started again, node 3 serves clients (%v)", err)
	}
}
