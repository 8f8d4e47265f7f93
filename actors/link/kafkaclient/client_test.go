package kafkaclient

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/protocol/sasl"
)

func TestPipelineKeepsOrder(t *testing.T) {
	r := newRig(t, nil)
	first, err := r.send(Coordinator("g"))
	if err != nil || first.Body.GetVersion() != 12 {
		t.Fatal(first, err)
	}
	var order []int
	for i := range 3 * maxInflight {
		r.client.Send(Request{To: Broker(1), Body: kmsg.NewPtrFetchRequest()}, func(_ Response, err error) {
			order = append(order, i)
			if errors.Is(err, ErrUnreachable) != (i >= maxInflight) {
				t.Errorf("request %d: %v", i, err)
			}
		})
	}
	r.run(roundTrip)
	r.hangUp()
	r.run(time.Hour)
	if len(order) != 3*maxInflight || !slices.IsSorted(order) || r.count(kmsg.Fetch) != 1+2*maxInflight || len(r.timers) > 0 {
		t.Errorf("order %v, %d written, %d timers", order, r.count(kmsg.Fetch), len(r.timers))
	}
	if next, err := r.send(Broker(1)); err != nil || next.Session <= first.Session {
		t.Error(next, err)
	}
}

func TestAnotherClusterGetsNoRequest(t *testing.T) {
	r := newRig(t, nil, "down:1", "other:1")
	r.ids["other:1"], r.ids["one:1"], r.ids["moved:1"] = "B", "B", "A"
	if _, err := r.send(Broker(1)); !errors.Is(err, ErrWrongCluster) || r.count(kmsg.Fetch) > 0 {
		t.Fatal(err)
	}
	r.host = "moved"
	_, _ = r.send(Broker(1)) // its failure refreshes the address
	if _, err := r.send(Broker(1)); err != nil {
		t.Error("after the broker moved:", err)
	}
	r.ids["seed:1"] = "B"
	r.hangUp()
	if _, err := r.send(Any); err != nil {
		t.Error("after the bootstrap address was pointed elsewhere:", err)
	}
}

func TestTimeoutAndBackoff(t *testing.T) {
	r := newRig(t, nil)
	r.answer = func(resp kmsg.Response) bool { return resp.Key() != kmsg.Fetch.Int16() }
	if _, err := r.send(Any); !errors.Is(err, ErrTimeout) || !r.sockets[0].closed {
		t.Error(err)
	}
	clear(r.ids)
	var retry func(*kmsg.MetadataResponse, error)
	retry = func(*kmsg.MetadataResponse, error) { r.client.Metadata(nil, retry) }
	retry(nil, nil)
	r.run(time.Minute)
	if r.dials < 50 || r.dials > 100 {
		t.Errorf("%d dials of two addresses in a minute", r.dials)
	}
}

func TestCloseAtAnyStep(t *testing.T) {
	for steps := range 12 {
		r := newRig(t, nil)
		r.client.Metadata(nil, func(*kmsg.MetadataResponse, error) {
			if r.client.closed {
				t.Error("callback after Close")
			}
		})
		for i := 0; i < steps && len(r.timers) > 0; i++ {
			next := r.timers[0]
			r.now, r.timers = next.at, r.timers[1:]
			next.fire()
		}
		r.client.Close()
		r.run(time.Second)
		if slices.ContainsFunc(r.sockets, func(s *fakeSocket) bool { return !s.closed }) {
			t.Errorf("a socket stays open after %d steps", steps)
		}
	}
}

func TestReauthenticatesUnderLoad(t *testing.T) {
	r := newRig(t, &cluster.LinkSASL{Mechanism: sasl.Plain, User: "a", Password: "hush"})
	var expiry time.Duration
	r.answer = func(resp kmsg.Response) bool {
		if login, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
			login.SessionLifetimeMillis, expiry = 2000, r.now+2*time.Second
		} else if resp.Key() == kmsg.Metadata.Int16() && r.now > expiry {
			t.Fatal("request in an expired session")
		}
		return true
	}
	var again func(*kmsg.MetadataResponse, error)
	again = func(_ *kmsg.MetadataResponse, err error) {
		if err != nil {
			t.Fatal(err)
		}
		r.client.Metadata(nil, again)
	}
	again(nil, nil)
	again(nil, nil)
	r.run(10 * time.Second)
	if n := r.count(kmsg.SASLAuthenticate); n < 5 || n > 8 || r.dials != 1 {
		t.Errorf("%d logins, %d dials", n, r.dials)
	}
}

func TestScramIterationsAreBounded(t *testing.T) {
	r := newRig(t, &cluster.LinkSASL{Mechanism: sasl.ScramSHA512, User: "a", Password: "hush"})
	r.answer = func(resp kmsg.Response) bool {
		if login, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
			login.SASLAuthBytes = []byte("r=x,s=eA==,i=2000000000")
		}
		return true
	}
	if _, err := r.send(Any); !errors.Is(err, ErrLogin) || !strings.Contains(err.Error(), "iterations") {
		t.Error(err)
	}
}

func TestListOffsetsAnswersEveryPartition(t *testing.T) {
	r := newRig(t, nil)
	r.answer = func(resp kmsg.Response) bool {
		switch resp := resp.(type) {
		case *kmsg.MetadataResponse:
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("secret"), ErrorCode: 29}, {Topic: new("t"),
				Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}, {Partition: 1, Leader: -1}, {Partition: 2, Leader: 2}}}}
		case *kmsg.ListOffsetsResponse:
			resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 9}}}}
		}
		return true
	}
	var got map[Partition]Offset
	r.client.ListOffsets(map[string][]int32{"t": {0, 1, 2, 3}, "secret": {0}}, Latest, false, func(m map[Partition]Offset) { got = m })
	r.run(time.Minute)
	if got[Partition{"t", 0}] != (Offset{Offset: 9}) || got[Partition{"t", 1}].Err == nil || got[Partition{"t", 3}].Err == nil ||
		!errors.Is(got[Partition{"t", 2}].Err, ErrUnreachable) || !errors.Is(got[Partition{"secret", 0}].Err, ErrDenied) {
		t.Error(got)
	}
}

func TestDecodingIsBoundedByMaxResponse(t *testing.T) {
	r := newRig(t, nil)
	r.client.options.MaxResponse = 64 << 10
	r.answer = func(resp kmsg.Response) bool {
		if fetch, ok := resp.(*kmsg.FetchResponse); ok {
			fetch.Topics = make([]kmsg.FetchResponseTopic, 20_000)
		}
		return true
	}
	if _, err := r.send(Any); !errors.Is(err, ErrProtocol) || !strings.Contains(err.Error(), "memory") {
		t.Error(err)
	}
}

func TestLeavesStaleBroker(t *testing.T) {
	r, all := newRig(t, nil), []int32{1, 2, 3}
	r.brokers = map[string][]int32{"seed:1": all, "b1:1": all, "b2:1": all, "b3:1": all} // the seed is broker 1
	for addr := range r.brokers {
		r.ids[addr] = "A"
	}
	settle := func() (ids []int32, session uint64) {
		for range 10 {
			r.client.Metadata(nil, func(m *kmsg.MetadataResponse, _ error) { ids = brokerIDs(m) })
			r.run(time.Second)
			r.client.LeaveStaleBrokers(func() {})
			r.run(time.Second)
		}
		resp, _ := r.send(Any)
		return ids, resp.Session
	}
	first, _ := r.send(Any)
	if _, session := settle(); session != first.Session {
		t.Error("it left a healthy broker")
	}
	r.brokers["b2:1"], r.brokers["b3:1"] = all[1:], all[1:]
	ids, session := settle()
	if _, later := settle(); !slices.Equal(ids, all[1:]) || later != session {
		t.Errorf("brokers %v, sessions %d and %d", ids, session, later)
	}
}
