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
			f.pass(turnLength / 2)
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

// A fetch does not wait if its client says so, or if another partition has records.
func TestReaderThatCannotWaitGetsItsTurns(t *testing.T) {
	const others, fetchEvery, responseSize = 6, 97 * time.Millisecond, 50 << 20
	for _, wait := range []time.Duration{0, fetchEvery / 2} {
		f, cached := cachedBesideCommits(t)
		f.Node.Rounds.Store(1) // a sync that never ends holds the rate at its floor
		f.Node.Pace(background.RemoteSend, responseSize)
		f.Mail = nil
		fetch := func(reader uint64, wait time.Duration) {
			to := message.ReplyTo{PID: actor.NewPID("here", fmt.Sprint(reader)), Token: reader}
			f.send(&message.AwaitRemote{ReplyTo: to, Range: cached, Wait: wait})
		}
		for reader := range uint64(others) {
			fetch(reader, time.Minute)
		}
		var served [others + 1]int
		for passed := time.Duration(0); passed < 20*time.Second; passed += turnLength {
			if passed%fetchEvery == 0 {
				fetch(others, wait)
			}
			f.pass(turnLength)
			replies := f.Mail
			f.Mail = nil
			for _, m := range replies {
				r := m.(*message.RemoteReady)
				if r.Ready {
					served[r.Token]++
					f.Node.Pace(background.RemoteSend, responseSize)
				}
				if r.Token < others {
					fetch(r.Token, time.Minute)
				}
			}
		}
		if least, most := slices.Min(served[:]), slices.Max(served[:]); least == 0 || most > least*3/2 {
			t.Errorf("the last reader waits for %v: responses by reader: %v", wait, served)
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
