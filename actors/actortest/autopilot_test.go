//go:build e2e

package actortest

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const deadTimeout = 10 * time.Second

// piloted is a cluster with the autopilot, formed by its first three nodes.
type piloted struct {
	*Cluster
	t *testing.T
}

// newPiloted prepares a node for each letter of racks, starts the first few, and creates the topic t.
func newPiloted(t *testing.T, racks string, running int, mode string) *piloted {
	p := &piloted{NewCluster(1, len(racks)), t}
	cryptotest.SetGlobalRandom(t, 1)
	p.Brief = true
	Watch(p.Cluster)
	p.UseAutopilot(deadTimeout)
	for i, n := range p.Nodes {
		n.Settings.Rack, n.Settings.Peers = strings.Trim(racks[i:i+1], "-"), n.Settings.Peers[:2]
		if i >= 3 {
			n.Settings.Peers, n.Settings.Join = nil, p.Nodes[0].Settings.RaftAddr
		}
		n.Settings.Kafka["audit.log.file"] = "audit.log"
		if mode != "" {
			n.Settings.Kafka["autopilot.mode"] = mode
		}
	}
	p.grow(running)
	p.create(message.CreateTopic{Name: "t", Partitions: 18, ReplicationFactor: 3})
	return p
}

func (p *piloted) image() *cluster.Image { return p.newestView().Image() }

func (p *piloted) await(what string, done func() bool) {
	p.t.Helper()
	if !p.pollUntil(2*time.Minute, done) {
		p.t.Fatalf("timed out: %s; voters %v; %s; %v", what, p.voters(), p.Unhealed(), p.Violation)
	}
}

func (p *piloted) grow(to int) {
	for _, n := range p.Nodes[:to] {
		n.Start()
	}
	p.await("all have joined", func() bool { return len(p.image().Nodes) == to })
	p.RunFor(2 * time.Second)
}

func (p *piloted) leader() (n *Node) {
	p.await("a metadata leader", func() bool {
		for _, n = range p.Nodes {
			if v := n.View(); v != nil && v.Leader(wal.MetaGroup).Leader == v.NodeID {
				return true
			}
		}
		return false
	})
	return n
}

func (p *piloted) create(topic message.CreateTopic) {
	p.leader().ask(p.t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{topic}})
	p.await("the topic works", func() bool { return p.image().Topics[topic.Name] != nil && p.inSyncAtRest() })
}

func (p *piloted) set(name, value string) {
	p.leader().ask(p.t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
		{Type: 4, Ops: []message.AlterConfig{{Key: name, Value: &value}}}}})
	p.await("the setting is stored", func() bool { return p.image().BrokerConfigs[""][name] == value })
}

func (p *piloted) setState(s message.SetNodeState) {
	p.leader().ask(p.t, message.CmdSetNodeState, s)
	p.RunFor(100 * time.Millisecond)
}

func (p *piloted) holds(id kafka.NodeID) (n int) {
	for _, ref := range p.image().ByGroup {
		if slices.Contains(ref.Partition.All(), id) {
			n++
		}
	}
	return n
}

// voters returns the sorted racks of the voters.
func (p *piloted) voters() string {
	var racks []string
	im := p.image()
	for _, v := range im.MetaVoters {
		racks = append(racks, im.NodeByReplica(v).Rack)
	}
	slices.Sort(racks)
	return strings.Join(racks, "")
}

func (p *piloted) healed() bool { return p.Unhealed() == "" && p.inSyncAtRest() }

func (p *piloted) reports(k health.Kind) bool {
	return len(p.leader().Handle.Node.Health.Conditions.Of(k)) > 0
}

func (p *piloted) nothingMovesFor(d time.Duration) {
	p.t.Helper()
	before := p.image()
	p.RunFor(d)
	if im := p.image(); !maps.Equal(before.Topics, im.Topics) || !slices.Equal(before.MetaVoters, im.MetaVoters) {
		p.t.Fatal("replicas or voters were moved")
	}
}

func TestAutopilotGrowsAndHeals(t *testing.T) {
	p := newPiloted(t, "abcabcabc", 3, "")
	p.grow(9)
	p.await("replicas and leaders are even", func() bool {
		leads := map[kafka.NodeID]int{}
		for g := range p.image().ByGroup {
			leads[p.newestView().Leader(g).Leader]++
		}
		return p.inSyncAtRest() && !slices.ContainsFunc(p.Nodes, func(n *Node) bool {
			return p.holds(kafka.NodeID(n.ID)) < 5 || leads[kafka.NodeID(n.ID)] == 0 || leads[kafka.NodeID(n.ID)] > 3
		})
	})
	for _, n := range p.Nodes[:3] {
		n.Leave()
		p.await("redundancy returns", p.healed)
		if p.voters() != "abc" {
			t.Fatalf("voters in racks %s", p.voters())
		}
	}
	p.await("the deaths are reported", func() bool { return p.reports(health.NodeDead) })
	p.Nodes[0].Return()
	p.await("node 1 is used again", func() bool { return p.holds(1) >= 5 && !p.image().Nodes[1].Dead && p.healed() })
}

func TestAutopilotIdles(t *testing.T) {
	p := newPiloted(t, "abc", 3, "")
	p.RunFor(10 * time.Second)
	plans := p.leader().Handle.Node.Metrics.GetOrCreateCounter("chronik_autopilot_plans_total")
	before, index := plans.Get(), p.image().Index
	p.RunFor(30 * time.Second)
	if before == 0 || plans.Get() != before || p.image().Index != index {
		t.Errorf("plans: %d, then %d; metadata index: %d, then %d", before, plans.Get(), index, p.image().Index)
	}
}

func TestAutopilotAdvisesThenSpreadsVoters(t *testing.T) {
	p := newPiloted(t, "aaabcb", 3, "advise")
	p.grow(6)
	p.nothingMovesFor(8 * time.Second)
	if !p.reports(health.VotersMisplaced) {
		t.Error("three voters in one rack are not reported")
	}
	p.set("autopilot.mode", "heal")
	p.await("voters are spread", func() bool { return p.voters() == "abc" && !p.reports(health.VotersMisplaced) })
	p.set("autopilot.voters", "5")
	p.await("five voters", func() bool { return p.voters() == "aabbc" })
}

func TestAutopilotTimeoutSurvivesLeader(t *testing.T) {
	p := newPiloted(t, "-----", 5, "heal")
	p.Nodes[4].Leave()
	p.nothingMovesFor(deadTimeout - 2*time.Second)
	p.leadMetadata(t, kafka.NodeID(p.leader().ID%3+1))
	if !p.pollUntil(deadTimeout-3*time.Second, func() bool { return p.image().Nodes[5].Dead }) {
		t.Fatal("the new metadata leader started the timeout over")
	}
}

func TestAutopilotPausesAndRespectsMaintenance(t *testing.T) {
	p := newPiloted(t, "abcabc", 6, "heal")
	p.Nodes[2].Leave()
	p.Nodes[5].Leave()
	p.nothingMovesFor(2 * deadTimeout)
	if !p.reports(health.AutopilotPaused) {
		t.Error("the pause is not reported")
	}
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{3, 6}, Maintenance: new(true)})
	p.Nodes[5].Return()
	p.nothingMovesFor(2 * deadTimeout)
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{3, 6}, Maintenance: new(false)})
	p.nothingMovesFor(deadTimeout / 2)
	p.await("redundancy returns", p.healed)
}

func TestAutopilotAwaitsTheRestOfARack(t *testing.T) {
	p := newPiloted(t, "abcabc", 6, "heal")
	p.set("autopilot.settle.ms", "9223372036854775807") // must not overflow
	p.Nodes[2].Leave()
	p.Nodes[5].Leave()
	p.nothingMovesFor(2 * deadTimeout)
	p.set("autopilot.settle.ms", "10000")
	p.Nodes[2].Return()
	p.nothingMovesFor(9 * time.Second)
	p.await("redundancy returns", p.healed)
	p.await("the actions are audited", func() bool {
		log, _ := wal.ReadFile(p.leader().Disk, "data/audit.log")
		return strings.Contains(string(log), `"action":"autopilot-node-dead","name":"node 6"`) &&
			strings.Contains(string(log), `"action":"autopilot-heal","name":"t-`)
	})
}

func TestAutopilotPollsThroughRelay(t *testing.T) {
	p := newPiloted(t, "-----", 4, "heal")
	p.grow(5)
	leader := p.leader()
	p.Net.Cut(leader.ID, 5)
	p.Net.Cut(5, leader.ID)
	p.Nodes[4].Crash() // it forgets the last direct handshake
	p.Nodes[4].Start()
	p.RunFor(5 * time.Second)
	p.Nodes[3].Leave()
	p.await("node 5 gets replicas", func() bool { return p.holds(5) > 0 && p.Unhealed() == "" })
	if p.leader() != leader {
		t.Fatal("the metadata leader changed, so no relay was needed")
	}
}

func TestAutopilotLeavesPinsUntilRedundancyIsLost(t *testing.T) {
	p := newPiloted(t, "-----", 5, "")
	explicit := map[int32][]int32{}
	for i := range int32(10) {
		explicit[i] = []int32{1, 2, 4}
	}
	p.create(message.CreateTopic{Name: "pinned", Assignments: explicit})
	before := p.image().Topics["pinned"]
	p.RunFor(10 * time.Second)
	if p.image().Topics["pinned"] != before {
		t.Fatal("an explicit assignment was changed")
	}
	p.Nodes[3].Leave()
	p.await("redundancy returns", p.healed)
	leftNode1 := func() bool {
		return slices.ContainsFunc(p.image().Topics["pinned"].Partitions, func(x *cluster.Partition) bool {
			return !slices.Contains(x.Replicas, 1)
		})
	}
	if p.pollUntil(10*time.Second, leftNode1) {
		t.Fatal("healing released the pin")
	}
	p.leader().ask(t, message.CmdPin, message.Pin{Topic: "pinned"})
	p.await("the released topic is balanced", leftNode1)
}

func TestAutopilotRedirectsMoves(t *testing.T) {
	p := newPiloted(t, "-----", 3, "heal")
	p.grow(5)
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{3}, Removing: new(true)})
	p.waitFor(t, "a move to node 5", func() bool { return p.holds(5) > 0 })
	p.Nodes[4].Leave()
	p.await("node 4 takes everything", func() bool { return p.image().Nodes[3] == nil && p.holds(4) == 18 && p.healed() })
}

func TestAutopilotRemovesNodes(t *testing.T) {
	p := newPiloted(t, "abcabc", 6, "off")
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{2, 4, 6}, Removing: new(true), Parallel: 2})
	p.create(message.CreateTopic{Name: "new", Partitions: 6, ReplicationFactor: 3})
	for _, x := range p.image().Topics["new"].Partitions {
		if !slices.Equal(slices.Sorted(slices.Values(x.Replicas)), []kafka.NodeID{1, 3, 5}) || x.Generation > 0 {
			t.Fatalf("a new partition is on nodes %v", x.Replicas)
		}
	}
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{4}, Removing: new(false)})
	old := p.leader()
	old.Crash()
	p.RunFor(3 * time.Second)
	old.Start()
	p.await("two nodes are gone", func() bool { return len(p.image().Nodes) == 4 && p.healed() })
	if p.voters() != "abc" || p.holds(4) == 0 {
		t.Errorf("voters in racks %s; node 4 has %d replicas", p.voters(), p.holds(4))
	}
}

func TestAutopilotKeepsDivergedReplica(t *testing.T) {
	p := newPiloted(t, "----", 3, "heal")
	p.grow(4)
	diverged, g := p.Nodes[2].Handle.Node.Divergences, p.image().Topics["t"].Partitions[7].Group
	diverged.Add(g, "t-7", 1)
	p.setState(message.SetNodeState{Nodes: []kafka.NodeID{3}, Removing: new(true)})
	p.await("the rest has moved", func() bool { return p.holds(3) == 1 && p.reports(health.AutopilotBlocked) })
	p.nothingMovesFor(10 * time.Second)
	diverged.Remove(g)
	p.await("the node is removed", func() bool { return p.image().Nodes[3] == nil })
}

func TestAutopilotAvoidsFullDisk(t *testing.T) {
	p := newPiloted(t, "-----", 3, "heal")
	p.grow(5)
	p.Nodes[4].View().SetDiskFull(true)
	p.Nodes[2].Leave()
	p.await("redundancy returns", p.healed)
	p.create(message.CreateTopic{Name: "new", Partitions: 8, ReplicationFactor: 3})
	if n := p.holds(5); n > 0 {
		t.Errorf("the full node has %d replicas", n)
	}
}

// TestSimulationDeaths runs its first seed twice.
func TestSimulationDeaths(t *testing.T) {
	suite.Require(t, suite.Integration)
	var tell func(string)
	if os.Getenv("CHRONIK_SIM_TELL") != "" {
		tell = func(line string) { t.Log(line) }
	}
	first := suite.Seed(t)
	suite.Seeds(t, 1, 100, func(t *testing.T, seed uint64) {
		hash, err := SimulateDeaths(t, seed, tell)
		if err != nil {
			t.Fatal(err)
		}
		if seed > first {
			return
		}
		if again, _ := SimulateDeaths(t, first, nil); again != hash {
			t.Errorf("the second run has the trace %x, the first %x", again, hash)
		}
	})
}
