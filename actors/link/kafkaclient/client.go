package kafkaclient

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol"
	"chronik/protocol/extension"
)

const (
	defaultTimeout     = 15 * time.Second
	defaultMaxResponse = 100 << 20
)

// Options configure a Client.
type Options struct {
	Source cluster.LinkSource
	// ClusterID is what every broker must report; "" stands for the first id seen.
	ClusterID string
	ClientID  string
	// Undelayed makes fetches and offsets ignore delivery delays. Only Chronik understands it.
	Undelayed bool
	// MaxResponse is in bytes; 0 means 100 MiB.
	MaxResponse int
	// Memory, if set, limits the memory of responses that the host actor has not read yet. Clients may share it.
	Memory env.FrameMemory
}

// Request is a Kafka request and its route.
type Request struct {
	To Target
	// Lane selects one of several connections to the target.
	Lane int
	// Body belongs to the client until the callback. It must be a request that has a response.
	Body kmsg.Request
	// The highest version that both sides know is used, within these bounds; 0 means none.
	MinVersion, MaxVersion int16
	// Timeout bounds the broker's silence while the request is first in line; 0 means 15 s.
	Timeout time.Duration
}

// Response is a decoded response, whose byte fields are valid until Free.
type Response struct {
	Body kmsg.Response
	Size int
	// Session identifies the socket that it came on. It is never 0, and grows with each reconnect.
	Session uint64
	// Free may be called once, on any goroutine. It is never nil.
	Free func()
}

// Event is a message to the host actor, which must call Run.
type Event struct{ run func() }

// Run continues the work of the client that the event belongs to.
func (e *Event) Run() { e.run() }

// Client talks to one cluster. Only its host actor may use it.
type Client struct {
	env       *env.Env
	options   Options
	invalid   error // of options
	post      func(*Event)
	rand      *rand.Rand
	formatter *kmsg.RequestFormatter
	decoder   protocol.ResponseDecoder
	tokens    tokenSource

	conns        []*conn
	brokers      map[int32]string // addresses
	coordinators map[string]int32
	versions     versions // of the latest connection
	sessions     uint64
	staleChecks  int             // calls of LeaveStaleBrokers, for its round robin
	mostBrokers  int             // the highest broker count that LeaveStaleBrokers has seen
	examining    map[string]bool // addresses with an examination in progress
	examinations int             // started so far; each has its own lane
	abandoned    map[string]bool // addresses that were found down, until a session there is ready
	refreshing   bool
	closed       bool
}

// New returns a client for the actor of ctx. It connects on demand.
func New(ctx actor.Context, e *env.Env, o Options) *Client {
	root, host := ctx.ActorSystem().Root, ctx.Self()
	return newClient(func(event *Event) { root.Send(host, event) }, e, o)
}

func newClient(post func(*Event), e *env.Env, o Options) *Client {
	o.MaxResponse = cmp.Or(o.MaxResponse, defaultMaxResponse)
	return &Client{env: e, options: o, invalid: Validate(o.Source), post: post, rand: e.NewRand(),
		formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(cmp.Or(o.ClientID, "chronik-link"))),
		brokers:   map[int32]string{}, coordinators: map[string]int32{},
		examining: map[string]bool{}, abandoned: map[string]bool{}}
}

// Close closes all connections. No callback runs afterwards.
func (c *Client) Close() {
	c.closed = true
	for _, conn := range c.conns {
		conn.close()
	}
	c.conns = nil
	c.tokens.close()
}

// Disconnect closes one connection to a Broker or to Any, and drops the callbacks of its requests.
func (c *Client) Disconnect(to Target, lane int) {
	if i := c.find(to, lane); i >= 0 {
		c.conns[i].close()
		c.conns = slices.Delete(c.conns, i, i+1)
	}
}

func (c *Client) find(to Target, lane int) int {
	return slices.IndexFunc(c.conns, func(conn *conn) bool { return conn.to == to && conn.lane == lane })
}

// ClusterID returns the cluster's id, or "" if it is not known yet.
func (c *Client) ClusterID() string { return c.options.ClusterID }

// MaxVersion returns the highest usable version of an API on the latest connection, or -1.
func (c *Client) MaxVersion(key kmsg.Key) int16 {
	return c.versions.choose(&Request{Body: key.Request()})
}

// Post runs f in the host, unless the client is closed by then. It may be called on any goroutine.
func (c *Client) Post(f func()) {
	c.post(&Event{func() {
		if !c.closed {
			f()
		}
	}})
}

// After runs f in the host after d, unless it is canceled or the client is closed by then.
func (c *Client) After(d time.Duration, f func()) (cancel func()) {
	canceled := false
	stop := c.env.Clock.After(d, func() {
		c.Post(func() {
			if !canceled {
				f()
			}
		})
	})
	return func() {
		canceled = true
		stop()
	}
}

// Send makes a request. The error codes in its response are left to the caller.
func (c *Client) Send(r Request, done func(Response, error)) {
	if c.options.Undelayed {
		ignoreDelay(r.Body)
	}
	call := &call{Request: r, done: done}
	switch {
	case c.closed:
	case c.invalid != nil:
		c.Post(func() { call.fail(c.invalid) })
	case r.To.kind == toCoordinator:
		c.sendToCoordinator(call)
	default:
		i := c.find(r.To, r.Lane)
		if i < 0 {
			i = len(c.conns)
			c.conns = append(c.conns, &conn{client: c, to: r.To, lane: r.Lane})
		}
		c.conns[i].enqueue(call)
	}
}

func ignoreDelay(body kmsg.Request) {
	switch req := body.(type) {
	case *kmsg.FetchRequest:
		req.ReplicaID, req.ReplicaState.ID = extension.Undelayed, extension.Undelayed
	case *kmsg.ListOffsetsRequest:
		req.ReplicaID = extension.Undelayed
	}
}

// Do makes a request on lane 0. The response stays valid.
func Do[R kmsg.Response](c *Client, to Target, req kmsg.Request, done func(R, error)) {
	Exchange(c, Request{To: to, Body: req}, done)
}

// Exchange is Do with all the options of a Request.
func Exchange[R kmsg.Response](c *Client, r Request, done func(R, error)) {
	c.Send(r, func(resp Response, err error) {
		var body R
		if err == nil {
			body = resp.Body.(R) // the frame is left to the garbage collector
		}
		done(body, err)
	})
}

// Call makes one of Chronik's admin calls. A refusal is an *extension.Error.
func Call[Req, Resp any](c *Client, to Target, call *extension.Call[Req, Resp], req Req, done func(Resp, error)) {
	var none Resp
	body, err := call.Request(req)
	if err != nil {
		c.Post(func() { done(none, err) })
		return
	}
	Do(c, to, body, func(resp kmsg.Response, err error) {
		if err != nil {
			done(none, err)
			return
		}
		done(call.Response(resp))
	})
}

// call is a request that has not been answered.
type call struct {
	Request
	done        func(Response, error)
	correlation int32
	response    kmsg.Response // empty, in the version that was written
}

func (c *call) fail(err error) { c.done(Response{Free: func() {}}, err) }

// versions are those that a broker supports, by API key.
type versions map[int16]kmsg.ApiVersionsResponseApiKey

// choose returns -1 if no version fits.
func (v versions) choose(r *Request) int16 {
	theirs, ok := v[r.Body.Key()]
	oldest, newest, _ := protocol.Versions(r.Body.Key())
	version := min(theirs.MaxVersion, newest, r.Body.MaxVersion(), cmp.Or(r.MaxVersion, newest))
	if !ok || version < max(theirs.MinVersion, oldest, r.MinVersion) {
		return -1
	}
	return version
}
