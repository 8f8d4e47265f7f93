package metadata

import (
	"fmt"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

var smallNode = budget.Budget{Bytes: 48 << 20} // 1,024 replicas

// leaderWithSmallNode leads three nodes, of which node 2 has little memory.
func leaderWithSmallNode(t *testing.T) *leader {
	l := newLeader(t, 3)
	n := *l.image.Nodes[2]
	n.Memory = smallNode.Bytes
	l.run(message.CmdUpdateNode, n)
	return l
}

func createAll(l *leader, topics ...message.CreateTopic) []message.TopicResult {
	return l.run(message.CmdCreateTopics, message.CreateTopics{Topics: topics}).body.(message.TopicResults).Topics
}

// placedOn returns a topic all of whose partitions are on one node.
func placedOn(name string, node int32, partitions int) message.CreateTopic {
	t := message.CreateTopic{Name: name, Assignments: map[int32][]int32{}}
	for p := range int32(partitions) {
		t.Assignments[p] = []int32{node}
	}
	return t
}

func TestReplicasPerNodeAreLimited(t *testing.T) {
	l := leaderWithSmallNode(t)
	expect := func(what string, got, want kerror.Code) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	got := createAll(l, message.CreateTopic{Name: "a", Partitions: 1000, ReplicationFactor: 3},
		placedOn("b", 2, 25), placedOn("c", 2, 24), placedOn("d", 1, 2000))
	expect("below the limit", got[0].Code, kerror.None)
	expect("above it, with the topic before", got[1].Code, kerror.PolicyViolation)
	expect("up to it", got[2].Code, kerror.None)
	expect("on another node", got[3].Code, kerror.None)
	for _, part := range []string{"node 2", "1025", "1024", "48 MiB", budget.Setting} {
		if !strings.Contains(got[1].Message, part) {
			t.Errorf("%q lacks %q", got[1].Message, part)
		}
	}
	grow := func() kerror.Code {
		c := message.CreatePartitions{Topics: []message.GrowTopic{{Name: "a", Count: 1001}}}
		return l.run(message.CmdCreatePartitions, c).body.(message.TopicResults).Topics[0].Code
	}
	move := func(topic string, to ...int32) kerror.Code {
		c := message.Reassign{Topics: []message.ReassignTopic{
			{Name: topic, Partitions: []message.ReassignPartition{{Replicas: to}}}}}
		return l.run(message.CmdReassign, c).body.(message.ReassignResults).Partitions[0].Code
	}
	expect("more partitions", grow(), kerror.PolicyViolation)
	expect("a move to the full node", move("d", 2), kerror.PolicyViolation)
	internal := message.CreateTopic{Name: "__consumer_offsets", Internal: true, Partitions: 5, ReplicationFactor: 3}
	expect("an internal topic", createAll(l, internal)[0].Code, kerror.None)
	expect("a move that keeps the overfull node", move("c", 2, 3), kerror.None)
	expect("a move away from it", move("a", 1, 3), kerror.None)
	l.run(message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "c"}}})
	expect("more partitions after a deletion", grow(), kerror.None)
}

func TestPartitionsOfTheClusterAreLimited(t *testing.T) {
	l := leaderWithSmallNode(t)
	createAll(l, placedOn("a", 1, 10_000))
	room := smallNode.MaxClusterPartitions() - 10_000
	if got := createAll(l, placedOn("b", 3, room+1))[0]; got.Code != kerror.PolicyViolation {
		t.Errorf("more than node 2 can know of: %+v", got)
	}
	if got := createAll(l, placedOn("b", 3, room))[0]; got.Code != kerror.None {
		t.Errorf("as many as node 2 can know of: %+v", got)
	}
}

func TestLeadersBudgetStandsInForUnregisteredMemory(t *testing.T) {
	c, added := capacity{own: smallNode}, map[kafka.NodeID]int{1: smallNode.MaxReplicas() + 1}
	if c.admitReplicas(newLeader(t, 1).image, "", added, false) == nil {
		t.Error("admitted")
	}
}

func TestConfigsAreLimited(t *testing.T) {
	l := leaderWithSmallNode(t)
	set := func(name int, value string) kerror.Code {
		c := message.AlterConfigs{Resources: []message.AlterResource{{Type: resourceClientMetrics,
			Name: fmt.Sprint(name), Ops: []message.AlterConfig{{Key: "metrics", Value: &value}}}}}
		return l.run(message.CmdAlterConfigs, c).body.(message.AlterResults).Resources[0].Code
	}
	large, n := strings.Repeat("x", 30_000), 0
	for n < 100 && set(n, large) == kerror.None {
		n++
	}
	if code := set(n, large); n != int(smallNode.Configs()/30_400) || code != kerror.PolicyViolation {
		t.Errorf("%v after %d subscriptions", code, n)
	}
	if set(0, "x") != kerror.None || set(n, large) != kerror.None {
		t.Error("shrinking one does not make room for another")
	}
}

func TestOneCreatorLeavesCapacity(t *testing.T) {
	large := map[string]string{"leader.replication.throttled.replicas": strings.Repeat("0:1,", 7500) + "0:1"}
	for kind, x := range map[string]struct {
		topic message.CreateTopic
		fit   int // how many are within the limit
	}{
		"replicas":   {message.CreateTopic{Partitions: 64, ReplicationFactor: 3}, 16},
		"partitions": {placedOn("", 1, 1024), 16},
		"configs":    {message.CreateTopic{Partitions: 1, ReplicationFactor: 1, Configs: large}, 25},
	} {
		l := leaderWithSmallNode(t)
		l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
		create := func(user string, n int) bool {
			x.topic.Name, x.topic.Creator = fmt.Sprint("t", user, n), user
			return createAll(l, x.topic)[0].Code == kerror.None
		}
		n := 0
		for n < 40 && create("greedy", n) {
			n++
		}
		if nobody, other := create("", 0), create("modest", 0); n != x.fit || nobody || !other {
			t.Errorf("%s: one user has %d topics; admitted without a user: %v, of another: %v", kind, n, nobody, other)
		}
	}
}

func TestCreatorNeedsLevel4(t *testing.T) {
	l := newLeader(t, 1)
	createAll(l, message.CreateTopic{Name: "t", Partitions: 1, ReplicationFactor: 1, Creator: "a"})
	if got := l.image.Topics["t"].Creator; got != "" {
		t.Errorf("stored creator %q", got)
	}
}

func TestOneUserLeavesRoomForConfigs(t *testing.T) {
	for resource, key := range map[int8]string{
		resourceGroup: "consumer.session.timeout.ms", resourceClientMetrics: "interval.ms"} {
		l := leaderWithSmallNode(t)
		alter := func(user string, n int, ops ...message.AlterConfig) bool {
			c := message.AlterConfigs{Resources: []message.AlterResource{{Type: resource, User: user, Replace: true,
				Name: fmt.Sprint(user, n, strings.Repeat("x", 30_000)), Ops: ops}}}
			return l.run(message.CmdAlterConfigs, c).body.(message.AlterResults).Resources[0].Code == kerror.None
		}
		set := message.AlterConfig{Key: key, Value: new("50000")}
		if !alter("early", 0, set) || l.image.ConfigCreators != nil {
			t.Fatal("refused, or stored a creator below level 4")
		}
		l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
		n := 0
		for n < 40 && alter("greedy", n, set) {
			n++
		}
		if n == 40 || !alter("modest", 0, set) || !alter("modest", 0) {
			t.Errorf("%s: no room for another user after %d", key, n)
		}
		s, err := decodeSnapshot(makeSnapshot(l.image, birthPosition, nil).encode())
		if err != nil || len(s.image().ConfigCreators) != n {
			t.Errorf("%s: the snapshot does not have %d creators: %v", key, n, err)
		}
	}
}
