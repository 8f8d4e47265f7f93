//go:build e2e

package actortest

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/node/health"
	"chronik/protocol/kafka"
)

// forgetTopics restarts nodes with snapshots that have no topics, and remember only later deletions.
func (o *outdating) forgetTopics(nodes []*Node) {
	for _, n := range nodes {
		o.snapshot(n)
	}
	o.OnEvent = nil
	for _, n := range nodes {
		n.Crash()
		n.Disk.Before = nil
		var fields map[string]json.RawMessage
		b, _ := metadata.Load(n.Disk, "data")
		if err := json.Unmarshal(b, &fields); err != nil {
			o.t.Fatal(err)
		}
		delete(fields, "Topics")
		fields["DeletedTopics"], _ = json.Marshal(slices.Repeat([]string{"later"}, 10_000))
		b, _ = json.Marshal(fields)
		if err := metadata.Store(n.Disk, "data", b); err != nil {
			o.t.Fatal(err)
		}
	}
	for _, n := range o.Nodes {
		n.Start()
	}
	o.RunFor(10 * time.Second)
}

// strays lists the stray replicas, each of which must have its condition.
func (o *outdating) strays() (c message.ResolveStrays) {
	conditions := 0
	for _, n := range o.brokers {
		node := n.Handle.Node
		conditions += len(node.Health.Conditions.Of(health.DataSetAside))
		to := node.Runtime.System.Root.Spawn(node.Runtime.Props(actors.KindConnection, func() actor.Actor {
			return actor.ReceiveFunc(func(ctx actor.Context) {
				if r, ok := ctx.Message().(*message.ListStraysReply); ok {
					c.Strays, c.Asked = append(c.Strays, r.Strays...), append(c.Asked, kafka.NodeID(n.ID))
				}
			})
		}))
		node.Runtime.System.Root.Send(node.Broker(), &message.ListStrays{ReplyTo: message.ReplyTo{PID: to}})
	}
	o.RunFor(time.Second)
	if conditions != len(c.Strays) {
		o.t.Fatalf("%d conditions for %v", conditions, c.Strays)
	}
	return c
}

// One broker loses a running topic with a snapshot. The others have deleted it long ago, or find it at their start.
func TestStraysAreKept(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, x := range []struct{ deleted, discard bool }{{false, false}, {true, false}, {false, true}} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			o := newOutdating(t, 1, 1)
			o.write()
			o.brokers[0].Crash()
			o.set("autopilot.mode", "off")
			want := 3 * partitions
			if x.deleted {
				want = partitions
				o.deleteTopic()
			}
			o.forgetTopics(slices.Concat(o.controllers, o.brokers[1:]))
			c := o.strays()
			if len(c.Strays) != want {
				t.Fatalf("strays: %v", c.Strays)
			}
			c.Name, c.Discard = "t", x.discard
			o.leader().ask(t, message.CmdResolveStrays, c)
			for range 2 {
				o.RunFor(10 * time.Second)
				if left := o.strays().Strays; len(left) > 0 {
					t.Fatalf("still set aside: %v", left)
				}
				if !x.discard {
					o.clients.verify(true)
				}
				for _, n := range o.Nodes {
					n.Crash()
					n.Start()
				}
			}
		})
	}
}

// Strays that run keep their leaders, so no election tells the brokers without a replica who leads after an adoption.
func TestAllBrokersKnowTheLeadersOfStrays(t *testing.T) {
	for _, x := range []struct{ electedBefore, discard bool }{{false, false}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			o := &outdating{}
			o.piloted, o.controllers, o.brokers = newDedicated(t, 1, 1, 4)
			o.clients = &lossClients{Scene: newScene(t, o.Cluster, "admin")}
			o.deleteTopic()
			o.write()
			ps := o.leader().View().Image().Topics["t"].Partitions
			for _, n := range o.brokers {
				n.Crash()
				if x.electedBefore {
					o.Net.Cut(n.ID, o.controllers[0].ID)
					o.Net.Cut(o.controllers[0].ID, n.ID)
				}
			}
			o.set("autopilot.mode", "off")
			o.forgetTopics(o.controllers)
			o.Net.Heal()
			o.RunFor(10 * time.Second)
			c := o.strays()
			c.Name, c.Discard = "t", x.discard
			o.leader().ask(t, message.CmdResolveStrays, c)
			o.RunFor(5 * time.Second)
			for _, p := range ps {
				for _, n := range o.Nodes {
					l := n.View().Leader(p.Group)
					if (x.discard && l.Term != 0) || (!x.discard && (l.Leader == kafka.NoNode || len(l.InSync) != 3)) {
						t.Errorf("node %d knows %+v of partition %d", n.ID, l, p.Index)
					}
				}
			}
			if !x.discard {
				o.clients.verify(true)
			}
		})
	}
}
