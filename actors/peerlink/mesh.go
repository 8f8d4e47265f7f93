package peerlink

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/protocol/kafka"
)

// Mesh is where the links of a node publish their state, for each other and for the broker. Each link writes only its
// own row. It is safe for concurrent use, and its zero value is empty.
type Mesh struct {
	// Began is the monotonic time from which all links count their ticks, so that an idle node wakes once for them.
	Began time.Duration
	// Incarnation goes into each hello: the start time of the process, in Unix nanoseconds.
	Incarnation int64
	// Own is what the links report to their peers. The broker writes it.
	Own atomic.Pointer[Status]
	// Forwarded counts the bytes that this node has relayed for others.
	Forwarded atomic.Uint64

	waiting atomic.Int64 // bytes in the outboxes of all links

	mu   sync.RWMutex
	rows []PeerState // by node
}

// PeerState is a row of a Mesh.
type PeerState struct {
	Node      kafka.NodeID
	Direct    bool
	Relayed   bool
	Via       kafka.NodeID  // if Relayed
	RoundTrip time.Duration // of the direct link; 0: unknown
	Status    *Status       // the peer's last report on the direct link, or nil

	link *actor.PID
}

// Peers returns all rows, by node.
func (m *Mesh) Peers() []PeerState {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(m.rows)
}

func (m *Mesh) find(n kafka.NodeID) (int, bool) {
	return slices.BinarySearchFunc(m.rows, n, func(p PeerState, n kafka.NodeID) int { return cmp.Compare(p.Node, n) })
}

func (m *Mesh) set(p PeerState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i, found := m.find(p.Node); found {
		m.rows[i] = p
	} else {
		m.rows = slices.Insert(m.rows, i, p)
	}
}

func (m *Mesh) remove(link *actor.PID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rows = slices.DeleteFunc(m.rows, func(p PeerState) bool { return p.link == link })
}

// link returns the actor of the link to a node, or nil.
func (m *Mesh) link(n kafka.NodeID) *actor.PID {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if i, found := m.find(n); found {
		return m.rows[i].link
	}
	return nil
}

// relays returns the peers that report a direct link to a node, the nearest first.
func (m *Mesh) relays(to kafka.NodeID) (out []PeerState) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, p := range m.rows {
		if p.Node != to && p.Status != nil && !slices.Contains(p.Status.Missing, to) {
			out = append(out, p)
		}
	}
	slices.SortStableFunc(out, func(a, b PeerState) int { return cmp.Compare(a.RoundTrip, b.RoundTrip) })
	return out
}

// publish updates the link's row.
func (l *Link) publish() {
	if l.o.Peer != Anybody {
		l.o.Mesh.set(PeerState{Node: l.o.Peer, Direct: l.state == up, Relayed: l.relay.up, Via: l.relay.via,
			RoundTrip: l.probe.roundTrip(), Status: l.probe.theirs, link: l.self})
	}
}
