//go:build e2e

package actortest

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal/vfs/memfs"
)

// layout is the number of a cluster's brokers and dedicated controllers.
type layout struct{ brokers, controllers int }

// operatorLayouts has an odd length, so that each layout runs with and without scheduled restore points.
var operatorLayouts = []layout{{1, 0}, {3, 0}, {3, 1}, {3, 0}, {5, 0}, {1, 0}, {3, 3}}

const maxOperatorBrokers = 5

// strayFiles are settings by which a single node would delete records. An empty value omits the line.
var strayFiles = [][2]string{{"log.retention.ms", ""}, {"log.retention.ms", "1000"}, {"log.retention.bytes", "1"},
	{"log.cleanup.policy", "compact"}}

func copySettings(s config.Settings) config.Settings {
	s.Kafka = maps.Clone(s.Kafka)
	return s
}

// useCommonFile gives a node the settings that the operator means.
func useCommonFile(n *Node) {
	for _, line := range strayFiles {
		delete(n.Settings.Kafka, line[0])
	}
	if n.Settings.Role != config.ControllerOnly {
		n.Settings.Kafka["log.retention.ms"] = "-1"
	}
}

func hasStrayFile(n *Node) bool {
	common := &Node{Settings: copySettings(n.Settings)}
	useCommonFile(common)
	return !maps.Equal(n.Settings.Kafka, common.Settings.Kafka)
}

func (s *site) controllers() []*Node {
	return slices.DeleteFunc(slices.Clone(s.c.Nodes), func(n *Node) bool { return n.Settings.Role != config.ControllerOnly })
}

func (s *site) isOnlyController(n *Node) bool { return slices.Equal(s.controllers(), []*Node{n}) }

// lead makes a broker the leader of all topics, as the autopilot might, and lets retention and compaction run.
func (s *site) lead(n *Node) {
	s.awaitRedundancy()
	id := kafka.NodeID(n.ID)
	for _, name := range s.names() {
		s.place(name, id)
		s.Await("the leadership of "+name, func() bool { return s.c.TransferTo(n, s.metadata(name).Partitions[0].Group) })
	}
	s.c.RunFor(3 * time.Second)
}

// place moves a topic's first replica to a broker, unless that has one.
func (s *site) place(topic string, id kafka.NodeID) {
	now, target := s.metadata(topic).Partitions[0].Replicas, []int32{int32(id)}
	if slices.Contains(now, id) {
		return
	}
	for _, other := range now[1:] {
		target = append(target, int32(other))
	}
	req := &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 3000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: target}}}}}
	s.Ask(s.client.anyBroker, req, func(kmsg.Response) bool {
		p := s.metadata(topic).Partitions[0]
		return p.Target == nil && slices.Contains(p.Replicas, id)
	})
}

// startEmpty starts a node with an empty disk: with its usual command if that finds a member, or else with --join.
func (n *Node) startEmpty(member *Node) {
	named := slices.ContainsFunc(n.Settings.Peers, func(p config.Peer) bool { return int(p.ID) == member.ID })
	dedicated := n.Settings.Role == config.BrokerOnly || n.Settings.Role == config.ControllerOnly
	n.Disk = memfs.NewMem()
	if !named && !dedicated {
		n.Settings.Peers, n.Settings.Bootstrap = nil, false
		n.Settings.Join = member.Settings.RaftAddr
	}
	n.Return()
}

func (s *site) join(n *Node) {
	n.startEmpty(s.RunningBroker())
	s.Await("the new node", func() bool { return s.Newest().Nodes[kafka.NodeID(n.ID)] != nil })
}

func (s *site) expectCondition(kind health.Kind) health.Condition {
	s.t.Helper()
	var found []health.Condition
	s.Await("the finding "+kind.Info().Name, func() bool {
		found = s.conditions(kind)
		return len(found) > 0
	})
	return found[0]
}

// joinNode adds a broker that does not set the retention.
func (o *operator) joinNode() bool {
	s := o.owner()
	if len(s.c.Nodes) == 1 || len(s.c.brokers()) >= maxOperatorBrokers {
		return false
	}
	n := s.c.addBroker()
	delete(n.Settings.Kafka, "log.retention.ms")
	s.join(n)
	s.lead(n)
	o.checkSite(s)
	return true
}

// addBroker prepares a broker with the next id and the settings of the first.
func (c *Cluster) addBroker() *Node {
	like, n := c.brokers()[0].Settings, newCluster(c.Net, len(c.Nodes)+1, 1).Nodes[0]
	n.cluster, n.Settings.Bootstrap = c, false
	if like.Role == config.BrokerOnly {
		n.Settings.Role, n.Settings.Peers = like.Role, like.Peers
	}
	n.Settings.Kafka, n.Settings.ObjectStore = maps.Clone(like.Kafka), like.ObjectStore
	n.Exchange = c.brokers()[0].Exchange
	c.Nodes = append(c.Nodes, n)
	return n
}

// wouldAgree reports whether a line in one more file would make it the cluster's setting: a second broker has it, and
// all others follow. That is a completed rolling change, not a mistake.
func (s *site) wouldAgree(n *Node, line [2]string) (agree bool) {
	for _, other := range s.c.brokers() {
		_, follows := s.Newest().Nodes[kafka.NodeID(other.ID)].Followed.Decode()[line[0]]
		value, sets := other.Settings.Kafka[line[0]]
		switch {
		case other == n, follows && !sets:
		case value == line[1]:
			agree = true
		default:
			return false
		}
	}
	return agree
}

// changeFile leaves at least one broker with the common file. The difference lasts until the operator asks doctor.
func (o *operator) changeFile() bool {
	s := o.owner()
	common := slices.DeleteFunc(s.c.brokers(), hasStrayFile)
	if len(common) < 2 {
		return false
	}
	n, line := oneOf(o.rand, common...), oneOf(o.rand, strayFiles...)
	if s.wouldAgree(n, line) {
		return false
	}
	o.t.Logf("    node %d: %q", n.ID, line)
	n.Crash()
	delete(n.Settings.Kafka, line[0])
	if line[1] != "" {
		n.Settings.Kafka[line[0]] = line[1]
	}
	n.Start()
	s.lead(n)
	o.checkSite(s)
	s.expectCondition(health.SettingsDiffer)
	return true
}

// changeClock restarts one node with a wrong clock, which lasts until the operator asks doctor.
func (o *operator) changeClock() bool {
	s := o.owner()
	if len(s.c.Nodes) == 1 || slices.ContainsFunc(s.c.Nodes, func(n *Node) bool { return n.Skew != 0 }) {
		return false
	}
	o.shortenRetention()
	n := oneOf(o.rand, s.c.Nodes...)
	n.Crash()
	n.Skew = oneOf[time.Duration](o.rand, 30, 30, 3650, -30) * 24 * time.Hour
	o.t.Logf("    node %d: %v", n.ID, n.Skew)
	n.Start()
	if n.Settings.Role != config.ControllerOnly {
		s.lead(n)
	}
	o.checkSite(s)
	s.expectCondition(health.ClockSkewed)
	return true
}

// putNodeBack replaces one node's disk with a copy that lacks a topic, which a deployment script then creates again.
func (o *operator) putNodeBack() bool {
	s := o.owner()
	if len(s.topics) >= maxOperatorTopics || s.hasSingleReplicas() {
		return false
	}
	s.awaitRedundancy()
	n := oneOf(o.rand, slices.Concat(s.c.Nodes, s.controllers(), s.controllers())...)
	o.t.Logf("    node %d", n.ID)
	old := n.CopyDisk()
	name := o.create(s, &topicModel{tiered: o.rand.IntN(2) == 0})
	s.awaitRedundancy()
	n.Leave()
	n.RollBack(old)
	if s.isOnlyController(n) {
		s.c.OnEvent = nil // Raft's invariants do not allow two histories
	}
	s.c.RunFor(5 * time.Second) // as for the Rollbacker
	n.Return()
	for range 20 { // enough for an outdated metadata log to overtake the real one
		s.c.RunFor(250 * time.Millisecond)
		s.deploy(name)
	}
	if s.isOnlyController(n) {
		o.checkSite(s)
		if !n.View().LeaderOutdated.Load() {
			o.t.Fatalf("controller %d does not notice that it is outdated", n.ID)
		}
		o.replaceControllers(s.expectCondition(health.MetadataDiverged).Remedies)
	}
	s.awaitRedundancy()
	return true
}

// deploy creates a topic that exists, and makes other changes to the metadata. The responses do not matter.
func (s *site) deploy(topic string) {
	s.once(s.client.anyBroker(), &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 200,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 3}}})
	for _, n := range s.controllers() {
		n.setMaintenance(s.c.brokers()[0], true)
		n.setMaintenance(s.c.brokers()[0], false)
	}
}
