package actortest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"chronik/actors/env"
)

// network is the simulated network as one node sees it, or as clients do if node is nil. The frames of a
// connection arrive in order. As with TCP, a cut holds them back until it is healed or the connection ends.
type network struct {
	world *World
	node  *Node
	net   *Network
	host  string // the source of its connections; "" for a name that is no IP address
}

// Network is the simulated network of a world, with listeners by address, and links that can be cut.
type Network struct {
	world     *World
	listeners map[string]*listener
	sockets   []*socket
	kept      int // number of sockets after the last pruning
	dials     int
	// cut has the links on which packets are not delivered, as pairs of sender and receiver. Node 0 is the
	// clients' machine.
	cut map[[2]int]bool
	// slow has the extra delay of links, by the same pairs.
	slow map[[2]int]time.Duration
	// OnFrame, if set, is called with each frame that is sent.
	OnFrame func(from, to int, frame []byte)
	// Replace, if set, returns what arrives in place of a frame.
	Replace func(frame []byte) []byte
	// MinDelay and MaxDelay bound the time that a frame travels.
	MinDelay, MaxDelay time.Duration
	// Names maps addresses that are dialed to those that nodes listen on, as DNS does.
	Names map[string]string
}

func newNetwork(w *World) *Network {
	return &Network{world: w, listeners: map[string]*listener{}, cut: map[[2]int]bool{}, slow: map[[2]int]time.Duration{},
		MinDelay: 50 * time.Microsecond, MaxDelay: 2 * time.Millisecond}
}

// Cut stops packets from one node to another. To cut both directions, call it twice.
func (n *Network) Cut(from, to int) { n.cut[[2]int{from, to}] = true }

// Delay makes frames from one node to another take d longer, until it is called with 0.
func (n *Network) Delay(from, to int, d time.Duration) { n.slow[[2]int{from, to}] = d }

// Heal removes every cut and delivers the frames that were held back.
func (n *Network) Heal() {
	n.cut = map[[2]int]bool{}
	for _, s := range n.sockets {
		s.pump()
	}
}

type listener struct {
	node   *Node
	addr   string
	accept func(env.Socket)
	net    *Network
}

func (l *listener) Addr() string { return l.addr }
func (l *listener) Close() {
	if l.net.listeners[l.addr] == l {
		delete(l.net.listeners, l.addr)
	}
}

func (n *network) id() int {
	if n.node == nil {
		return 0
	}
	return n.node.ID
}

// Listen implements env.Network. Addresses are compared as text; the host is the name of the node.
func (n *network) Listen(addr string, accept func(env.Socket)) (env.Listener, error) {
	if _, taken := n.net.listeners[addr]; taken {
		return nil, fmt.Errorf("listen %s: address already in use", addr)
	}
	l := &listener{node: n.node, addr: addr, accept: accept, net: n.net}
	n.net.listeners[addr] = l
	return l, nil
}

var errRefused = errors.New("connection refused")

// Dial implements env.Network.
func (n *network) Dial(addr string, timeout time.Duration, done func(env.Socket, error)) {
	if to, ok := n.net.Names[addr]; ok {
		addr = to
	}
	from := n.id()
	alive := n.aliveFunc()
	n.world.After(n.net.delay(), func() {
		if !alive() {
			return
		}
		l := n.net.listeners[addr]
		if l == nil || l.node != nil && !l.node.alive || n.net.cut[[2]int{from, l.node.ID}] || n.net.cut[[2]int{l.node.ID, from}] {
			wait := time.Duration(0)
			if l != nil && l.node.alive {
				wait = timeout // packets are lost, so that nobody refuses
			}
			n.world.After(wait, func() {
				if alive() {
					done(nil, errRefused)
				}
			})
			return
		}
		host := cmp.Or(n.host, fmt.Sprintf("sim-%d", from))
		here := &socket{net: n.net, node: n.node, id: from, local: fmt.Sprintf("%s:%d", host, 40000+n.net.dials%20000), remote: addr, alive: alive}
		there := &socket{net: n.net, node: l.node, id: l.node.ID, local: addr, remote: here.local, alive: (&network{world: n.world, node: l.node, net: n.net}).aliveFunc()}
		here.peer, there.peer = there, here
		n.net.dials++
		n.net.prune()
		n.net.sockets = append(n.net.sockets, here, there)
		l.accept(there)
		done(here, nil)
	})
}

func (n *network) aliveFunc() func() bool {
	if n.node == nil {
		return func() bool { return true }
	}
	node, incarnation := n.node, n.node.incarnation
	return func() bool { return node.alive && node.incarnation == incarnation }
}

func (n *Network) delay() time.Duration {
	return n.MinDelay + time.Duration(n.world.Rand.Int64N(int64(n.MaxDelay-n.MinDelay)+1))
}

// closeOf ends all connections of a node. Part of what it sent last may be lost. Sometimes its peers are
// not told, as after a power failure: they learn of it only when they send something once the node is back.
func (n *Network) closeOf(node *Node) {
	silent, lossy := n.world.Rand.IntN(4) == 0, n.world.Rand.IntN(2) == 0
	for _, s := range n.sockets {
		if s.node != node || s.closed {
			continue
		}
		s.closed = true
		if lossy {
			s.peer.lose()
		}
		if s.silent = silent && !s.peer.closed; !s.silent {
			s.peer.remoteClosed()
		}
	}
	for _, addr := range n.sortedAddrs() {
		if n.listeners[addr].node == node {
			delete(n.listeners, addr)
		}
	}
}

// Reset resets a random open connection, and reports whether there was one. Both ends first get part of
// what was under way to them.
func (n *Network) Reset() bool {
	var open []*socket
	for _, s := range n.sockets {
		if !s.closed && !s.broken && !s.told && !s.peer.closed && !s.peer.told {
			open = append(open, s)
		}
	}
	if len(open) == 0 {
		return false
	}
	s := open[n.world.Rand.IntN(len(open))]
	n.world.telling("RESET of the connection %s to %s", s.local, s.remote)
	for _, end := range []*socket{s, s.peer} {
		end.broken = true
		end.lose()
		end.remoteClosed()
	}
	return true
}

// lose drops what is on its way to this end, from a random frame on. The frames before that arrive at once,
// so that nothing of an old connection arrives after something of the next one.
func (s *socket) lose() {
	s.incoming = s.incoming[:s.net.world.Rand.IntN(len(s.incoming)+1)]
	for i := range s.incoming {
		s.incoming[i].ready = min(s.incoming[i].ready, s.net.world.Now)
	}
	s.scheduled = false
	s.pump()
}

// prune forgets connections that have ended.
func (n *Network) prune() {
	if len(n.sockets) < 2*n.kept+64 {
		return
	}
	n.sockets = slices.DeleteFunc(n.sockets, func(s *socket) bool {
		over := func(s *socket) bool { return s.closed && !s.silent && (s.told || s.handler == nil || !s.alive()) }
		return over(s) && over(s.peer)
	})
	n.kept = len(n.sockets)
}

type packet struct {
	payload []byte
	ready   time.Duration
	fin     bool
}

// socket is one end of a simulated connection.
type socket struct {
	net           *Network
	node          *Node
	id            int
	peer          *socket
	local, remote string
	alive         func() bool
	handler       env.Handler
	limits        env.SocketLimits
	inflight      int
	incoming      []packet // travelling towards this end, in order
	scheduled     bool
	closed        bool
	told          bool
	broken        bool // reset: what it sends is lost, but what is on its way to it arrives first
	// silent means that it ended without telling its peer, which learns of it by sending something once the
	// machine is back.
	silent bool
}

func (s *socket) LocalAddr() string  { return s.local }
func (s *socket) RemoteAddr() string { return s.remote }
func (s *socket) Scarce() bool       { return false }
func (s *socket) Received() uint64   { return 0 } // frames come whole

func (s *socket) Start(l env.SocketLimits, h env.Handler) {
	s.limits, s.handler = l, h
	s.pump()
}

func (s *socket) Send(parts [][]byte, done func()) {
	if s.peer.silent && s.peer.node.alive && s.alive() {
		s.peer.silent = false
		s.remoteClosed()
	}
	if !s.closed && !s.broken && s.alive() && !s.peer.closed {
		frame := slices.Concat(parts...)
		if s.net.OnFrame != nil {
			s.net.OnFrame(s.id, s.peer.id, frame)
		}
		if s.net.Replace != nil {
			frame = s.net.Replace(frame)
		}
		s.peer.arrive(packet{payload: frame, ready: s.net.world.Now + s.net.delay() + s.net.slow[[2]int{s.id, s.peer.id}]})
	}
	if done != nil {
		done()
	}
}

func (s *socket) arrive(p packet) {
	if n := len(s.incoming); n > 0 {
		p.ready = max(p.ready, s.incoming[n-1].ready)
	}
	s.incoming = append(s.incoming, p)
	s.pump()
}

// pump schedules the delivery of the next frame, if there is one and the receiver may get it.
func (s *socket) pump() {
	if s.scheduled || s.handler == nil || len(s.incoming) == 0 || s.told || s.net.cut[[2]int{s.peer.id, s.id}] {
		return
	}
	if s.limits.MaxInflight > 0 && s.inflight >= s.limits.MaxInflight && !s.incoming[0].fin {
		return
	}
	s.scheduled = true
	s.net.world.After(s.incoming[0].ready-s.net.world.Now, s.deliver)
}

func (s *socket) deliver() {
	s.scheduled = false
	if s.told || !s.alive() || len(s.incoming) == 0 || s.net.cut[[2]int{s.peer.id, s.id}] {
		return
	}
	p := shift(&s.incoming)
	w := s.net.world
	w.mix(uint64(w.Now))
	w.mixBytes(p.payload)
	switch {
	case p.fin, s.closed:
		s.finish(errors.New("connection closed by the other side"))
	case s.limits.MaxFrame > 0 && len(p.payload) > s.limits.MaxFrame:
		s.Close()
		s.finish(fmt.Errorf("%w: %d bytes, not at most %d", env.ErrFrameTooLarge, len(p.payload), s.limits.MaxFrame))
	default:
		s.inflight++
		s.handler.Frame(env.Frame{Payload: p.payload, Free: func() { clear(p.payload) }}) // exposes a later use
	}
	s.pump()
}

func (s *socket) finish(err error) {
	s.closed = true
	if !s.told {
		s.told = true
		s.handler.Closed(err)
	}
}

func (s *socket) Release() {
	s.inflight--
	s.pump()
}

func (s *socket) remoteClosed() {
	s.arrive(packet{fin: true, ready: s.net.world.Now + s.net.delay()})
}

func (s *socket) Close() {
	if s.closed {
		return
	}
	s.closed = true
	s.peer.remoteClosed()
	if s.handler != nil {
		s.incoming = []packet{{fin: true, ready: s.net.world.Now}}
		s.pump()
	}
}

// sortedAddrs returns the addresses of all listeners, in order.
func (n *Network) sortedAddrs() []string {
	addrs := make([]string, 0, len(n.listeners))
	for a := range n.listeners {
		addrs = append(addrs, a)
	}
	sort.Strings(addrs)
	return addrs
}
