package kafkaclient

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol"
)

const roundTrip = 40 * time.Millisecond

// rig is a clock and a network of scripted brokers with the versions of Kafka 2.8.
type rig struct {
	env.Network
	t       *testing.T
	client  *Client
	now     time.Duration
	timers  []*timer
	ids     map[string]string  // cluster ids of the addresses that listen
	host    string             // of broker 1
	brokers map[string][]int32 // if set, those that each address lists; broker N is at "bN:1"
	frozen  string             // an address that accepts connections, and never responds
	dialErr map[string]error   // by address, for dials that fail at once
	dials   int
	sockets []*fakeSocket
	seen    []kmsg.Request
	// answer may change a response, and returns false to withhold it.
	answer func(kmsg.Response) bool
}

type timer struct {
	at   time.Duration
	fire func()
}

func newRig(t *testing.T, login *cluster.LinkSASL, servers ...string) *rig {
	r := &rig{t: t, ids: map[string]string{"seed:1": "A", "one:1": "A"}, host: "one", answer: func(kmsg.Response) bool { return true }}
	e := &env.Env{Clock: r, Network: r, NewRand: func() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }}
	r.client = newClient(func(e *Event) { r.After(0, e.Run) }, e,
		Options{ClusterID: "A", Source: cluster.LinkSource{Servers: append(servers, "seed:1"), SASL: login}})
	return r
}

func (r *rig) Now() time.Time           { return time.Unix(0, int64(r.now)) }
func (r *rig) Monotonic() time.Duration { return r.now }

func (r *rig) After(d time.Duration, f func()) func() {
	t := &timer{r.now + d, f}
	r.timers = append(r.timers, t)
	slices.SortStableFunc(r.timers, func(a, b *timer) int { return cmp.Compare(a.at, b.at) })
	return func() { t.fire = func() {} }
}

func (r *rig) run(d time.Duration) {
	until := r.now + d
	for len(r.timers) > 0 && r.timers[0].at <= until {
		t := r.timers[0]
		r.now, r.timers = t.at, r.timers[1:]
		t.fire()
	}
	r.now = until
}

var errPending = errors.New("no callback")

func (r *rig) send(to Target) (resp Response, err error) {
	err = errPending
	r.client.Send(Request{To: to, Body: kmsg.NewPtrFetchRequest()}, func(got Response, e error) { resp, err = got, e })
	r.run(time.Minute)
	return resp, err
}

func (r *rig) count(key kmsg.Key) int {
	return len(slices.DeleteFunc(slices.Clone(r.seen), func(req kmsg.Request) bool { return req.Key() != key.Int16() }))
}

func (r *rig) hangUp() {
	for _, s := range r.sockets {
		s.Close()
	}
	r.run(0)
}

func (r *rig) Dial(addr string, _ time.Duration, done func(env.Socket, error)) {
	r.dials++
	if err := r.dialErr[addr]; err != nil {
		done(nil, err)
		return
	}
	if r.ids[addr] == "" {
		done(nil, errors.New("connection refused"))
		return
	}
	s := &fakeSocket{rig: r, addr: addr, id: r.ids[addr]}
	r.sockets = append(r.sockets, s)
	done(s, nil)
}

type fakeSocket struct {
	env.Socket
	rig     *rig
	addr    string
	id      string
	handler env.Handler
	closed  bool
	pending int
}

func (s *fakeSocket) Start(_ env.SocketLimits, h env.Handler) { s.handler = h }
func (s *fakeSocket) Release()                                { s.pending-- }
func (s *fakeSocket) Received() uint64                        { return 0 }

func (s *fakeSocket) Close() {
	if !s.closed && s.handler != nil {
		s.handler.Closed(io.EOF)
	}
	s.closed = true
}

func (s *fakeSocket) Send(parts [][]byte, _ func()) {
	r := s.rig
	h, req, err := protocol.ParseRequest(slices.Concat(parts...))
	if err != nil {
		r.t.Fatal(err)
	}
	r.seen = append(r.seen, req)
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		kversion.V2_8_0().EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
	case *kmsg.MetadataResponse:
		resp.ClusterID, resp.Brokers = &s.id, []kmsg.MetadataResponseBroker{{NodeID: 1, Host: r.host, Port: 1}}
		if r.brokers != nil {
			resp.Brokers = nil
		}
		for _, id := range r.brokers[s.addr] {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: fmt.Sprint("b", id), Port: 1})
		}
	case *kmsg.FindCoordinatorResponse:
		resp.NodeID = 1
	case *kmsg.SASLHandshakeResponse:
		if s.pending > 0 {
			r.t.Error("a login began while requests were in flight")
		}
	}
	s.pending++
	if s.addr != r.frozen && r.answer(resp) {
		frame := env.Frame{Payload: slices.Concat(protocol.EncodeResponse(h.CorrelationID, resp)...)}
		r.After(roundTrip, func() { s.handler.Frame(frame) })
	}
}
