//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
)

func shareBarrier(m *rig.Machine) *rig.Asked[message.MetaCommandReply] {
	return rig.Ask[message.MetaCommandReply](m, m.Actors.Metadata(), func(to message.ReplyTo) any {
		return &message.SharedBarrier{ReplyTo: to}
	})
}

// When a node is replaced, the leaders of all its partitions ask at once.
func TestSharedBarrierCostsOneRound(t *testing.T) {
	const partitions = 1000
	b := newBench(t, rig.Options{Nodes: 3})
	b.create(b.leader(), "t")
	b.RunFor(2 * time.Second)
	sent := 0
	b.Drop = func(int, int, any) bool {
		sent++
		return false
	}
	var asked []*rig.Asked[message.MetaCommandReply]
	for _, m := range b.Machines {
		for range partitions {
			asked = append(asked, shareBarrier(m))
		}
	}
	for _, a := range asked {
		if r := a.Wait(); r == nil || !r.Caught() {
			t.Fatalf("got the reply %+v", r)
		}
	}
	if sent > partitions/10 {
		t.Errorf("the nodes exchanged %d messages", sent)
	}
}

func TestSharedBarrierNeedsTheLeader(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	deposed := b.leader()
	b.create(deposed, "t")
	b.Isolate(deposed.ID)
	if r := shareBarrier(deposed).Wait(); r == nil || r.Caught() {
		t.Errorf("got the reply %+v on an isolated node", r)
	}
}
