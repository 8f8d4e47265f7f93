package admin

import (
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"chronik/actors/env"
)

const (
	// suspectAfter is how long a dial, read or write may block before its node is pinged.
	suspectAfter = time.Second
	pingTimeout  = 2 * time.Second
	// pingLifetime is how long a ping stays open. A late response still shows that the node is up, and a node logs an
	// unfinished TLS handshake as a failed login.
	pingLifetime = 10 * time.Second
	maxAsked     = 3 // other nodes, about a silent one
)

// silenceError is the timeout of a dial to a node that is down. Its value is the address.
type silenceError string

func (e silenceError) Error() string {
	return string(e) + " does not respond, and the cluster lists it as down"
}
func (silenceError) Timeout() bool   { return true }
func (silenceError) Temporary() bool { return true }

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// silenceWatch ends the connections to a node that has stopped without closing them, so that requests are retried elsewhere
// long before their timeouts. A node counts as down only if it ignores a ping on a new connection, and another node no
// longer lists it. A slow request, a throttled client or an overloaded node therefore keeps its connection. The exception
// is a bootstrap address that no node advertises; see omits.
type silenceWatch struct {
	dial   dialFunc
	client *kgo.Client  // the client that Open returned; its clones share the watch
	seeds  []string     // as first configured
	losses atomic.Int64 // counts the nodes that were found to be down, and the dials that failed for that reason

	mu         sync.Mutex
	addresses  map[string]*watchedAddress
	advertised map[string]bool
}

type watchedAddress struct {
	address string
	blocked atomic.Int32 // dials, reads and writes that have lasted for suspectAfter

	// The watch's mutex guards the rest.
	examining bool
	up        context.Context // ends when the node is found to be down, and is replaced when it responds again
	markDown  context.CancelFunc
}

// openWatched returns a client whose connections, and those of its clones, are watched.
func openWatched(opts []kgo.Opt) (*kgo.Client, *silenceWatch, error) {
	// Only a client can tell which dialer the options select. This one never connects, since its context has ended.
	ended, end := context.WithCancel(context.Background())
	end()
	plain, err := kgo.NewClient(append(slices.Clip(opts), kgo.WithContext(ended))...)
	if err != nil {
		return nil, nil, err
	}
	defer plain.Close()
	w := &silenceWatch{dial: plain.OptValue(kgo.Dialer).(dialFunc), seeds: plain.OptValue(kgo.SeedBrokers).([]string),
		addresses: map[string]*watchedAddress{}, advertised: map[string]bool{}}
	w.mu.Lock() // a consumer may dial before NewClient returns
	defer w.mu.Unlock()
	w.client, err = kgo.NewClient(append(slices.Clip(opts), kgo.DialTLSConfig(nil), kgo.Dialer(w.connect))...)
	return w.client, w, err
}

// learn notes the advertised addresses in a response. w may be nil.
func (w *silenceWatch) learn(m *kmsg.MetadataResponse) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, address := range addressesIn(m) {
		w.advertised[address] = true
	}
}

// repeatAfterLoss runs a read, and runs it once more if it failed while the watch ended or refused connections. It is for
// requests that franz-go does not retry elsewhere: those to a given node, and the lookup of a coordinator.
func (c *Client) repeatAfterLoss(ctx context.Context, read func() error) error {
	w := c.routes.watch
	if w == nil {
		return read()
	}
	before := w.losses.Load()
	err := read()
	if err == nil || w.losses.Load() == before {
		return err
	}
	if _, failed := identify(ctx, c.toCluster()); failed != nil { // the response makes the client forget the node
		return err
	}
	return read()
}

// retryRead combines retry and repeatAfterLoss, for a read from a coordinator.
func (c *Client) retryRead(ctx context.Context, read func() error) error {
	return retry(ctx, func() error { return c.repeatAfterLoss(ctx, read) })
}

func (w *silenceWatch) lookUp(address string) (a *watchedAddress, up context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a = w.addresses[address]
	if a == nil {
		a = &watchedAddress{address: address}
		a.up, a.markDown = context.WithCancel(context.Background())
		w.addresses[address] = a
	}
	if !slices.Contains(w.seeds, address) {
		w.advertised[address] = true
	}
	return a, a.up
}

// connect is the clients' dialer. For a node that is down it fails at once, with a timeout, which franz-go retries.
func (w *silenceWatch) connect(ctx context.Context, network, address string) (net.Conn, error) {
	a, up := w.lookUp(address)
	down := &net.OpError{Op: "dial", Net: network, Err: silenceError(address)}
	if up.Err() != nil {
		w.losses.Add(1)
		return nil, down
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(up, cancel)()
	defer w.block(a)()
	conn, err := w.dial(ctx, network, address)
	if err != nil && up.Err() != nil {
		return nil, down
	}
	if err != nil {
		return nil, err
	}
	unwatch := context.AfterFunc(up, func() { _ = conn.SetDeadline(time.Now()) })
	return &watchedConn{Conn: conn, watch: w, address: a, up: up, unwatch: unwatch}, nil
}

// block has the node examined unless done is called within suspectAfter.
func (w *silenceWatch) block(a *watchedAddress) (done func()) {
	timer := time.AfterFunc(suspectAfter, func() {
		a.blocked.Add(1)
		w.examine(a)
	})
	return func() {
		if !timer.Stop() {
			a.blocked.Add(-1)
		}
	}
}

// examine pings a node for as long as an operation waits for it, or it is down.
func (w *silenceWatch) examine(a *watchedAddress) {
	if !w.beginExamining(a) {
		return
	}
	ctx := w.client.Context()
	responses := make(chan struct{}, 1)
	for down := false; w.keepExamining(ctx, a, down); {
		next := time.Now().Add(pingTimeout)
		silent := w.ignoresPing(ctx, a.address, responses)
		switch {
		case silent && !down:
			down = w.reportedDown(ctx, a.address) && a.blocked.Load() > 0
			if down {
				w.losses.Add(1)
				a.markDown()
			}
		case !silent && down:
			down = false
			w.mu.Lock()
			a.up, a.markDown = context.WithCancel(context.Background())
			w.mu.Unlock()
		}
		pause(ctx, time.Until(next))
	}
}

func (w *silenceWatch) beginExamining(a *watchedAddress) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	idle := !a.examining
	a.examining = true
	return idle
}

func (w *silenceWatch) keepExamining(ctx context.Context, a *watchedAddress, down bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	a.examining = ctx.Err() == nil && (down || a.blocked.Load() > 0)
	return a.examining
}

// ignoresPing starts a ping, and reports whether pingTimeout passes without a response to it or to an earlier one.
func (w *silenceWatch) ignoresPing(ctx context.Context, address string, responses chan struct{}) bool {
	go func() {
		began := time.Now()
		err := w.ping(ctx, address)
		// A later error may be a timeout, ours or a proxy's.
		refused := time.Since(began) < pingTimeout && !env.NoRoute(err)
		if err == nil || refused {
			select {
			case responses <- struct{}{}:
			default:
			}
		}
	}()
	select {
	case <-responses:
		return false
	case <-time.After(pingTimeout):
		return true
	}
}

// ping sends ApiVersions, which needs no login, on a new connection, and waits for the response.
func (w *silenceWatch) ping(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, pingLifetime)
	defer cancel()
	conn, err := w.dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(w.client.OptValue(kgo.ClientID).(string)))
	_, err = conn.Write(formatter.AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 0))
	if err == nil {
		_, err = conn.Read(make([]byte, 4<<10)) // unread bytes would make Close reset the connection
	}
	return err
}

// reportedDown asks a few other nodes, and reports whether the first that answers lists the node at an address as down.
func (w *silenceWatch) reportedDown(ctx context.Context, address string) bool {
	others := w.others(address)
	if len(others) == 0 {
		return false
	}
	// Use a separate client, since canceling a request closes its connection.
	probe, err := kgo.NewClient(kgo.SeedBrokers(others...), kgo.Dialer(w.dial), kgo.DisableClientMetrics(),
		kgo.ClientID(w.client.OptValue(kgo.ClientID).(string)), kgo.SASL(w.client.OptValue(kgo.SASL).([]sasl.Mechanism)...))
	if err != nil {
		return false
	}
	defer probe.Close()
	ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	var first atomic.Pointer[kmsg.MetadataResponse]
	nodes := probe.SeedBrokers()
	parallel(len(nodes), len(nodes), func(i int) {
		if m, err := identify(ctx, nodes[i]); err == nil {
			first.CompareAndSwap(nil, m)
			cancel()
		}
	})
	return first.Load() != nil && w.omits(first.Load(), address)
}

func (w *silenceWatch) others(suspect string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := slices.AppendSeq(slices.Clone(w.seeds), maps.Keys(w.advertised))
	slices.Sort(all)
	all = slices.DeleteFunc(slices.Compact(all), func(address string) bool {
		known := w.addresses[address]
		return address == suspect || (known != nil && known.up.Err() != nil)
	})
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), maxAsked)]
}

// omits reports whether a response leaves out the node at an address. A bootstrap server may be another name of any node, so
// for such an address, it is enough that some node is missing.
func (w *silenceWatch) omits(m *kmsg.MetadataResponse, address string) bool {
	w.learn(m)
	listed := slices.Collect(maps.Values(addressesIn(m)))
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.advertised[address] {
		return !slices.Contains(listed, address)
	}
	return len(listed) < len(w.advertised)
}

// watchedConn times out as soon as its node is down.
type watchedConn struct {
	net.Conn
	watch   *silenceWatch
	address *watchedAddress
	up      context.Context
	unwatch func() bool
}

func (c *watchedConn) Read(b []byte) (int, error)  { return c.transfer(c.Conn.Read, b) }
func (c *watchedConn) Write(b []byte) (int, error) { return c.transfer(c.Conn.Write, b) }

func (c *watchedConn) transfer(op func([]byte) (int, error), b []byte) (int, error) {
	if c.up.Err() != nil { // the client may have replaced the deadline
		_ = c.SetDeadline(time.Now())
	}
	defer c.watch.block(c.address)()
	return op(b)
}

func (c *watchedConn) Close() error {
	c.unwatch()
	return c.Conn.Close()
}
