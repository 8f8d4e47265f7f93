package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal/vfs"
)

// newDedicated starts some controllers and brokers in a random order, with random ids.
func newDedicated(t *testing.T, seed uint64, voters, others int) (p *piloted, controllers, brokers []*Node) {
	p = &piloted{NewCluster(seed, voters+others), t}
	cryptotest.SetGlobalRandom(t, seed)
	p.Brief = true
	Watch(p.Cluster)
	p.UseAutopilot(deadTimeout)
	nodes := slices.Clone(p.Nodes)
	p.Rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	controllers, brokers = nodes[:voters], nodes[voters:]
	for i, n := range nodes {
		s := &n.Settings
		s.Role, s.Bootstrap = config.BrokerOnly, i < voters
		if i < voters {
			s.Role, s.AdvertisedHost, s.AdvertisedPort = config.ControllerOnly, "", 0
		}
		s.Peers = slices.DeleteFunc(s.Peers, func(x config.Peer) bool { return slices.Contains(brokers, p.Nodes[x.ID-1]) })
	}
	for _, i := range p.Rand.Perm(len(nodes)) {
		nodes[i].Start()
		p.RunFor(time.Second)
	}
	p.grow(len(nodes))
	p.create(message.CreateTopic{Name: "t", Partitions: 4, ReplicationFactor: -1})
	return p, controllers, brokers
}

// rolesHold reports whether exactly the controllers vote, and only the brokers have replicas.
func (p *piloted) rolesHold() bool {
	im := p.image()
	for id, n := range im.Nodes {
		want := p.Nodes[id-1].Settings.Role == config.ControllerOnly
		if n.ControllerOnly != want || slices.Contains(im.MetaVoters, n.Replica) != want || (p.holds(id) == 0) != want {
			return false
		}
	}
	return true
}

func TestDedicatedControllersStartInAnyOrder(t *testing.T) {
	for seed := range uint64(8) {
		p, _, _ := newDedicated(t, seed, 1+2*int(seed%2), 2)
		p.leader().ask(t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{
			{Name: "wide", Internal: true, Partitions: 1, ReplicationFactor: 3}}})
		p.RunFor(time.Second)
		if !p.rolesHold() || p.image().Topics["wide"] != nil || p.Violation != nil {
			t.Fatalf("seed %d: voters %v, topics %v: %v", seed, p.image().MetaVoters, p.image().Topics, p.Violation)
		}
	}
}

func TestDedicatedRolesOutlastFailures(t *testing.T) {
	p, controllers, brokers := newDedicated(t, 1, 3, 3)
	for _, n := range []*Node{controllers[0], brokers[0]} {
		id := kafka.NodeID(n.ID)
		old := p.image().Nodes[id].Replica
		n.Crash()
		p.nothingMovesFor(2 * deadTimeout) // a node of the other role is no replacement
		n.Disk = vfs.NewMem()
		n.Start()
		p.await("the wiped node has its role", func() bool {
			return p.image().Nodes[id].Replica != old && p.rolesHold() && p.inSyncAtRest()
		})
	}
}

func TestBrokerCannotBecomeController(t *testing.T) {
	const refusal = "is registered as a broker"
	p, _, brokers := newDedicated(t, 1, 1, 3)
	n, refused := brokers[0], false
	p.Tell(func(line string) { refused = refused || strings.Contains(line, refusal) })
	n.Crash()
	disk := n.Disk
	n.Disk, n.Settings.Role = vfs.NewMem(), config.ControllerOnly
	n.Start()
	p.await("the empty node is refused", func() bool { return refused })
	n.Crash()
	n.Disk = disk
	n.Start()
	if !strings.Contains(fmt.Sprint(p.Violation), refusal) {
		t.Fatalf("start with the broker's disk: %v", p.Violation)
	}
}
