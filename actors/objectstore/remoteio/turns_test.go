package remoteio

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/background"
)

// cachedBesideCommits returns a range that is in the cache of a node whose commits are slow.
func cachedBesideCommits(t *testing.T) (*fixture, message.RemoteRange) {
	f := newFixture(t)
	_, list := smallLog(f)
	f.await(rangeOf(list, 0))
	for len(f.jobs) > 0 {
		f.download()
	}
	f.Node.Background.Committed(f.Monotonic(), longCommit, 0)
	return f, rangeOf(list, 0)
}

// Readers that find everything in the cache would otherwise take all CPU time from producers.
func TestReadersTakeTurnsBesideCommits(t *testing.T) {
	f, cached := cachedBesideCommits(t)
	owe := func() { f.Node.Pace(background.RemoteSend, 32<<20) } // about 100 ms at the floor
	owe()
	f.Mail = nil
	for token, reader := range []string{"a", "b", "a", "c"} {
		to := message.ReplyTo{PID: actor.NewPID("here", reader), Token: uint64(token)}
		f.send(&message.AwaitRemote{ReplyTo: to, Range: cached, Wait: time.Minute})
	}
	for _, want := range [][]uint64{{0, 2}, {1}, {3}} {
		began := f.Passed
		for len(f.Mail) == 0 && f.Passed-began < time.Second {
			f.pass(turnGap / 2)
		}
		var got []uint64
		for _, m := range f.Mail {
			if r := m.(*message.RemoteReady); r.Ready {
				got = append(got, r.Token)
			}
		}
		if waited := f.Passed - began; !slices.Equal(got, want) || waited < 50*time.Millisecond {
			t.Fatalf("requests %v are ready after %v, want %v after a pause", got, waited, want)
		}
		f.Mail = nil
		owe()
	}
}

// servedBesideBusyReaders counts the responses of some readers that fetch all the time, and then of one that fetches at
// an interval. The broker waits on that one's request for longer than its fetch does.
func servedBesideBusyReaders(t *testing.T, interval, wait time.Duration) (busy []int, last int) {
	const others, responseSize = 6, 50 << 20
	f, cached := cachedBesideCommits(t)
	f.Node.Rounds.Store(1) // a sync that never ends holds the rate at its floor
	f.Node.Pace(background.RemoteSend, responseSize)
	f.Mail = nil
	address := func(reader uint64) message.ReplyTo {
		return message.ReplyTo{PID: actor.NewPID("here", fmt.Sprint(reader)), Token: reader}
	}
	fetch := func(reader uint64, wait time.Duration) {
		f.send(&message.AwaitRemote{ReplyTo: address(reader), Range: cached, Wait: wait})
	}
	for reader := range uint64(others) {
		fetch(reader, time.Minute)
	}
	var served [others + 1]int
	for passed := time.Duration(0); passed < time.Minute; passed += turnGap {
		if passed%interval == 0 {
			fetch(others, 2*wait)
		}
		f.pass(turnGap)
		replies := f.Mail
		f.Mail = nil
		for _, m := range replies {
			r, ok := m.(*message.RemoteReady)
			if !ok {
				continue
			}
			busy := r.Token < others
			if r.Ready && (busy || passed%interval <= wait) {
				served[r.Token]++
				f.send(&message.ReadRemote{ReplyTo: address(r.Token), Range: cached, MinOne: true})
				f.Node.Pace(background.RemoteSend, responseSize)
			}
			if busy {
				fetch(r.Token, time.Minute)
			}
		}
	}
	return served[:others], served[others]
}

// A fetch does not wait if its client says so, or if another partition has records.
func TestReaderThatCannotWaitGetsItsTurns(t *testing.T) {
	const often = 97 * time.Millisecond
	for _, wait := range []time.Duration{0, often / 3} {
		busy, last := servedBesideBusyReaders(t, often, wait)
		if fair := slices.Max(busy); last < fair*2/3 || last > fair*3/2 {
			t.Errorf("with a wait of %v: %d responses, beside %v", wait, last, busy)
		}
	}
	// Each fetch either joins the queue or uses a turn.
	for _, wait := range []time.Duration{0, 800 * time.Millisecond} {
		if busy, last := servedBesideBusyReaders(t, 6*time.Second, wait); last < 5 {
			t.Errorf("with a wait of %v: %d of 10 fetches were served, beside %v", wait, last, busy)
		}
	}
}

func TestReadsAreChargedToTheScheduler(t *testing.T) {
	f := newFixture(t)
	_, list := smallLog(f)
	f.await(rangeOf(list, 0))
	f.Node.Background.Committed(f.Monotonic(), longCommit, 0)
	for range 1000 {
		request[message.ColdRead](f, &message.ReadRemote{ReplyTo: replyTo, Range: rangeOf(list, 0), MaxBytes: 1 << 20})
	}
	if r := request[message.RemoteReady](f, &message.AwaitRemote{ReplyTo: replyTo, Range: rangeOf(list, 0)}); r.Ready || !r.Throttled {
		t.Errorf("after many reads at once: %+v", r)
	}
	if n := f.Node.Metrics.GetOrCreateCounter("chronik_remote_fetch_throttled_total").Get(); n != 1 {
		t.Errorf("%d fetches count as throttled", n)
	}
}

// longCommit is long enough to make the node count as busy.
const longCommit = 200 * time.Millisecond
