package remoteio

import (
	"context"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/wal/tier"
)

const (
	// maxUnreadable is how many corrupt or missing objects a node reports.
	maxUnreadable = 100
	recheckEvery  = 10 * time.Second
)

// unreadable reports the objects that readers have found corrupt or missing, until they are repaired or no longer
// part of a log. It probes one at a time.
type unreadable struct {
	node    *actors.Node
	entries []suspect // the first is probed next
}

type suspect struct {
	entry
	expired bool
}

type (
	recheckDue struct{}
	rechecked  struct{ err error }
)

func (u *unreadable) add(ctx actor.Context, e *entry) {
	if objectstore.Retriable(e.err) || len(u.entries) == maxUnreadable {
		return
	}
	name, remedy := "a deleted partition", fmt.Sprintf("give up the records before offset %d with `topic trim`", e.object.Next)
	if ref, ok := u.node.View.Image().ByGroup[e.group]; ok {
		name = fmt.Sprintf("%s-%d", ref.Topic.Name, ref.Partition.Index)
		if ref.Topic.Mirror.Copying() {
			remedy = "delete the mirror here to copy what its source still has, and then set its tiering configs again"
		}
	}
	if u.node.Health.Conditions.Raise(health.ObjectUnreadable, health.Condition{Subject: e.object.Name(),
		Problem: fmt.Sprintf("readers of %s cannot get offsets %d to %d: %v", name, e.object.Base, e.object.Next-1, e.err),
		Advice:  "put the object back from an older version or a copy of the bucket, or " + remedy}) {
		u.entries = append(u.entries, suspect{entry: entry{key: e.key, object: e.object, group: e.group, of: e.of}})
		if len(u.entries) == 1 {
			u.wait(ctx)
		}
	}
}

func (u *unreadable) wait(ctx actor.Context) {
	if root, self := u.node.Runtime.System.Root, ctx.Self(); len(u.entries) > 0 {
		u.node.Env.Clock.After(max(recheckEvery/time.Duration(len(u.entries)), retryAfter),
			func() { root.Send(self, &recheckDue{}) })
	}
}

func (u *unreadable) receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *recheckDue:
		e, root, self, environment := u.entries[0], u.node.Runtime.System.Root, ctx.Self(), u.node.Env
		environment.Objects.Go(objectstore.Download, func(ctx context.Context) {
			c := e.download(ctx, environment)
			if c.free != nil {
				c.free()
			}
			root.Send(self, &rechecked{c.err})
		})
	case *rechecked:
		e := u.entries[0]
		u.entries = u.entries[1:]
		if replica := u.node.View.Replica(e.group); m.err == nil || replica == nil {
			u.node.Health.Conditions.Clear(health.ObjectUnreadable, e.object.Name())
		} else if !e.expired {
			u.entries = append(u.entries, e)
			ctx.Send(replica, &message.DescribeTier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: uint64(e.group)}})
		}
		u.wait(ctx)
	case *message.TierDescribed:
		for i := range u.entries {
			e := &u.entries[i]
			k, _ := tier.ParseKey(e.object.Key)
			if uint64(e.group) == m.Token && m.State.Expired(k, m.LogStart) {
				e.expired = true
				u.node.Health.Conditions.Clear(health.ObjectUnreadable, e.object.Name())
			}
		}
	}
}
