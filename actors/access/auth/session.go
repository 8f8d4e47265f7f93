package auth

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/protocol/principal"
	"chronik/protocol/sasl"
)

// maxLoginFrames is how many frames a client may send for one login. Kerberos needs six.
const maxLoginFrames = 16

var (
	errTimeout    = fmt.Errorf("no login within %v", loginTimeout)
	errExpired    = errors.New("the session has expired and the client did not authenticate again")
	errDeleted    = errors.New("the user or token was deleted")
	errLoggedOut  = errors.New("an administrator has ended the session")
	errReplaced   = errors.New("the password was changed during the login")
	errOtherUser  = errors.New("re-authentication cannot change the user")
	errOverloaded = errors.New("too many logins are waiting")
	errOutOfOrder = errors.New("SASL request out of order")
)

type state int

const (
	awaitingHandshake state = iota
	exchanging
	rejected // the client must acknowledge the error challenge before it gets the error
	authenticated
	failed // the connection is being closed
)

// exchange handles the next message of a login.
type exchange func(message []byte) Outcome

// Outcome is the result of one message of a login.
type Outcome struct {
	// Challenge is the message for the client. With Err, the client must acknowledge it.
	Challenge []byte
	Done      bool
	Err       error
	// User is the authenticated user if Done is set, and otherwise the claimed one, if known.
	User   string
	Expiry time.Time // of the client's credential; zero: never
	Claim  acl.Claim

	credential *credentialRef // nil unless the user is stored in the metadata
}

// credentialRef identifies the stored credential that a client logged in with.
type credentialRef struct {
	user string
	hash sasl.Hash
	id   uint64
	key  []byte // the stored key, at the login

	token  string // the id of a delegation token, instead of the fields above
	expiry int64  // of the token, at the login
}

func (r *credentialRef) deleted(im *cluster.Image) bool {
	if r.token != "" {
		return r.tokenRevoked(im)
	}
	c := im.Users.Find(r.user, r.hash)
	return c == nil || c.ID != r.id
}

// replaced reports whether the password has changed since the login began.
func (r *credentialRef) replaced(im *cluster.Image) bool {
	c := im.Users.Find(r.user, r.hash)
	return c != nil && !bytes.Equal(c.StoredKey, r.key)
}

// Session is the authentication of one connection. It belongs to the connection's actor, except for its atomic
// fields, which the broker actor uses, too.
type Session struct {
	Listener *Listener

	service    *Service
	socket     env.SecureSocket // nil on a plaintext listener
	state      state
	frames     int // of the present login
	headerless bool
	proxied    bool // the client is one of the REST proxy
	mechanism  *mechanism
	exchange   exchange
	user       string         // "" until the first login has succeeded
	expires    time.Duration  // monotonic; 0: never
	plaintext  *plaintextConn // nil unless the client may do without TLS
	checked    *cluster.Users

	pending     atomic.Bool // it counts against the limit of connections that have not authenticated
	ended       atomic.Bool
	loggedOut   atomic.Bool
	owner       atomic.Pointer[string] // the user, by any kind of login
	unencrypted atomic.Bool            // it is served as a client of a plaintext listener
	credential  atomic.Pointer[credentialRef]
}

// Prepare sets the socket up, before its Start. established is called from the socket's goroutine after a TLS handshake;
// it must deliver the connection state to Established before the first frame. If timeout is not 0, the caller must call
// CheckTimeout after it.
func (x *Session) Prepare(established func(tls.ConnectionState)) (timeout time.Duration) {
	l := x.Listener
	if l.Protocol.TLS() {
		x.socket.UseTLS(env.TLS{Config: l.certificates.Config(), Timeout: loginTimeout, Established: established,
			Optional: x.plaintext != nil, Plaintext: x.withoutTLS})
	}
	if !l.Protocol.SASL() {
		return 0
	}
	x.socket.Restrict(l.maxFrame)
	return loginTimeout
}

// Established returns the user that a TLS handshake has authenticated, or "".
func (x *Session) Established(state *tls.ConnectionState) (user string) {
	x.leavePlaintext()
	if x.Listener.Protocol != config.SSL {
		return ""
	}
	x.leavePending()
	if len(state.VerifiedChains) == 0 {
		return ""
	}
	name, err := principal.DistinguishedName(state.VerifiedChains[0][0].RawSubject)
	if err == nil {
		user, err = x.Listener.rules.User(name)
	}
	x.service.report(x.Listener, Login{x.socket.RemoteAddr(), "TLS", cmp.Or(user, name), err})
	if err != nil {
		x.state = failed
		x.abort()
	}
	x.owner.Store(new(user))
	return user
}

// Pending reports whether the client has yet to authenticate.
func (x *Session) Pending() bool { return x.pending.Load() }

// Encrypted reports whether the connection uses TLS. x may be nil.
func (x *Session) Encrypted() bool {
	return x != nil && x.socket != nil && x.Listener.Protocol.TLS() && !x.unencrypted.Load()
}

// Protocol returns the security protocol that the connection uses. While a cluster is being secured, one listener serves two.
// It is "" for a client of the REST proxy, and if x is nil.
func (x *Session) Protocol() config.SecurityProtocol {
	switch {
	case x == nil, x.proxied:
		return ""
	case x.unencrypted.Load():
		return config.Plaintext
	}
	return x.Listener.Protocol
}

// HasUsers reports whether the node tells its clients apart.
func (x *Session) HasUsers() bool { return x.service != nil && x.service.Authenticates() }

// CheckTimeout closes the connection if its client has not logged in.
func (x *Session) CheckTimeout() {
	if x.pending.Load() {
		x.fail("", errTimeout)
		x.abort()
	}
}

// End records that the connection has ended. cause may be nil.
func (x *Session) End(cause error) {
	if handshake, ok := errors.AsType[*env.HandshakeError](cause); ok && !x.ended.Load() {
		x.fail("", handshake.Err)
	}
	x.leavePlaintext()
	x.pending.Store(false)
	x.ended.Store(true)
}

// abort ends the session and closes its socket at once. It is safe from any goroutine.
func (x *Session) abort() {
	x.pending.Store(false)
	x.ended.Store(true)
	x.socket.Abort()
}

// fail reports a failure, unless one was reported already. No further frame is accepted.
func (x *Session) fail(user string, err error) {
	if x.state != failed && x.state != rejected {
		login := Login{Remote: x.socket.RemoteAddr(), User: cmp.Or(user, x.user), Err: err}
		if x.mechanism != nil {
			login.Mechanism = x.mechanism.name
		}
		x.service.report(x.Listener, login)
	}
	x.state, x.exchange = failed, nil
}

// Bare reports whether the messages of the present login have no Kafka header, as after SaslHandshake version 0.
func (x *Session) Bare() bool { return x.headerless && x.state != authenticated }

// Accept reports whether a request may be decoded and handled. If not, the connection is closed.
func (x *Session) Accept(key int16) bool {
	if x.unencrypted.Load() {
		x.state = authenticated // also rules out a login
		return x.service.servesPlaintext()
	}
	if x.socket == nil {
		return true
	}
	if err := x.refusal(kmsg.Key(key)); err != nil {
		x.fail("", err)
	}
	if x.state == failed {
		x.abort()
	}
	return x.state != failed
}

// refusal returns why a request is not allowed in the session's state, or nil. It counts the frames of a login.
func (x *Session) refusal(key kmsg.Key) error {
	isSASL := key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate
	if x.state != authenticated {
		switch x.frames++; {
		case x.frames > maxLoginFrames:
			return errors.New("too many requests before authentication")
		case !isSASL && (key != kmsg.ApiVersions || x.state != awaitingHandshake):
			return fmt.Errorf("%s request before authentication; the client needs security.protocol=%s and credentials",
				protocol.Name(int16(key)), x.Listener.Protocol)
		}
		return nil
	}
	if x.expires != 0 && key != kmsg.SASLHandshake && x.service.env.Clock.Monotonic() > x.expires {
		return errExpired
	}
	if x.loggedOut.Load() {
		return errLoggedOut
	}
	if x.revoked() {
		return errDeleted
	}
	return nil
}

// revoked reports whether the session's credential was deleted.
func (x *Session) revoked() bool {
	c := x.credential.Load()
	if c == nil {
		return false
	}
	im := x.service.node.View.Image()
	if (im.Users != x.checked || c.token != "") && c.deleted(im) {
		return true
	}
	x.checked = im.Users
	return false
}

// CloseIfFailed closes the connection, after what was sent so far, if its login has failed.
func (x *Session) CloseIfFailed() {
	if x.state == failed {
		x.socket.Close()
	}
}

// Handshake handles SaslHandshake. Call CloseIfFailed after the response.
func (x *Session) Handshake(name string, version int16) kerror.Code {
	again := x.state == authenticated
	if again && (x.expires == 0 || version == 0) {
		return kerror.IllegalSaslState
	}
	m := x.Listener.mechanism(name)
	switch {
	case !again && x.state != awaitingHandshake:
		x.fail("", errOutOfOrder)
		return kerror.IllegalSaslState
	case m == nil || (again && m != x.mechanism):
		err := fmt.Errorf("mechanism %.64q is not enabled; the listener has %v", name, x.Listener.Mechanisms())
		if m != nil {
			err = errors.New("re-authentication cannot change the mechanism")
		}
		x.fail("", err)
		return kerror.UnsupportedSaslMechanism
	}
	x.exchange = m.begin(x.socket.RemoteAddr())
	x.state = exchanging
	x.mechanism = m
	x.headerless = version == 0
	return kerror.None
}

// Response is what a client gets for a message of its login.
type Response struct {
	Code    kerror.Code
	Text    string
	Message []byte
	// User and Claim are set when the login has succeeded, and Lifetime if the session ends at some time.
	User     string
	Claim    acl.Claim
	Lifetime time.Duration
	// Delay is how long to wait before responding.
	Delay time.Duration
	// Drop means that there is no response, so that the client sees an error that it retries.
	Drop bool
}

// Authenticate handles a message of a login. It returns the response or, for a slow mechanism, a job for a worker,
// whose reply must be passed to Finish. Call CloseIfFailed after the response.
func (x *Session) Authenticate(message []byte) (r Response, worker *actor.PID, job *Job) {
	switch step := x.exchange; {
	case x.state == authenticated:
		r = Response{Code: kerror.IllegalSaslState,
			Text: "SaslAuthenticate request received after successful authentication"}
	case x.state == rejected:
		r = x.refuse("", nil)
	case x.state != exchanging:
		x.fail("", errOutOfOrder)
		r = Response{Code: kerror.IllegalSaslState, Text: "SaslAuthenticate request received before SaslHandshake"}
	case len(message) > x.Listener.maxFrame: // at re-authentication, the socket is no longer restricted
		r = x.refuse("", errors.New("the message is larger than sasl.server.max.receive.size"))
	case x.mechanism.slow:
		return r, x.service.workers[x.mechanism.name], &Job{remote: x.socket.RemoteAddr(), ended: &x.ended,
			run: func() Outcome { return step(message) }}
	default:
		r = x.conclude(step(message))
	}
	return r, nil, nil
}

// Finish returns the response for a worker's reply, which is nil if none came.
func (x *Session) Finish(reply *JobReply) Response {
	if reply == nil || x.state != exchanging {
		return x.conclude(Outcome{Err: errOverloaded})
	}
	return x.conclude(reply.Outcome)
}

// conclude applies the outcome of a login step to the session, and returns the response for the client.
func (x *Session) conclude(o Outcome) Response {
	switch {
	case Temporary(o.Err):
		x.fail(o.User, o.Err)
		return Response{Drop: true, Delay: x.Listener.failureDelay}
	case o.Err != nil && o.Challenge != nil:
		x.fail(o.User, o.Err)
		x.state = rejected
		return Response{Message: o.Challenge, Delay: x.Listener.failureDelay}
	case o.Err != nil:
		return x.refuse(o.User, o.Err)
	case !o.Done:
		return Response{Message: o.Challenge}
	case x.user != "" && o.User != x.user:
		return x.refuse(o.User, errOtherUser)
	}
	// Stored before it is checked: the broker actor may be looking for deleted users just now.
	x.credential.Store(o.credential)
	x.owner.Store(&o.User)
	if o.credential != nil && o.credential.deleted(x.service.node.View.Image()) {
		return x.refuse(o.User, errDeleted)
	}
	if o.credential != nil && o.credential.replaced(x.service.node.View.Image()) {
		return x.refuse(o.User, errReplaced)
	}
	clock, lifetime := x.service.env.Clock, x.mechanism.maxLifetime
	if left := o.Expiry.Sub(clock.Now()); !o.Expiry.IsZero() && (lifetime == 0 || left < lifetime) {
		lifetime = min(max(left, time.Millisecond), 100*365*24*time.Hour)
	}
	x.expires = 0
	if lifetime > 0 {
		x.expires = clock.Monotonic() + lifetime
	}
	x.state = authenticated
	x.user = o.User
	x.exchange = nil
	x.frames = 0
	x.leavePending()
	x.socket.Unrestrict()
	x.service.report(x.Listener, Login{Remote: x.socket.RemoteAddr(), Mechanism: x.mechanism.name, User: o.User})
	x.service.recordClaim(o)
	return Response{Message: o.Challenge, User: o.User, Claim: o.Claim, Lifetime: lifetime}
}

// refuse fails the login with Kafka's error, which does not tell the cause.
func (x *Session) refuse(user string, err error) Response {
	r := Response{Code: kerror.SaslAuthenticationFailed, Delay: x.Listener.failureDelay}
	switch name := x.mechanism.name; {
	case x.state == rejected:
		r.Text, r.Delay = sasl.BearerRejection, 0
	case name == sasl.Plain:
		r.Text = "Authentication failed: Invalid username or password"
	default:
		r.Text = "Authentication failed during authentication due to invalid credentials with SASL mechanism " + name
	}
	x.fail(user, err)
	return r
}
