package remoteio

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/actortest/stage"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/protocol/config"
	"chronik/wal/remote"
	"chronik/wal/remote/remotetest"
)

// fixture is a Reader whose downloads run when the test says so.
type fixture struct {
	*stage.Stage
	t       *testing.T
	reader  *Reader
	config  *config.RemoteFetch
	stores  map[string]*memstore.Memory
	jobs    []func()
	logged  bytes.Buffer
	buffers int // bytes that were taken and not freed
}

func newFixture(t *testing.T) *fixture {
	cfg := *config.Default()
	f := &fixture{Stage: stage.New(t, 2), t: t, config: &cfg.RemoteFetch,
		stores: map[string]*memstore.Memory{"own": {}, "old": {}}}
	n := f.Node
	n.Runtime, n.Config = &actors.Runtime{System: f.ActorSystem()}, func() *config.Broker { return &cfg }
	n.Env.Log = slog.New(slog.NewTextHandler(&f.logged, nil))
	n.Env.Buffer = func(size int) env.Frame {
		b := make([]byte, size)
		f.buffers += size
		return env.Frame{Payload: b, Free: func() { clear(b); f.buffers -= size }}
	}
	n.Env.Objects = must(objectstore.NewClient("own", func(url string) (objectstore.Store, error) {
		return f.stores[url], nil
	}, f))
	n.Env.Objects.SetOwned(true)
	f.reader = NewReader(n)().(*Reader)
	return f
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Start and Sleep implement objectstore.Executor.
func (f *fixture) Start(ctx context.Context, job func(context.Context)) {
	f.jobs = append(f.jobs, func() { job(ctx) })
}
func (f *fixture) Sleep(context.Context, time.Duration) {}

func (f *fixture) send(m any) {
	f.With(m)
	f.reader.Receive(f)
}

// download ends the oldest download.
func (f *fixture) download() {
	f.t.Helper()
	if len(f.jobs) == 0 {
		f.t.Fatal("no download is under way")
	}
	job := f.jobs[0]
	f.jobs = f.jobs[1:]
	job()
	f.pass(0)
}

func (f *fixture) pass(d time.Duration) {
	f.Pass(f.reader, d)
}

var replyTo = message.ReplyTo{PID: actor.NewPID("here", "client"), Token: 1}

// request sends a request, and ends downloads until it is answered.
func request[T any](f *fixture, m any) *T {
	f.t.Helper()
	for f.send(m); len(f.Mail) == 0; {
		f.download()
	}
	return stage.Sent[T](f.Stage)
}

func rangeOf(list []remote.Object, from int64) message.RemoteRange {
	return message.RemoteRange{Objects: list, From: from, To: list[len(list)-1].Next, ReadCommitted: true}
}

func (f *fixture) await(c message.RemoteRange) *message.RemoteReady {
	f.t.Helper()
	return request[message.RemoteReady](f, &message.AwaitRemote{ReplyTo: replyTo, Range: c, Wait: time.Second})
}

// fetch does what a Fetch does.
func (f *fixture) fetch(c message.RemoteRange, maxBytes int) *message.ColdRead {
	f.t.Helper()
	if r := f.await(c); !r.Ready {
		f.t.Fatalf("offset %d: %+v", c.From, r)
	}
	return request[message.ColdRead](f, &message.ReadRemote{ReplyTo: replyTo, Range: c, MaxBytes: maxBytes, MinOne: true})
}

// upload stores a log as objects that begin at random offsets, about every so many batches.
func (f *fixture) upload(random *rand.Rand, l *remotetest.Log, every int) (list []remote.Object) {
	for base, i := int64(0), 0; base < l.Next; {
		end, next := min(i+every/2+random.IntN(every), len(l.Batches)), l.Next
		if end < len(l.Batches) {
			next = int64(l.Headers[end].BaseOffset)
		}
		if next == base {
			continue
		}
		u := must(remote.FromBatches(base, next, l.Batches[i:end], l.Aborted))
		u.Object.Key = u.Object.FileName()
		must(0, f.stores["own"].Put(f.t.Context(), u.Object.Key, u.Object.Size, u.Open()))
		list = append(list, u.Object)
		base = next
		i = end
	}
	return list
}

// fold replaces the first objects by a page.
func (f *fixture) fold(list []remote.Object, n int) []remote.Object {
	page, b := remote.EncodePage(list[:n])
	page.Key = page.FileName()
	must(0, f.stores["own"].Put(f.t.Context(), page.Key, page.Size, bytes.NewReader(b)))
	return append([]remote.Object{page}, list[n:]...)
}

func (f *fixture) counter(name string) uint64 {
	return f.Node.Metrics.GetOrCreateCounter("chronik_remote_" + name).Get()
}
