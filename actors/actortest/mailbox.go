package actortest

import (
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
)

// mailbox hands one message to its actor per step, so that every interleaving of actors can occur.
type mailbox struct {
	node      *Node
	user      []any
	system    []any
	queued    bool
	suspended bool
	delayed   bool // the next message has waited for a slow disk
	blocked   bool // the last message still waits for the volume
	invoker   actor.MessageInvoker
	kind      actors.Kind
	life      uint64 // the life of the node to which the actor belongs
}

func (m *mailbox) PostUserMessage(x any) {
	if w := m.node.world; w.blockedOnIO() {
		w.afterIO(func() { m.PostUserMessage(x) })
		return
	}
	if w := m.node.world; w.latency != nil {
		if d := w.latency(actor.UnwrapEnvelopeMessage(x)); d > 0 {
			w.After(d, func() { m.post(x) })
			return
		}
	}
	m.post(x)
}

func (m *mailbox) post(x any) {
	m.user = append(m.user, x)
	m.wake()
}

func (m *mailbox) PostSystemMessage(x any) { m.system = append(m.system, x); m.wake() }
func (m *mailbox) Start()                  {}
func (m *mailbox) UserMessageCount() int   { return len(m.user) }
func (m *mailbox) RegisterHandlers(i actor.MessageInvoker, _ actor.Dispatcher) {
	m.invoker = i
	m.wake()
}

func (m *mailbox) ready() bool { return len(m.system) > 0 || len(m.user) > 0 && !m.suspended }

func (m *mailbox) wake() {
	if !m.queued && !m.blocked && m.invoker != nil && m.ready() {
		m.queued = true
		m.node.world.runnable = append(m.node.world.runnable, m)
	}
}

func (m *mailbox) step() {
	m.queued = false
	if !m.node.alive || m.life != m.node.incarnation { // a node may start again in the step in which it crashed
		return
	}
	if m.blocked {
		return
	}
	w := m.node.world
	if m.held() {
		m.queued = true
		m.node.hold.back = append(m.node.hold.back, func() { m.queued = false; m.wake() })
		return
	}
	if m.waitsForDisk() {
		return
	}
	if len(m.user) > maxMail {
		w.Fail("node %d: %d messages wait for one actor of kind %d", m.node.ID, len(m.user), m.kind)
	}
	var message any
	defer func() {
		if r := recover(); r != nil {
			m.panicked(r, message)
		}
		m.wake()
	}()
	if len(m.system) > 0 {
		message = shift(&m.system)
		switch message.(type) {
		case *actor.SuspendMailbox:
			m.suspended = true
		case *actor.ResumeMailbox:
			m.suspended = false
		default:
			m.invoker.InvokeSystemMessage(message)
		}
		return
	}
	message = shift(&m.user)
	before := w.running
	w.running = m
	defer func() { w.running = before }()
	w.Messages++
	payload := actor.UnwrapEnvelopeMessage(message)
	w.record(m.node.ID, uint64(m.kind), payload)
	if w.story != nil {
		w.telling("node %d  %T", m.node.ID, payload)
	}
	steps := w.scripted(func() { m.invoker.InvokeUserMessage(message) })
	if len(steps) > 0 && m.life == m.node.incarnation {
		m.blocked = true
		m.node.replay(0, steps, func() {
			m.blocked = false
			m.wake()
		})
	}
	if m.node.failed && m.node.alive {
		w.Fail("node %d goes on although a sync failed", m.node.ID)
	}
}

// shift takes the first item off a queue. Most queues hold one item at a time, and keep its place for the next.
func shift[T any](queue *[]T) T {
	q := *queue
	if *queue = q[1:]; len(q) == 1 {
		*queue = q[:0]
	}
	return q[0]
}

// meanwhile sometimes lets another actor of the node handle a few messages while one is being handled. In
// production, actors run in parallel, so what an actor reads of the View may change between two reads.
func (n *Node) meanwhile() {
	w := n.world
	m := w.running
	if m == nil || m.node != n || m.life != n.incarnation || w.nested || w.Rand.IntN(meanwhileOf) != 0 {
		return
	}
	var others []int
	for i, o := range w.runnable {
		if o.node == n && o != m {
			others = append(others, i)
		}
	}
	if len(others) == 0 {
		return
	}
	other := w.runnable[others[w.Rand.IntN(len(others))]]
	w.nested = true
	defer func() { w.nested = false }()
	for range 1 + w.Rand.IntN(meanwhileMost) {
		i := slices.Index(w.runnable, other)
		if i < 0 {
			break
		}
		w.take(i).step()
		if !n.alive {
			panic(crashPoint("while another actor ran"))
		}
	}
}

// One of meanwhileOf reads lets another actor run, for at most meanwhileMost messages.
const (
	meanwhileOf   = 6
	meanwhileMost = 6
)

// maxMail bounds the messages that may wait for one actor. Credits at the edges keep the number far below.
const maxMail = 20_000

// hold keeps actors of a node from running: either all of them, as in a stopped process, or those that
// write to its disk, as if the disk did not respond.
type hold struct {
	all, disk bool
	segments  bool     // only the segment writer
	back      []func() // what became due meanwhile, in order
}

// held reports whether the actor must not run now.
func (m *mailbox) held() bool {
	h := &m.node.hold
	return h.all || h.disk && m.kind == actors.KindLogDisk || (h.disk || h.segments) && m.kind == actors.KindSegmentWriter
}

// Hold stops the node's actors, or only those that write to its disk, for a while.
func (n *Node) Hold(disk bool, d time.Duration) {
	if !n.alive || n.hold.all || n.hold.disk {
		return
	}
	n.world.telling("node %d  HELD for %v, only its disk %v", n.ID, d, disk)
	n.hold.all, n.hold.disk = !disk, disk
	life := n.incarnation
	n.world.After(d, func() {
		if n.incarnation == life {
			n.release()
		}
	})
}

func (n *Node) release() {
	back := n.hold.back
	n.hold = hold{}
	for _, f := range back {
		f()
	}
}

// panicked handles the panic of an actor: either a planned crash in the middle of a disk operation, or a
// bug.
func (m *mailbox) panicked(r, message any) {
	if crash, ok := r.(crashPoint); ok {
		m.node.crashNow(string(crash))
		return
	}
	m.node.world.Fail("node %d: BUG: %T panicked the actor: %v\n%s", m.node.ID, message, r, debug.Stack())
	_ = m.invoker
}

// crashPoint is the value with which a disk operation panics to crash its node.
type crashPoint string

// dispatcher never runs an actor; World.Step does.
type dispatcher struct{}

func (dispatcher) Schedule(func()) { panic("BUG: a simulated actor has a mailbox of its own") }
func (dispatcher) Throughput() int { return 1 }

func (n *Node) runtime() *actors.Runtime {
	silent := actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelError + 10}))
	})
	system := actor.NewActorSystem(silent)
	system.ProcessRegistry.Address = fmt.Sprintf("sim-%d-%d", n.ID, n.incarnation)
	node, life := n, n.incarnation
	return &actors.Runtime{System: system, Props: func(k actors.Kind, produce func() actor.Actor) *actor.Props {
		return actor.PropsFromProducer(produce, actor.WithDispatcher(dispatcher{}), actor.WithMailbox(func() actor.Mailbox {
			return &mailbox{node: node, kind: k, life: life}
		}))
	}}
}
