package remoteio

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/remote/remotetest"
)

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

func endOf(r *message.ColdRead) int64 {
	h, _ := batch.ParseHeader(r.Batches[len(r.Batches)-1])
	return int64(h.NextOffset())
}

// TestReadersSeeTheLog compares reads and searches with the log itself: in small and large objects, through pages,
// across gaps, and with a cache that is too small.
func TestReadersSeeTheLog(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for seed := range uint64(6) {
		f, random := newFixture(t), seeded(seed)
		size, every := 50, 4
		if seed >= 4 {
			size, every = 100<<10, 70
			f.config.CacheBytes = 8 << 20 << (seed % 2 * 4)
		}
		l := remotetest.NewLog(random, 200, size, seed%2 == 0)
		list := f.upload(random, l, every)
		list = f.fold(f.fold(list, len(list)/2), 2)
		for range 40 {
			c, limit := rangeOf(list, random.Int64N(l.Next)), random.IntN(20*size)
			i := l.Find(c.From)
			c.To = int64(l.Headers[i+random.IntN(len(l.Headers)-i)].NextOffset())
			r := f.fetch(c, limit)
			n := len(r.Batches)
			if n == 0 || !slices.EqualFunc(r.Batches, l.Batches[i:i+n], bytes.Equal) || endOf(r) > c.To ||
				(n > 1 && r.Held > limit) {
				t.Fatalf("seed %d: offsets %d to %d in %d bytes: %d batches, %v", seed, c.From, c.To, limit, n, r.Err)
			}
			var want []message.AbortedTransaction
			for _, a := range l.AbortedIn(c.From, endOf(r)) {
				want = append(want, message.AbortedTransaction{ProducerID: kafka.ProducerID(a.Producer),
					FirstOffset: kafka.Offset(a.First)})
			}
			if got := message.MergeAborted(nil, r.Aborted, kafka.Offset(endOf(r))); !slices.Equal(got, want) {
				t.Fatalf("seed %d: offsets %d to %d: aborted %v, want %v", seed, c.From, endOf(r), got, want)
			}
		}
		checkSearches(f, random, l, f.fold(list, len(list))[0])
	}
}

func checkSearches(f *fixture, random *rand.Rand, l *remotetest.Log, all remote.Object) {
	for i := range 16 {
		m := &message.FindRemoteTimestamp{ReplyTo: replyTo, Object: all, From: random.Int64N(l.Next),
			Timestamp: random.Int64N(all.MaxTimestamp + 50), Largest: i%2 == 0}
		offset, timestamp, largest := l.Search(m.From, m.Timestamp)
		if i%4 == 0 { // in a range that ends with some batch
			first := l.Find(m.From)
			n := first + 1 + random.IntN(len(l.Batches)-first)
			m.To = int64(l.Headers[n-1].NextOffset())
			_, _, largest = (&remotetest.Log{Batches: l.Batches[:n], Headers: l.Headers[:n]}).Search(m.From, 0)
		}
		if m.Largest {
			offset, timestamp, _ = l.Search(m.From, largest)
		}
		got := request[message.TimestampFound](f, m)
		if got.Err != nil || got.Offset != offset || got.Timestamp != timestamp {
			f.t.Fatalf("%+v: %+v, want offset %d at %d", m, got, offset, timestamp)
		}
	}
}

func smallLog(f *fixture) (*remotetest.Log, []remote.Object) {
	l := remotetest.NewLog(seeded(1), 60, 1000, false)
	return l, f.upload(seeded(1), l, 20)
}

// TestBadObjects: a read ends before a missing or corrupt object, and then fails until the object is back.
func TestBadObjects(t *testing.T) {
	for _, cause := range []string{"missing", "corrupt", "unavailable"} {
		f := newFixture(t)
		_, list := smallLog(f)
		bad, store := list[1], f.stores["own"]
		content := must(store.Get(t.Context(), bad.Key, bad.Size))
		f.fetch(rangeOf(list[:1], 0), 1<<20)
		switch changed := slices.Clone(content); cause {
		case "missing":
			must(0, store.Delete(t.Context(), bad.Key))
		case "corrupt":
			changed[100]++
			must(0, store.Put(t.Context(), bad.Key, bad.Size, bytes.NewReader(changed)))
		default:
			f.Node.Env.Objects.SetOwned(false)
		}
		for range 3 {
			if r := f.await(rangeOf(list, bad.Base)); r.Ready || r.Err == nil {
				t.Fatalf("%s: %+v", cause, r)
			}
		}
		for len(f.jobs) > 0 {
			f.download()
		}
		if r := f.fetch(rangeOf(list, 0), 1<<20); r.Err != nil || endOf(r) != bad.Base {
			t.Errorf("%s: read to offset %d, the bad object begins at %d: %v", cause, endOf(r), bad.Base, r.Err)
		}
		if r := request[message.TimestampFound](f, &message.FindRemoteTimestamp{ReplyTo: replyTo, Object: bad,
			From: bad.Base}); r.Err == nil {
			t.Errorf("%s: a search returns %+v", cause, r)
		}
		if n := strings.Count(f.logged.String(), "object="+bad.Key); n != 1 ||
			f.Node.Metrics.GetOrCreateCounter(errorMetric(cause)).Get() == 0 {
			t.Errorf("%s: not counted, or logged %d times: %s", cause, n, &f.logged)
		}
		f.Node.Env.Objects.SetOwned(true)
		must(0, store.Put(t.Context(), bad.Key, bad.Size, bytes.NewReader(content)))
		f.pass(retryAfter)
		if endOf(f.fetch(rangeOf(list, bad.Base), 1<<20)) < bad.Next {
			t.Errorf("%s: the object is back, and is not read", cause)
		}
	}
}

func TestGapInTheListIsAnError(t *testing.T) {
	f := newFixture(t)
	_, list := smallLog(f)
	if r := f.await(rangeOf([]remote.Object{list[0], list[2]}, list[1].Base)); r.Err == nil {
		t.Errorf("%+v", r)
	}
}

func TestInheritedObjects(t *testing.T) {
	f := newFixture(t)
	l, list := smallLog(f)
	list = f.fold(list, len(list))
	list[0].Store, f.stores["old"] = "old", f.stores["own"]
	f.Node.Env.Objects.SetOwned(false)
	if r := f.fetch(rangeOf(list, 0), 1); !bytes.Equal(r.Batches[0], l.Batches[0]) {
		t.Error("wrong batch")
	}
}

func TestReadersShareADownload(t *testing.T) {
	f := newFixture(t)
	_, list := smallLog(f)
	for range 100 {
		f.send(&message.AwaitRemote{ReplyTo: replyTo, Range: rangeOf(list[:1], 1), Wait: time.Second})
	}
	f.download()
	if len(f.Mail) != 100 || f.counter("downloads_total") != 1 {
		t.Errorf("%d answers after %d downloads", len(f.Mail), f.counter("downloads_total"))
	}
}

// largeObject returns an object of about 64 MiB under several keys.
func largeObject(f *fixture, keys int) (*remotetest.Log, [][]remote.Object) {
	l := remotetest.NewLog(seeded(3), 1300, 64<<10, false)
	list := f.upload(seeded(3), l, 1<<20)
	lists := [][]remote.Object{list}
	for i := 1; i < keys; i++ {
		o := list[0]
		o.Store = strings.Repeat("x", i)
		f.stores[o.Store] = f.stores["own"]
		lists = append(lists, []remote.Object{o})
	}
	return l, lists
}

func TestReadAhead(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	f := newFixture(t)
	l, lists := largeObject(f, 1)
	from := endOf(f.fetch(rangeOf(lists[0], 0), 1))
	if n := f.counter("downloads_total"); n != 3 {
		t.Errorf("one batch took %d downloads, want the index, its chunk and the next", n)
	}
	most := 0
	for from < l.Next {
		from, most = endOf(f.fetch(rangeOf(lists[0], from), 1<<20)), max(most, len(f.jobs))
	}
	if got := int64(f.counter("download_bytes_total")); got != lists[0][0].Size || most < 7 ||
		f.counter("cache_misses_total") != 2 {
		t.Errorf("%d of %d bytes downloaded, at most %d at a time, with %d misses", got, lists[0][0].Size, most,
			f.counter("cache_misses_total"))
	}
}

func TestSlowReaderHasASmallWindow(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	f := newFixture(t)
	l, lists := largeObject(f, 1)
	for from := int64(0); from < l.Next; {
		for from = endOf(f.fetch(rangeOf(lists[0], from), 1<<20)); len(f.jobs) > 0; {
			f.download()
		}
		if needed := f.reader.cache.needed(); needed > 4*remote.ChunkSize {
			t.Fatalf("%d bytes are kept for a reader that never waits", needed)
		}
	}
}

// TestCacheIsBounded: readers that need far more than the cache all make progress, without many wasted downloads.
func TestCacheIsBounded(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	f := newFixture(t)
	f.config.CacheBytes = 32 << 20
	_, lists := largeObject(f, 20)
	from := make([]int64, len(lists))
	for range 6 {
		for _, list := range lists {
			f.send(&message.AwaitRemote{ReplyTo: replyTo, Range: rangeOf(list, from[0])})
		}
		f.Mail = nil
		for i, list := range lists {
			r := f.fetch(rangeOf(list, from[i]), 1<<20)
			from[i] = endOf(r)
			r.Free()
			if int64(f.buffers) > f.reader.memory.Load() || f.reader.memory.Load() > f.config.CacheBytes {
				t.Fatalf("%d bytes in buffers, %d counted", f.buffers, f.reader.memory.Load())
			}
		}
	}
	got, served := f.counter("download_bytes_total"), f.counter("fetch_bytes_total")
	if got > 2*served || f.counter("cache_evictions_total") == 0 {
		t.Errorf("%d bytes downloaded to serve %d, with %d evictions", got, served, f.counter("cache_evictions_total"))
	}
}

func TestBatchLargerThanTheCache(t *testing.T) {
	f := newFixture(t)
	f.config.CacheBytes = 2 << 20
	b := batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, 5<<20)}})
	u := must(remote.FromBatches(0, 1, [][]byte{b}, nil))
	u.Object.Key = "large"
	must(0, f.stores["own"].Put(t.Context(), "large", u.Object.Size, u.Open()))
	if r := f.fetch(rangeOf([]remote.Object{u.Object}, 0), 1); len(r.Batches) != 1 || !bytes.Equal(r.Batches[0], b) {
		t.Errorf("%d batches, pending: %v", len(r.Batches), r.Pending)
	}
}

func TestRateLimit(t *testing.T) {
	f := newFixture(t)
	l, list := smallLog(f)
	size := int64(len(l.Batches[0]))
	f.config.Rate = size
	f.config.Window.Count = 3
	f.config.Window.Size = 2 * time.Second
	read := func() (n int) {
		m := &message.ReadRemote{ReplyTo: replyTo, Range: rangeOf(list, 0), MinOne: true}
		for n < 100 && !request[message.ColdRead](f, m).Pending {
			n++
		}
		return n
	}
	f.await(rangeOf(list, 0))
	if n := read(); n != 5 {
		t.Errorf("%d reads at once, want those of 4 seconds and one more", n)
	}
	if r := request[message.RemoteReady](f, &message.AwaitRemote{ReplyTo: replyTo, Range: rangeOf(list, 0)}); !r.Throttled {
		t.Errorf("over the limit: %+v", r)
	}
	f.send(&message.AwaitRemote{ReplyTo: replyTo, Range: rangeOf(list, 0), Wait: time.Minute})
	f.pass(900 * time.Millisecond)
	if len(f.Mail) > 0 {
		t.Error("a reader is woken before the debt is paid")
	}
	f.pass(200 * time.Millisecond)
	if !stage.Sent[message.RemoteReady](f.Stage).Ready || read() != 1 {
		t.Error("after a second there is not exactly one more read")
	}
	f.config.Rate *= 1000
	if read() != 100 {
		t.Error("a higher limit has no effect at once")
	}
}

// A delayed partition searches its objects as soon as it leads, which may be before the prefix's owner is checked.
func TestReadBeforeTheOwnerCheckIsNoError(t *testing.T) {
	f := newFixture(t)
	_, list := smallLog(f)
	search := func() error {
		return request[message.TimestampFound](f, &message.FindRemoteTimestamp{ReplyTo: replyTo, Object: list[0]}).Err
	}
	f.Node.Env.Objects.SetOwned(false)
	err, counted := search(), f.Node.Metrics.GetOrCreateCounter(errorMetric("unavailable")).Get()
	if !objectstore.Retriable(err) || counted > 0 || f.logged.Len() > 0 {
		t.Errorf("got %v; %d errors are counted, and the log has %q", err, counted, &f.logged)
	}
	f.pass(ownerCheckTime)
	if search() == nil || f.logged.Len() == 0 {
		t.Error("a check that does not end is not logged")
	}
}

func TestSearchTimesOut(t *testing.T) {
	f := newFixture(t)
	_, list := smallLog(f)
	f.config.LookupTimeout = 3 * time.Second
	f.send(&message.FindRemoteTimestamp{ReplyTo: replyTo, Object: list[0]})
	f.pass(2 * time.Second)
	if len(f.Mail) > 0 || len(f.Pauses) == 0 {
		t.Fatalf("answered early, or without a timer: %v", f.Mail)
	}
	f.pass(time.Second)
	if !errors.Is(stage.Sent[message.TimestampFound](f.Stage).Err, ErrTimeout) {
		t.Error("no timeout")
	}
}
