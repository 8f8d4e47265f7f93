//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal/vfs/memfs"
)

// newDedicated starts some controllers and brokers in a random order, with random ids.
func newDedicated(t *testing.T, seed uint64, voters, others int) (p *piloted, controllers, brokers []*Node) {
	p = &piloted{NewCluster(seed, voters+others), t}
	cryptotest.SetGlobalRandom(t, seed)
	p.Brief = true
	Watch(p.Cluster)
	p.UseAutopilot(deadTimeout)
	controllers, brokers = p.Dedicate(voters)
	nodes := slices.Concat(controllers, brokers)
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
		n.Disk = memfs.NewMem()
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
	n.Disk, n.Settings.Role = memfs.NewMem(), config.ControllerOnly
	n.Start()
	p.await("the empty node is refused", func() bool { return refused })
	n.Crash()
	n.Disk = disk
	n.Start()
	if !strings.Contains(fmt.Sprint(p.Violation), refusal) {
		t.Fatalf("start with the broker's disk: %v", p.Violation)
	}
}

// TestSimulationWithControllers runs the random workload and faults on three brokers with one or three controllers.
func TestSimulationWithControllers(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 2, 24, func(t *testing.T, seed uint64) {
		voters := []int{3, 1, 3, 3, 3}[seed%5]
		c := NewCluster(seed, voters+3)
		c.Brief = true
		c.Dedicate(voters)
		c.vary()
		run(t, c)
		if c.Violation != nil {
			t.Fatal(c.Violation)
		}
	})
}
