package actors

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
)

// queue is a first-in-first-out list that frees a large buffer when it runs empty.
type queue struct {
	items []any
	head  int
}

// keptItems is the most room that an empty queue keeps.
const keptItems = 1024

func (q *queue) push(x any) { q.items = append(q.items, x) }
func (q *queue) len() int   { return len(q.items) - q.head }

func (q *queue) pop() any {
	x := q.items[q.head]
	q.items[q.head] = nil
	q.head++
	switch {
	case q.len() == 0 && cap(q.items) > keptItems:
		q.items, q.head = nil, 0
	case q.head >= q.len(): // the queue may never run empty; this moves at most one item per pop, on average
		q.items, q.head = slices.Delete(q.items, 0, q.head), 0
	}
	return x
}

// mailbox is one actor's queue. Its lock is the only point where senders and the worker that runs the actor
// meet.
type mailbox struct {
	mu        sync.Mutex
	user      queue
	system    queue
	scheduled bool
	suspended bool
	// These count during a Watch, and are 0 otherwise. They fit into the padding after the flags.
	peak     uint16
	received uint32

	invoker actor.MessageInvoker
	kind    *kindOf
	turn    func() // run, as a value: each new one would be allocated
}

// kindOf is what the mailboxes of a kind share.
type kindOf struct {
	kind            Kind
	watch           *Watch
	dispatcher      actor.Dispatcher
	failed          func(reason, message any)
	depth, maxDepth atomic.Int64
}

func (m *mailbox) PostUserMessage(x any)   { m.post(&m.user, x) }
func (m *mailbox) PostSystemMessage(x any) { m.post(&m.system, x) }

func (m *mailbox) post(q *queue, x any) {
	m.mu.Lock()
	q.push(x)
	if q == &m.user {
		if d := m.kind.depth.Add(1); d > m.kind.maxDepth.Load() {
			m.kind.maxDepth.Store(d)
		}
		if w := m.kind.watch; w.on.Load() && (m.received > 0 || w.add(m)) {
			m.received++
			m.peak = max(m.peak, uint16(min(q.len(), math.MaxUint16)))
		}
	}
	start := !m.scheduled && m.invoker != nil
	m.scheduled = m.scheduled || start
	m.mu.Unlock()
	if start {
		m.kind.dispatcher.Schedule(m.turn)
	}
}

func (m *mailbox) RegisterHandlers(i actor.MessageInvoker, _ actor.Dispatcher) {
	m.mu.Lock()
	m.invoker, m.turn = i, m.run
	m.mu.Unlock()
}

func (m *mailbox) Start() {}

// UserMessageCount returns the number of waiting messages.
func (m *mailbox) UserMessageCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.user.len()
}

// next returns the next message. If there is none, ok is false, and the actor is no longer scheduled.
func (m *mailbox) next() (x any, system, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.system.len() > 0:
		return m.system.pop(), true, true
	case m.user.len() > 0 && !m.suspended:
		m.kind.depth.Add(-1)
		return m.user.pop(), false, true
	}
	m.scheduled = false
	return nil, false, false
}

// run handles messages until there are none. After a number of them it schedules itself again, so that no
// actor starves others.
func (m *mailbox) run() {
	for range m.kind.dispatcher.Throughput() {
		x, system, ok := m.next()
		if !ok {
			return
		}
		m.invoke(x, system)
	}
	m.kind.dispatcher.Schedule(m.turn)
}

func (m *mailbox) invoke(x any, system bool) {
	defer func() {
		if r := recover(); r != nil {
			m.kind.failed(r, x)
			m.invoker.EscalateFailure(r, x)
		}
	}()
	if !system {
		m.invoker.InvokeUserMessage(x)
		return
	}
	switch x.(type) {
	case *actor.SuspendMailbox:
		m.suspend(true)
	case *actor.ResumeMailbox:
		m.suspend(false)
	default:
		m.invoker.InvokeSystemMessage(x)
	}
}

func (m *mailbox) suspend(on bool) {
	m.mu.Lock()
	m.suspended = on
	m.mu.Unlock()
}

// Watch counts the messages of each actor between Start and Stop, which one goroutine calls in turn. At other times
// it costs a message one atomic load.
type Watch struct {
	on   atomic.Bool
	mu   sync.Mutex // may be taken while a mailbox's is held
	seen []*mailbox
}

// Activity is what a Watch saw of an actor.
type Activity struct {
	PID  *actor.PID
	Kind Kind
	// Actor is only there for its type: its state belongs to it.
	Actor actor.Actor
	// Depth is the number of waiting messages at the end. Peak is the highest; it misses peaks above 65,535 that have
	// passed by the end.
	Received, Depth, Peak int
}

// Start begins to count.
func (w *Watch) Start() { w.on.Store(true) }

// add reports false if the watch has ended meanwhile.
func (w *Watch) add(m *mailbox) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	on := w.on.Load()
	if on {
		w.seen = append(w.seen, m)
	}
	return on
}

// Stop returns the actors that were sent a message since Start.
func (w *Watch) Stop() (all []Activity) {
	w.mu.Lock()
	w.on.Store(false)
	seen := w.seen
	w.seen = nil
	w.mu.Unlock()
	for _, m := range seen {
		m.mu.Lock()
		if ctx, ok := m.invoker.(actor.Context); ok {
			all = append(all, Activity{PID: ctx.Self(), Kind: m.kind.kind, Actor: ctx.Actor(),
				Received: int(m.received), Depth: m.user.len(), Peak: max(int(m.peak), m.user.len())})
		}
		m.received, m.peak = 0, 0
		m.mu.Unlock()
	}
	return all
}
