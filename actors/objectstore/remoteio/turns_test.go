package remoteio

import (
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/node/background"
)

// Readers that find everything in the cache would otherwise take all CPU time from producers.
func TestReadersTakeTurnsBesideCommits(t *testing.T) {
	f := newFixture(t)
	_, list := smallLog(f)
	f.await(rangeOf(list, 0))
	for len(f.jobs) > 0 {
		f.download()
	}
	f.Node.Background.Committed(f.Monotonic(), longCommit, 0)
	owe := func() { f.Node.Pace(background.RemoteSend, 32<<20) } // about 100 ms at the floor
	owe()
	f.Mail = nil
	for token, reader := range []string{"a", "b", "a", "c"} {
		to := message.ReplyTo{PID: actor.NewPID("here", reader), Token: uint64(token)}
		f.send(&message.AwaitRemote{ReplyTo: to, Range: rangeOf(list, 0), Wait: time.Minute})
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
}

// longCommit is long enough to make the node count as busy.
const longCommit = 200 * time.Millisecond
