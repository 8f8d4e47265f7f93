//go:build e2e

package actortest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

const (
	turnoverSteps = 6
	// maxReplicaBytes is what a replica of a topic that expires may keep: less than the records of two rounds.
	maxReplicaBytes = 5 * turnoverRecordBytes
	// turnoverRecordBytes is the size of a value.
	turnoverRecordBytes = 1000
)

// turnoverTopics has the configs of topics that each depend on one way of expiry. Each record begins a segment.
var turnoverTopics = []struct {
	name    string
	configs map[string]string
}{
	{"aged", map[string]string{"segment.ms": "1", "retention.bytes": "-1"}},
	{"sized", map[string]string{"segment.ms": "1", "retention.ms": "-1"}},
	{"compacted", map[string]string{"segment.ms": "1", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}},
}

// turnover is an operator who takes only ordinary steps, and never asks doctor. Its oracle is the opposite of the other
// operator's: after each step, old records must go. Only those of topic t must stay.
type turnover struct {
	unequal
	rand      *rand.Rand
	supported cluster.FeatureLevel // by the program that nodes start with
	retention time.Duration        // in the common file
	kept      int                  // records in t
	lostNode  bool
}

var turnoverActions = []struct {
	name   string
	weight int
	run    func(*turnover) bool
}{
	{"join", 2, (*turnover).join},
	{"replace a machine", 7, (*turnover).replaceMachine},
	{"replace a disk", 1, (*turnover).replaceDisk},
	{"scale down", 2, (*turnover).scaleDown},
	{"remove a dead node", 1, (*turnover).removeDead},
	{"upgrade", 2, (*turnover).upgrade},
	{"shorten retention in the files", 2, (*turnover).shortenRetention},
	{"restart all nodes", 1, (*turnover).restartRunning},
}

func TestSimulationTurnover(t *testing.T) {
	suite.Require(t, suite.Integration)
	var deck []int
	for i, a := range turnoverActions {
		deck = append(deck, slices.Repeat([]int{i}, a.weight)...)
	}
	counts := map[string]int{}
	suite.Seeds(t, 4, 100, func(t *testing.T, seed uint64) {
		o := newTurnover(t, seed)
		for step := 0; step < turnoverSteps; {
			a := turnoverActions[oneOf(o.rand, deck...)]
			t.Logf("%v: %s", o.c.Now, a.name)
			AtLevel(o.supported, func() {
				if a.run(o) {
					step++
					counts[a.name]++
					o.check()
				}
			})
		}
	})
	t.Log(counts)
}

func newTurnover(t *testing.T, seed uint64) *turnover {
	nodes := []layout{{3, 0}, {3, 0}, {3, 0}, {3, 3}}[seed%4]
	levels := []cluster.FeatureLevel{cluster.MaxLevel, cluster.Level5, cluster.Level4, cluster.Level6, cluster.Level5, cluster.Level4, cluster.Level7}
	o := &turnover{unequal: unequal{newRestoreCluster(t, seed, nodes.brokers+nodes.controllers, nil, ObjectStoreURL)},
		rand: rand.New(rand.NewPCG(seed, 0x7e2)), supported: levels[seed%uint64(len(levels))], retention: 24 * time.Hour}
	if nodes.controllers > 0 {
		o.c.Dedicate(nodes.controllers)
	}
	o.c.UseAutopilot(4 * time.Second)
	SetOn(o.c.Nodes, "autopilot.settle.ms", "1000")
	SetOn(o.c.Nodes, "log.retention.check.interval.ms", "500")
	for _, n := range o.c.Nodes {
		n.Settings.ObjectStore = ""
	}
	for _, n := range o.c.brokers() {
		o.giveFile(n)
	}
	AtLevel(o.supported, func() {
		o.restart(o.c.Nodes...)
		o.c.awaitBrokers()
	})
	topics := []message.CreateTopic{{Name: "t", Partitions: 1, ReplicationFactor: 3,
		Configs: map[string]string{"segment.ms": "1", "retention.bytes": "-1"}}}
	for _, topic := range turnoverTopics {
		topics = append(topics, message.CreateTopic{Name: topic.name, Partitions: 1, ReplicationFactor: 3, Configs: topic.configs})
	}
	o.propose(message.CmdCreateTopics, message.CreateTopics{Topics: topics},
		func(im *cluster.Image) bool { return im.Topics["t"] != nil })
	return o
}

func (o *turnover) giveFile(n *Node) {
	n.Settings.Kafka["log.retention.ms"], n.Settings.Kafka[retentionBytes] = fmt.Sprint(o.retention.Milliseconds()), "1"
}

func running(nodes []*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n.away })
}

func (o *turnover) anyBroker() *Node { return oneOf(o.rand, running(o.c.brokers())...) }

// propose repeats a command until the metadata show its effect.
func (o *turnover) propose(kind message.CommandKind, body any, done func(*cluster.Image) bool) {
	o.t.Helper()
	o.Await(string(kind), func() bool {
		if n := o.anyBroker(); n.Handle.Node.Metadata() != nil {
			n.ask(o.t, kind, body)
		}
		return o.c.RunUntil(2*time.Second, func() bool { return done(o.Newest()) })
	})
}

func (o *turnover) awaitHealing() {
	o.t.Helper()
	if !o.c.pollUntil(2*time.Minute, func() bool { return o.c.Unhealed() == "" && o.c.inSyncAtRest() }) {
		o.t.Fatalf("the cluster does not heal: %s %v", o.c.Unhealed(), o.c.Violation)
	}
}

// startEmpty lets a node join, perhaps without the file. Below feature level 6, its defaults would count.
func (o *turnover) startEmpty(n, member *Node) {
	o.giveFile(n)
	if o.Newest().AtLeast(cluster.Level6) && o.rand.IntN(2) == 0 {
		o.t.Logf("    node %d has no file", n.ID)
		delete(n.Settings.Kafka, "log.retention.ms")
		delete(n.Settings.Kafka, retentionBytes)
	}
	registrations := o.Newest().NextReplica
	n.startEmpty(member)
	o.Await("the new node", func() bool { return n.View().Image().NextReplica > registrations })
}

func (o *turnover) join() bool {
	if len(running(o.c.brokers())) >= maxOperatorBrokers {
		return false
	}
	member := o.anyBroker()
	o.startEmpty(o.c.addBroker(), member)
	return true
}

// replaceMachine replaces the oldest broker by one with a new id, and leaves the rest to the autopilot.
func (o *turnover) replaceMachine() bool {
	old := running(o.c.brokers())[0]
	if !o.join() {
		return false
	}
	o.awaitHealing()
	o.leave(old)
	o.Await("the death", func() bool { return o.Newest().Nodes[kafka.NodeID(old.ID)].Dead })
	o.awaitHealing()
	return true
}

func (o *turnover) replaceDisk() bool {
	n := o.anyBroker()
	o.awaitHealing()
	o.leave(n)
	o.startEmpty(n, o.anyBroker())
	o.awaitHealing()
	return true
}

func (o *turnover) remove(n *Node) {
	id := kafka.NodeID(n.ID)
	o.t.Logf("    node %d", id)
	o.propose(message.CmdSetNodeState, message.SetNodeState{Nodes: []kafka.NodeID{id}, Removing: new(true), Force: n.away},
		func(im *cluster.Image) bool { return im.Nodes[id] == nil || im.Nodes[id].Removing })
	o.Await("the removal", func() bool { return o.Newest().Nodes[id] == nil })
	o.leave(n)
	o.awaitHealing()
}

func (o *turnover) scaleDown() bool {
	if len(running(o.c.brokers())) <= 3 {
		return false
	}
	o.remove(o.anyBroker())
	return true
}

func (o *turnover) removeDead() bool {
	im := o.Newest()
	i := slices.IndexFunc(o.c.Nodes, func(n *Node) bool { return n.away && im.Nodes[kafka.NodeID(n.ID)] != nil })
	if i >= 0 {
		o.remove(o.c.Nodes[i])
	}
	return i >= 0
}

func (o *turnover) roll(nodes []*Node) {
	for _, n := range nodes {
		n.Crash()
		n.Start()
		o.c.RunFor(1500 * time.Millisecond)
	}
}

func (o *turnover) upgrade() bool {
	if o.supported == cluster.MaxLevel {
		return false
	}
	o.supported = cluster.MaxLevel
	AtLevel(o.supported, func() {
		o.roll(running(o.c.Nodes))
		o.propose(message.CmdUpdateFeatures, message.UpdateFeatures{Features: []message.UpdateFeature{
			{Name: cluster.ChronikVersion, Level: int16(o.supported), Type: 1}}},
			func(im *cluster.Image) bool { return im.AtLeast(o.supported) })
	})
	return true
}

// shortenRetention changes the file where a node has one. A single file would not shorten the retention of others.
// Giving up the retention that a lost node chose is the one step that takes a confirmation. For a dead node, that needs
// feature level 6.
func (o *turnover) shortenRetention() bool {
	im := o.Newest()
	if im.FeatureLevel() == cluster.Level5 && len(im.Vacated()) > 0 {
		return false
	}
	nodes := slices.DeleteFunc(running(o.c.Nodes), func(n *Node) bool { return n.Settings.Kafka[retentionBytes] == "" })
	if len(nodes) < 2 {
		return false
	}
	o.retention /= 2
	for _, n := range nodes {
		o.giveFile(n)
	}
	o.roll(nodes)
	if o.lostNode && im.AtLeast(cluster.Level6) {
		const name = "log.retention.ms"
		o.propose(message.CmdSetNodeState, message.SetNodeState{Nodes: slices.Sorted(maps.Keys(im.Nodes)), Confirm: name},
			func(im *cluster.Image) bool {
				return im.Agreement().Value(name) == fmt.Sprint(o.retention.Milliseconds())
			})
	}
	return true
}

func (o *turnover) leave(n *Node) {
	n.Leave()
	o.lostNode = true
}

func (o *turnover) restartRunning() bool {
	o.restart(running(o.c.Nodes)...)
	return true
}

func (o *turnover) write(topic string, at time.Time) {
	req := produceValue(topic, nil)
	req.Topics[0].Partitions[0].Records = batch.Build(batch.Params{}, []batch.Record{
		{Timestamp: kafka.Timestamp(at.UnixMilli()), Key: []byte("k"), Value: make([]byte, turnoverRecordBytes)}})
	leader := func() string {
		addr, _ := o.LeaderOf(o.Newest().Topics[topic].Partitions[0])
		return addr
	}
	o.Ask(leader, req, func(r kmsg.Response) bool { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
}

// check writes more than a replica may keep, and waits until all running brokers have freed the space.
func (o *turnover) check() {
	o.t.Helper()
	o.write("t", Epoch.Add(o.c.Now))
	o.kept++
	for _, topic := range turnoverTopics {
		for range maxReplicaBytes/turnoverRecordBytes + 1 {
			o.c.RunFor(2 * time.Millisecond)
			o.write(topic.name, Epoch.Add(o.c.Now-o.retention-time.Minute))
		}
	}
	excess := o.excess()
	// A replica that another one has copied keeps its segments for half a minute.
	for deadline := o.c.Now + time.Minute; excess != "" && o.c.Now < deadline; excess = o.excess() {
		o.c.RunFor(time.Second)
	}
	if excess != "" {
		o.t.Fatalf("%s; doctor finds %v %v", excess, o.findings(health.RetentionPaused), o.findings(health.SettingsDiffer))
	}
	if log := o.client.ReadLog("t", 0); log.Start != 0 || len(log.Batches) < o.kept {
		o.t.Fatalf("t has offsets %d to %d, after %d records", log.Start, log.End, o.kept)
	}
}

// excess describes a node that is paused or a replica that is too large, or returns "".
func (o *turnover) excess() (problem string) {
	for _, n := range running(o.c.brokers()) {
		if n.Handle.Node.Expiry().Paused {
			return fmt.Sprintf("expiry is paused on node %d", n.ID)
		}
		o.askNode(n, &kmsg.DescribeLogDirsRequest{Version: 4}, func(r kmsg.Response) bool {
			for _, dir := range r.(*kmsg.DescribeLogDirsResponse).Dirs {
				for _, topic := range dir.Topics {
					if size := topic.Partitions[0].Size; topic.Topic != "t" && size > maxReplicaBytes {
						problem = fmt.Sprintf("%s has %d bytes on node %d", topic.Topic, size, n.ID)
					}
				}
			}
			return true
		})
	}
	return problem
}
