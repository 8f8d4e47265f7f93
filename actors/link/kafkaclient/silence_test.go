package kafkaclient

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newTrio returns a rig of three brokers, whose client is connected to broker 1, the first bootstrap server.
func newTrio(t *testing.T) *rig {
	r, all := newRig(t, nil, "b1:1"), []int32{1, 2, 3}
	r.brokers = map[string][]int32{"seed:1": all, "b1:1": all, "b2:1": all, "b3:1": all}
	for addr := range r.brokers {
		r.ids[addr] = "A"
	}
	if _, err := r.send(Any); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *rig) unlistFirst() {
	for addr := range r.brokers {
		r.brokers[addr] = []int32{2, 3}
	}
}

func TestOnlyABrokerThatIsDownLosesItsConnections(t *testing.T) {
	for name, test := range map[string]struct {
		silent, unlisted bool
		dialErr          error
	}{
		"slow request":            {},
		"overloaded":              {silent: true},
		"cut off from the others": {unlisted: true},
		"frozen":                  {silent: true, unlisted: true},
		"vanished":                {silent: true, dialErr: syscall.EHOSTUNREACH, unlisted: true},
		"vanished with its name":  {silent: true, dialErr: &net.DNSError{IsNotFound: true}, unlisted: true},
		"DNS outage":              {dialErr: &net.DNSError{IsTemporary: true}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTrio(t)
			r.answer = func(resp kmsg.Response) bool { return resp.Key() != kmsg.Fetch.Int16() }
			if test.silent {
				r.frozen = "b1:1"
			}
			r.dialErr = map[string]error{"b1:1": test.dialErr}
			if test.unlisted {
				r.unlistFirst()
			}
			err := errPending
			r.client.Send(Request{Body: kmsg.NewPtrFetchRequest()}, func(_ Response, e error) { err = e })
			wait, want := defaultTimeout-time.Second, errPending
			if test.silent && test.unlisted {
				wait, want = 4*time.Second, ErrTimeout
			}
			r.run(wait)
			if !errors.Is(err, want) {
				t.Errorf("after %v: %v", wait, err)
			}
			r.run(time.Hour)
			if len(r.timers) > 0 || len(r.client.examining) > 0 || len(r.client.conns) != 1 {
				t.Errorf("left: %d timers, %d connections, examinations %v", len(r.timers), len(r.client.conns), r.client.examining)
			}
		})
	}
}

func TestFrozenBootstrapServerDelaysOnlyOneConnection(t *testing.T) {
	r := newTrio(t)
	r.frozen = "b1:1"
	r.unlistFirst()
	for i, wait := range []time.Duration{5 * time.Second, time.Second} {
		err := errPending
		r.client.Send(Request{Lane: 1 + i, Body: kmsg.NewPtrFetchRequest()}, func(_ Response, e error) { err = e })
		r.run(wait)
		if err != nil {
			t.Errorf("connection %d after %v: %v", i, wait, err)
		}
	}
}

func TestPingOutlastsABriefStall(t *testing.T) {
	r := newTrio(t)
	r.frozen = "b1:1"
	before := len(r.sockets)
	r.client.Send(Request{Body: kmsg.NewPtrFetchRequest()}, func(Response, error) {})
	r.run(suspectAfter + 2*pingTimeout)
	if ping := r.sockets[before]; ping.addr != r.frozen || ping.closed {
		t.Errorf("the ping went to %s; closed: %v", ping.addr, ping.closed)
	}
}
