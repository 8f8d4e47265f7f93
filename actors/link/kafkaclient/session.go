package kafkaclient

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/env"
	"chronik/protocol"
)

const (
	dialTimeout      = 5 * time.Second
	handshakeTimeout = 10 * time.Second // for each step
	maxThrottle      = 5 * time.Minute
	decodeFactor     = 4 // a decoded response may use decodeFactor*MaxResponse bytes, excluding its frame
)

// session is one socket. Until it is ready, only requests of the handshake are in flight; then only those of callers.
type session struct {
	id     uint64
	client *Client
	conn   *conn
	addr   string
	socket env.Socket

	versions versions
	verified bool // it has passed the check of the cluster id
	ready    bool
	closed   bool
	reauthAt time.Duration // 0: never

	correlation int32
	inflight    []*call

	deadline   time.Duration // of inflight[0]
	mutedUntil time.Duration // a broker that throttles reads no request until then
	received   uint64        // socket.Received() when deadline was set
	heardAt    time.Duration // when the present silence began
	heard      uint64        // socket.Received() at heardAt
	timerAt    time.Duration
	stopTimer  func()
}

func (s *session) dial() {
	clock := s.client.env.Clock
	s.client.env.Network.Dial(s.addr, dialTimeout, func(socket env.Socket, err error) {
		cancelClose := func() {}
		if err == nil {
			cancelClose = clock.After(time.Minute, socket.Close) // a host that has stopped never gets the event
		}
		s.client.post(&Event{func() {
			cancelClose()
			s.dialed(socket, err)
		}})
	})
}

func (s *session) dialed(socket env.Socket, err error) {
	s.socket = socket
	switch {
	case s.closed:
		s.close()
		return
	case err != nil && s.conn.to == Any:
		s.fail(ErrUnreachable, "%w; check the address, and that every node can reach it", err)
		return
	case err != nil:
		s.fail(ErrUnreachable, "%w; check that source broker %d is up, and that every node can reach its advertised address",
			err, s.conn.to.broker)
		return
	}
	if settings := s.client.options.Source.TLS; settings != nil {
		host, _, _ := net.SplitHostPort(s.addr)
		config, err := tlsConfig(settings, host)
		secure, ok := socket.(env.SecureSocket)
		if err != nil || !ok {
			s.fail(ErrTLS, "%w", cmp.Or(err, errors.ErrUnsupported))
			return
		}
		secure.UseTLS(env.TLS{Config: config, Client: true, Timeout: handshakeTimeout})
	}
	memory := s.client.options.Memory
	if s.conn.pinged != nil { // waiting for memory would look like the broker's silence
		memory = nil
	}
	socket.Start(env.SocketLimits{MaxFrame: s.client.options.MaxResponse, MaxInflight: 2,
		Memory: memory, Overlaps: func([]byte) bool { return true }}, s)
	handshake(s)
}

// Frame implements env.Handler.
func (s *session) Frame(f env.Frame) { s.client.post(&Event{func() { s.read(f) }}) }

// Closed implements env.Handler.
func (s *session) Closed(err error) { s.client.Post(func() { s.lost(err) }) }

func (s *session) write(r *call, version int16) {
	s.correlation++
	r.Body.SetVersion(version)
	r.correlation, r.response = s.correlation, r.Body.ResponseKind()
	s.inflight = append(s.inflight, r)
	frame := s.client.formatter.AppendRequest(nil, r.Body, r.correlation)
	s.socket.Send([][]byte{frame[4:]}, nil)
	if len(s.inflight) == 1 {
		s.resetDeadline()
	}
}

func (s *session) read(f env.Frame) {
	f.Credit.Return() // the actor decodes one response at a time
	if s.closed || len(s.inflight) == 0 {
		s.fail(ErrProtocol, "no request was made")
		return
	}
	r := s.inflight[0]
	budget := min(protocol.Budget(len(f.Payload)), decodeFactor*int64(s.client.options.MaxResponse))
	if err := s.client.decoder.Decode(f.Payload, r.correlation, r.response, budget); err != nil {
		s.fail(ErrProtocol, "%w; the source must be Chronik, or Kafka 2.8 or later", err)
		return
	}
	s.inflight[0], s.inflight = nil, s.inflight[1:]
	s.socket.Release()
	if t, ok := r.response.(kmsg.ThrottleResponse); ok {
		ms, _ := t.Throttle()
		s.mutedUntil = s.client.env.Clock.Monotonic() + min(time.Duration(ms)*time.Millisecond, maxThrottle)
	}
	if len(s.inflight) > 0 {
		s.resetDeadline()
	}
	if s.ready {
		s.conn.backoff.Reset()
	}
	if m, ok := r.response.(*kmsg.MetadataResponse); ok && s.verified {
		s.client.learnBrokers(m)
	}
	if f.Free == nil {
		f.Free = func() {}
	}
	r.done(Response{Body: r.response, Size: len(f.Payload), Session: s.id, Free: f.Free}, nil)
	s.conn.advance()
}

func (s *session) timeout() time.Duration { return cmp.Or(s.inflight[0].Timeout, defaultTimeout) }

// resetDeadline restarts the timeout of the oldest in-flight request. It reuses a timer that fires early enough, so most
// requests need no new one.
func (s *session) resetDeadline() {
	s.heardAt = max(s.client.env.Clock.Monotonic(), s.mutedUntil)
	s.deadline = s.heardAt + s.timeout()
	s.received = s.socket.Received()
	s.heard = s.received
	if s.stopTimer == nil || s.deadline < s.timerAt {
		s.setTimer()
	}
}

func (s *session) setTimer() {
	if s.stopTimer != nil {
		s.stopTimer()
	}
	now := s.client.env.Clock.Monotonic()
	s.timerAt = min(s.deadline, now+suspectAfter)
	s.stopTimer = s.client.After(s.timerAt-now, func() {
		s.stopTimer = nil
		switch {
		case len(s.inflight) == 0:
		case s.client.env.Clock.Monotonic() < s.deadline:
			s.setTimer()
			s.watch()
		case s.ready && s.socket.Received() > s.received: // a large response on a slow network
			s.resetDeadline()
		default:
			s.fail(ErrTimeout, "no response to %s within %v", protocol.Name(s.inflight[0].Body.Key()), s.timeout())
		}
	})
}

// lost fails the session after its socket has closed. The error guesses the cause, since brokers just close the connection on
// most mismatches of the security settings.
func (s *session) lost(err error) {
	source := &s.client.options.Source
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, env.ErrUnexpectedTLS):
		s.fail(ErrTLS, "the port requires TLS; set security.protocol to SSL or SASL_SSL")
	case op != nil && op.Op == "remote error":
		s.fail(ErrTLS, "%w; check that the link has a client certificate that the source trusts", err)
	case errors.As(err, new(*env.HandshakeError)):
		s.fail(ErrTLS, "%w; check security.protocol, the trust store and the host name", err)
	case errors.Is(err, env.ErrFrameTooLarge) && s.versions == nil:
		s.fail(ErrProtocol, "the port does not speak Kafka's protocol; check the address and security.protocol")
	case errors.Is(err, env.ErrFrameTooLarge):
		s.fail(ErrProtocol, "%w; see the limits of cluster links in the manual", err)
	case s.versions == nil && source.TLS == nil:
		s.fail(ErrUnreachable, "closed before the first response (%w); check that this is a Kafka port, and whether it requires TLS", err)
	case s.versions == nil:
		s.fail(ErrUnreachable, "closed before the first response (%w); check whether the port requires a client certificate", err)
	case !s.verified && source.SASL == nil:
		s.fail(ErrUnreachable, "closed after the first response (%w); check whether the port requires a SASL login", err)
	default:
		s.fail(ErrUnreachable, "%w", err)
	}
}

func (s *session) fail(kind error, format string, args ...any) {
	if !s.closed {
		s.conn.sessionFailed(fmt.Errorf("%s: %w: %w", s.addr, kind, fmt.Errorf(format, args...)))
	}
}

func (s *session) close() {
	s.closed = true
	if s.stopTimer != nil {
		s.stopTimer()
	}
	if secure, ok := s.socket.(env.SecureSocket); ok {
		secure.Abort() // requests that were reported as failed should not be sent any more
	} else if s.socket != nil {
		s.socket.Close()
	}
}
