package kafkaclient

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/env"
)

const (
	// suspectAfter is how long a session may wait without receiving a byte before its broker is pinged.
	suspectAfter = time.Second
	pingTimeout  = 2 * time.Second
	maxAsked     = 3 // other brokers, about a silent one
)

// examination finds out whether the broker of a silent session has stopped without closing its connections. That is so only
// if it ignores a ping on a new connection, and another broker no longer lists it. A slow request, a throttled client or an
// overloaded broker therefore keeps its connection. The exception is a bootstrap address that no broker advertises: it is
// never listed, so an ignored ping moves its requests to another broker.
type examination struct {
	suspect *session
	heardAt time.Duration // of suspect, when the examination began
	lane    int           // of its connections
}

// watch starts an examination if the session is silent. It runs once per suspectAfter while a request is in flight.
func (s *session) watch() {
	c, now := s.client, s.client.env.Clock.Monotonic()
	if received := s.socket.Received(); received != s.heard {
		s.heard, s.heardAt = received, now
	}
	if now < s.heardAt+suspectAfter || s.conn.to.kind == toAddress || c.examining[s.addr] {
		return
	}
	c.examining[s.addr] = true
	c.examinations++
	e := &examination{suspect: s, heardAt: s.heardAt, lane: c.examinations}
	e.ping()
}

// stillSilent reports whether the suspect has waited for a response, and received nothing, since the examination began.
func (e *examination) stillSilent() bool {
	s := e.suspect
	return !s.closed && len(s.inflight) > 0 && s.heardAt == e.heardAt && s.socket.Received() == s.heard
}

// ping sends ApiVersions, which needs no login, on a new connection. Without a response or a refusal, it calls askOthers.
func (e *examination) ping() {
	c, addr := e.suspect.client, e.suspect.addr
	to, responded := address(addr), false
	ping := &conn{client: c, to: to, lane: e.lane, untried: []string{addr}, pinged: func(err error) {
		responded = !env.NoRoute(err)
		c.Disconnect(to, e.lane)
	}}
	c.conns = append(c.conns, ping)
	ping.dialNext()
	// The wait also follows a response, which limits the rate of pings. An unanswered ping stays open until its session
	// times out, since a broker logs an unfinished TLS handshake as a failed login.
	c.After(pingTimeout, func() {
		if responded || !e.stillSilent() {
			delete(c.examining, addr)
			return
		}
		e.askOthers()
	})
}

// askOthers asks a few other brokers for their metadata. The first response decides.
func (e *examination) askOthers() {
	c, addr := e.suspect.client, e.suspect.addr
	others := slices.DeleteFunc(c.addresses(), func(a string) bool { return a == addr })
	c.rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	others = others[:min(len(others), maxAsked)]
	left := len(others)
	if left == 0 {
		delete(c.examining, addr)
	}
	for _, other := range others {
		req := Request{To: address(other), Lane: e.lane, Body: metadataRequest([]string{})}
		Exchange(c, req, func(m *kmsg.MetadataResponse, err error) {
			left--
			answered := err == nil && len(m.Brokers) > 0
			if !answered && left > 0 {
				return
			}
			for _, w := range others {
				c.Disconnect(address(w), e.lane)
			}
			delete(c.examining, addr)
			if answered && e.stillSilent() && !lists(m, addr) {
				c.abandon(addr)
			}
		})
	}
}

func lists(m *kmsg.MetadataResponse, addr string) bool {
	return slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return addressOf(b) == addr })
}

// abandon fails all sessions at an address, and makes connections to Any try it last.
func (c *Client) abandon(addr string) {
	c.abandoned[addr] = true
	for _, conn := range slices.Clone(c.conns) {
		if s := conn.session; s != nil && s.addr == addr {
			s.fail(ErrTimeout, "the broker does not respond, and other brokers do not list its address")
		}
	}
}

// abandonedLast moves the abandoned addresses to the end.
func (c *Client) abandonedLast(addrs []string) []string {
	var good, bad []string
	for _, addr := range addrs {
		if c.abandoned[addr] {
			bad = append(bad, addr)
		} else {
			good = append(good, addr)
		}
	}
	return append(good, bad...)
}
