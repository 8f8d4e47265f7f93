package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
)

const (
	// watchFor is how long a node counts messages for one request.
	watchFor = 500 * time.Millisecond
	// maxActors is how many actors a response lists.
	maxActors = 25
)

// busyActor is an actor that got messages while its node was watched.
type busyActor struct {
	Node int32  `json:"node"`
	Kind string `json:"kind"`
	// Name is a replica's partition, a connection's client id and address, a link's peer, or else the actor's type.
	Name string `json:"name"`
	// Topic and Partition are set for a partition's replica.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition,omitempty"`
	PerSecond int    `json:"messages_per_second"`
	Depth     int    `json:"depth"`
	Peak      int    `json:"peak"`
}

// endWatch is the timer message that ends a watch: a period in which the node counts each actor's messages.
type endWatch struct{}

// watch answers a query when the current watch ends, and begins one if there is none.
func (in *inspector) watch(ctx actor.Context, to message.ReplyTo) {
	in.watchers = append(in.watchers, to)
	if len(in.watchers) == 1 {
		in.node.Runtime.Watch.Start()
		in.watchBegan = time.Now()
		in.after(ctx, watchFor, &endWatch{})
	}
}

func (in *inspector) endWatch(ctx actor.Context) {
	seen, took := in.node.Runtime.Watch.Stop(), time.Since(in.watchBegan)
	seen = slices.DeleteFunc(seen, func(a actors.Activity) bool { return a.PID.Equal(ctx.Self()) })
	slices.SortFunc(seen, func(a, b actors.Activity) int {
		return cmp.Or(cmp.Compare(b.Received, a.Received), cmp.Compare(b.Peak, a.Peak))
	})
	// An actor that is stuck matters more than one that keeps up with many messages.
	slices.SortStableFunc(seen, func(a, b actors.Activity) int { return cmp.Compare(b.Depth, a.Depth) })
	in.readMetrics()
	f := findings{Actors: in.name(seen[:min(len(seen), maxActors)], took), Mailboxes: in.metrics.mailboxes}
	for _, to := range in.watchers {
		reply(ctx, to, f)
	}
	in.watchers = nil
}

func (in *inspector) name(seen []actors.Activity, took time.Duration) []busyActor {
	view, system := in.node.View, in.node.Runtime.System
	all := make([]busyActor, len(seen))
	byID := map[string]*busyActor{}
	asked := map[*busyActor]*actor.Future{}
	for i, a := range seen {
		all[i] = busyActor{Node: int32(view.NodeID), Kind: a.Kind.String(), Depth: a.Depth, Peak: a.Peak,
			Name:      strings.TrimPrefix(fmt.Sprintf("%T", a.Actor), "*"),
			PerSecond: int(float64(a.Received)/took.Seconds() + .5)}
		byID[a.PID.Id] = &all[i]
		if a.Kind == actors.KindConnection {
			future := actor.NewFuture(system, watchFor/2) // a closed connection never answers
			system.Root.Send(a.PID, &message.DescribeConnection{ReplyTo: message.ReplyTo{PID: future.PID()}})
			asked[&all[i]], all[i].Name = future, "closed, or too busy to answer"
		}
	}
	for _, t := range view.Image().Topics {
		for _, p := range t.Partitions {
			if pid := view.Replica(p.Group); pid != nil && byID[pid.Id] != nil {
				a := byID[pid.Id]
				a.Name = fmt.Sprintf("%s-%d", t.Name, p.Index)
				a.Topic = t.Name
				a.Partition = int32(p.Index)
			}
		}
	}
	for _, n := range view.Image().Nodes {
		if pid := in.node.Link(n.Replica); pid != nil && byID[pid.Id] != nil {
			byID[pid.Id].Name = fmt.Sprintf("link to node %d", n.ID)
		}
	}
	for a, future := range asked {
		answer, _ := future.Result()
		if r, ok := answer.(*message.DescribeConnectionReply); ok {
			a.Name = cmp.Or(r.ClientID, "a client") + " at " + r.Address
		}
	}
	return all
}

// kindDepth is the total mailbox depth of a node's actors of one kind. Peak is its maximum since the node started.
type kindDepth struct {
	Node int32  `json:"node"`
	Kind string `json:"kind"`
	mailbox
}

type actorsView struct {
	Actors []busyActor `json:"actors"`
	Kinds  []kindDepth `json:"kinds"`
	partial
}

func (c *call) busiestActors() (actorsView, error) {
	out := actorsView{Actors: []busyActor{}, Kinds: []kindDepth{}}
	for node, f := range c.inspect("actors", c.online(), inspection{Actors: true}) {
		out.Actors = append(out.Actors, f.Actors...)
		for kind, m := range f.Mailboxes {
			out.Kinds = append(out.Kinds, kindDepth{node, kind, *m})
		}
	}
	slices.SortFunc(out.Actors, func(a, b busyActor) int {
		return cmp.Or(cmp.Compare(b.Depth, a.Depth), cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(a.Name, b.Name))
	})
	slices.SortFunc(out.Kinds, func(a, b kindDepth) int {
		return cmp.Or(cmp.Compare(b.Depth, a.Depth), cmp.Compare(b.Peak, a.Peak), cmp.Compare(a.Kind, b.Kind),
			cmp.Compare(a.Node, b.Node))
	})
	out.Actors, out.Kinds = out.Actors[:min(len(out.Actors), maxActors)], out.Kinds[:min(len(out.Kinds), maxActors)]
	out.partial = c.partial()
	return out, nil
}
