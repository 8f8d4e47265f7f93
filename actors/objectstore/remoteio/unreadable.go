package remoteio

import (
	"context"
	"fmt"
	"slices"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/tiering/loss"
	"chronik/wal"
)

const (
	// maxUnreadable is how many corrupt or missing objects a node reports.
	maxUnreadable = 100
	// repairTime is how long the leader gets to upload an object again before a trim is advised.
	repairTime = 10 * time.Second
)

// unreadable reports the objects that readers have found corrupt or missing, until they are repaired or no longer
// part of a log. It probes one at a time, and often: advice to trim must not outlast its cause.
type unreadable struct {
	node    *actors.Node
	box     *ask.Box
	entries []suspect // the first is probed next
}

type suspect struct {
	entry
	cause   error
	since   time.Duration
	expired bool
}

func (u *unreadable) add(e *entry) {
	if objectstore.Retriable(e.err) || len(u.entries) == maxUnreadable {
		return
	}
	known := func(s suspect) bool { return !s.expired && s.object.Name() == e.object.Name() }
	if slices.ContainsFunc(u.entries, known) {
		return
	}
	s := suspect{entry: entry{key: e.key, object: e.object, group: e.group, of: e.of}, cause: e.err,
		since: u.node.Env.Clock.Monotonic()}
	u.entries = append(u.entries, s)
	u.raise(&s, remedy.Advise("%s", remedy.PutObjectBack.With(e.object.Name())))
	u.describe(e.group, e.object.Next-1)
	if len(u.entries) == 1 {
		u.box.After(retryAfter, u.recheck)
	}
}

func (u *unreadable) raise(s *suspect, advice remedy.Advice) {
	name, o := "a deleted partition", &s.object
	if ref, ok := u.node.View.Image().ByGroup[s.group]; ok {
		name = fmt.Sprintf("%s-%d", ref.Topic.Name, ref.Partition.Index)
	}
	c := health.Condition{Subject: o.Name(),
		Problem: fmt.Sprintf("readers of %s cannot get offsets %d to %d: %v", name, o.Base, o.Next-1, s.cause)}
	u.node.Health.Conditions.Raise(health.ObjectUnreadable, c.Advise("%s", advice))
}

func (u *unreadable) describe(g wal.GroupID, lost ...int64) {
	if replica := u.node.View.Replica(g); replica != nil {
		ctx := u.box.Context()
		ctx.Send(replica, &message.DescribeTier{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: uint64(g)}, Lost: lost})
	}
}

func (u *unreadable) described(m *message.TierDescribed) {
	for i := range u.entries {
		if e := &u.entries[i]; uint64(e.group) == m.Token && !e.expired {
			u.update(e, m)
		}
	}
}

// update brings a condition up to date with its partition.
func (u *unreadable) update(s *suspect, m *message.TierDescribed) {
	if !m.State.StillNames(&s.object, m.LogStart) {
		s.expired = true
		u.node.Health.Conditions.Clear(health.ObjectUnreadable, s.object.Name())
		return
	}
	l := loss.Of(u.node.View.Image().ByGroup[s.group], m.State, m.LogStart, &s.object)
	repairing := u.node.Env.Clock.Monotonic()-s.since < repairTime && (s.object.IsPage() || l.Local)
	if loss.Is(s.cause) && !repairing {
		u.raise(s, l.Advice())
	}
}

func (u *unreadable) recheck() {
	e, environment := u.entries[0], u.node.Env
	environment.Objects.Go(objectstore.Download, func(ctx context.Context) {
		c := e.download(ctx, environment)
		if c.free != nil {
			c.free()
		}
		u.box.Post(func() { u.rechecked(c.err) })
	})
}

func (u *unreadable) rechecked(err error) {
	e, pause := u.entries[0], retryAfter
	u.entries = u.entries[1:]
	if err == nil || u.node.View.Replica(e.group) == nil {
		u.node.Health.Conditions.Clear(health.ObjectUnreadable, e.object.Name())
		pause = 0 // the others may be back too
	} else if !e.expired {
		u.entries = append(u.entries, e)
		u.describe(e.group)
	}
	if len(u.entries) > 0 {
		u.box.After(pause, u.recheck)
	}
}
