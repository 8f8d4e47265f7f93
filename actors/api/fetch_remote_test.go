package api

import (
	"errors"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

func newTieredDesk(t *testing.T) *desk {
	d := newDesk(t)
	cfg := *config.Default()
	cfg.RemoteFetch.MaxWait = 2 * time.Second
	d.Node.Config, d.Node.RemoteReader = func() *config.Broker { return &cfg }, actor.NewPID("here", "remote")
	return d
}

// inBucket is the answer of a replica whose next records are only in the object store.
func inBucket(_ *message.Fetch, to message.Answered) any {
	r := fetched(to, 10)
	r.Remote = &message.RemoteRange{To: 10}
	return r
}

func remoteIs(r message.RemoteReady) func(*message.AwaitRemote, message.Answered) any {
	return func(*message.AwaitRemote, message.Answered) any { return &r }
}

// TestFetchWaitsForDownloads: with nothing else to return, a fetch waits for remote.fetch.max.wait.ms, or for its own
// time under the rate limit, and holds no memory meanwhile. An error is reported when that time is over.
func TestFetchWaitsForDownloads(t *testing.T) {
	for name, c := range map[string]struct {
		reply message.RemoteReady
		wait  time.Duration
		code  kerror.Code
	}{
		"pending":   {wait: 2 * time.Second},
		"throttled": {reply: message.RemoteReady{Throttled: true}, wait: 500 * time.Millisecond},
		"failed":    {message.RemoteReady{Err: errors.New("down")}, 2 * time.Second, kerror.KafkaStorageError},
	} {
		d := newTieredDesk(t)
		d.request(11, fetchOf(1, 1<<20))
		answer(d, inBucket)
		answer(d, remoteIs(c.reply))
		if c.code == kerror.None {
			answer(d, inBucket)
		}
		d.pass(c.wait - time.Millisecond)
		if len(d.answers) > 0 || d.client.Shared.coldBytes.Load() != 0 {
			t.Fatalf("%s: answered early, or %d bytes are held", name, d.client.Shared.coldBytes.Load())
		}
		d.pass(time.Millisecond)
		if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; p.ErrorCode != int16(c.code) || len(d.asked) > 0 {
			t.Errorf("%s: %+v, %d questions left", name, p, len(d.asked))
		}
	}
}

// TestFetchEndsWithADownload also evicts the download once before it is read.
func TestFetchEndsWithADownload(t *testing.T) {
	d := newTieredDesk(t)
	req := fetchOf(0, 1<<20)
	req.MaxWaitMillis = 0
	d.request(11, req)
	answer(d, inBucket)
	answer(d, remoteIs(message.RemoteReady{}))
	answer(d, inBucket)
	answer(d, remoteIs(message.RemoteReady{Ready: true}))
	answer(d, func(*message.ReadRemote, message.Answered) any {
		return &message.ColdRead{Batches: [][]byte{stored(0, 900)}}
	})
	if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; len(p.RecordBatches) != 900 {
		t.Errorf("%d bytes", len(p.RecordBatches))
	}

	d.request(11, fetchOf(1, 1<<20))
	for _, read := range []*message.ColdRead{{Pending: true}, {Batches: [][]byte{stored(0, 800)}}} {
		answer(d, inBucket)
		answer(d, remoteIs(message.RemoteReady{Ready: true}))
		answer(d, func(*message.ReadRemote, message.Answered) any { return read })
	}
	if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; len(p.RecordBatches) != 800 {
		t.Errorf("after an eviction: %d bytes", len(p.RecordBatches))
	}
}

// TestLocalPartitionsDoNotWait: a remote partition that comes first takes neither time nor room from a local one.
func TestLocalPartitionsDoNotWait(t *testing.T) {
	for _, reply := range []message.RemoteReady{{}, {Throttled: true}, {Err: errors.New("down")}} {
		d := newTieredDesk(t)
		req := fetchOfBoth()
		req.MaxBytes = 2000
		d.request(11, req)
		answer(d, inBucket)
		answer(d, func(_ *message.Fetch, to message.Answered) any {
			return fetched(to, 2, stored(0, 900), stored(1, 900))
		})
		answer(d, remoteIs(reply))
		parts := answeredFetch(t, d, 11).Topics[0].Partitions
		if len(parts[1].RecordBatches) != 1800 || (parts[0].ErrorCode != 0) != (reply.Err != nil) {
			t.Errorf("%+v: code %d, %d local bytes", reply, parts[0].ErrorCode, len(parts[1].RecordBatches))
		}
	}
}

func TestRemotePartitionsShareTheLimit(t *testing.T) {
	d := newTieredDesk(t)
	req := fetchOfBoth()
	req.MaxBytes = 3 << 19
	d.request(11, req)
	answer(d, inBucket)
	answer(d, inBucket)
	answer(d, remoteIs(message.RemoteReady{Ready: true}))
	answer(d, remoteIs(message.RemoteReady{Ready: true}))
	for i, want := range []int{1 << 20, 1 << 19} {
		answer(d, func(m *message.ReadRemote, _ message.Answered) any {
			if m.MaxBytes != want || m.MinOne != (i == 0) {
				t.Errorf("read %d: %+v", i, m)
			}
			return &message.ColdRead{Batches: [][]byte{stored(0, want)}}
		})
	}
	if p := answeredFetch(t, d, 11).Topics[0].Partitions; len(p[0].RecordBatches)+len(p[1].RecordBatches) != 3<<19 {
		t.Error("the response is not full")
	}
}
