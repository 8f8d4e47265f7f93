package remoteio

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/env"
	"chronik/actors/node/background"
	"chronik/actors/node/metric"
	"chronik/actors/objectstore"
	"chronik/wal/remote"
)

const (
	// wholeSize is the size up to which an object is downloaded with one request. It is one chunk.
	wholeSize = 2 << 20
	// retryAfter is how long a failure is remembered.
	retryAfter = time.Second
	// ownerCheckTime is how long a starting node may take to verify its prefix before failed reads count as errors.
	ownerCheckTime = time.Minute
	// maxQueued is how many downloads may wait. Readers of further ranges have to ask again.
	maxQueued = 4096
	// entryOverhead is the memory of an entry without its content.
	entryOverhead = 1 << 10
)

// downloaded is the result of a job.
type downloaded struct {
	entry *entry
	content
}

// limit returns the size of the cache.
func (r *Reader) limit() int64 {
	return min(r.node.Config().RemoteFetch.CacheBytes, r.node.Budget.RemoteCache())
}

// crowded reports whether another chunk would make readers need more than half of the cache.
func (r *Reader) crowded() bool { return r.cache.needed()+remote.ChunkSize > r.limit()/2 }

// span returns the bytes to download for an entry.
func (e *entry) span() (at, n int64, err error) {
	if e.of != nil {
		at, n = e.of.ChunkRange(e.key.chunk)
		return at, n, nil
	}
	at, n, err = e.object.IndexRange()
	if e.object.Size <= wholeSize {
		at, n = e.object.At, e.object.Size
	}
	return at, n, err
}

// enqueue adds an entry for the head of an object or, if of is set, for a chunk. If the queue is full, the entry is
// returned but never cached or downloaded.
func (r *Reader) enqueue(k key, o *remote.Object, of *remote.Index) *entry {
	e := &entry{group: r.group, key: k, object: *o, of: of, used: r.now}
	_, n, _ := e.span() // the job reports the error
	if of == nil && (o.IsPage() || o.Size > wholeSize) {
		n *= 2 // estimate of the decoded size
	} else if n > 0 && n <= remote.ChunkSize {
		n = 1 << bits.Len64(uint64(n-1)) // buffer sizes are powers of two
	}
	e.size = min(max(n, 0)+entryOverhead, r.limit()/4)
	if r.cache.lists[queued].Len() < maxQueued {
		r.cache.add(e)
	}
	return e
}

// startDownloads starts queued downloads, as long as those in flight occupy at most half of the cache.
func (r *Reader) startDownloads(ctx actor.Context) {
	c, limit := &r.cache, r.limit()
	for e := c.oldest(queued); e != nil; e = c.oldest(queued) {
		if r.now-e.used >= idleAfter { // its readers have left
			c.remove(e)
			continue
		}
		n := c.lists[loading].Len()
		if n >= objectstore.Download.Width() || (n > 0 && c.bytes[loading]+e.size > limit/2) {
			break
		}
		_, bytes, _ := e.span()
		pause := r.node.Pace(background.RemoteRead, int(bytes))
		r.evictions.Add(c.shrink(limit - e.size))
		c.move(e, loading, r.now)
		r.downloads.Inc()
		environment := r.node.Env
		root := r.node.Runtime.System.Root
		self := ctx.Self()
		copied := *e
		environment.Objects.Go(objectstore.Download, func(ctx context.Context) {
			_ = environment.Objects.Sleep(ctx, pause) // the download reports a cancellation
			root.Send(self, &downloaded{e, copied.download(ctx, environment)})
		})
	}
	r.evictions.Add(c.shrink(limit)) // the setting may have changed
	r.memory.Store(c.memory())
}

// download runs in a job, on a copy of the entry.
func (e *entry) download(ctx context.Context, environment *env.Env) (c content) {
	at, n, err := e.span()
	if err != nil {
		return content{err: err}
	}
	store, err := environment.Objects.Open(e.object.Store)
	if err != nil {
		return content{err: fmt.Errorf("object %s: %w", e.object.Name(), err)}
	}
	buffer := environment.Buffer(int(n))
	if err := store.ReadAt(ctx, e.object.Key, buffer.Payload, at); err != nil {
		c.err = fmt.Errorf("object %s: %w", e.object.Name(), err)
	} else {
		c = e.parse(buffer.Payload)
	}
	if c.chunk != nil {
		c.free = buffer.Free
	} else if buffer.Free != nil {
		buffer.Free()
	}
	return c
}

func (e *entry) parse(b []byte) (c content) {
	switch o := e.object; {
	case e.of != nil:
		c.chunk, c.err = e.of.ParseChunk(e.key.chunk, b)
	case o.IsPage():
		c.page, c.err = remote.DecodePage(o, b)
	default:
		end := int64(len(b)) - o.IndexSize
		c.index, c.err = remote.ParseIndex(o, b[end:])
		if c.err == nil && end > 0 {
			c.chunk, c.err = c.index.ParseChunk(0, b[:end])
		}
	}
	return c
}

// finish records the result of a download in the cache, the metrics and the log.
func (r *Reader) finish(m *downloaded) {
	e := m.entry
	e.content = m.content
	if e.err == nil {
		_, n, _ := e.span()
		r.downloadBytes.AddInt64(n)
		r.startEnds = 0
		r.cache.move(e, active, r.now)
		return
	}
	r.cache.move(e, failed, r.now)
	if errors.Is(e.err, objectstore.ErrUnverified) && r.now < r.startEnds { // readers retry
		return
	}
	r.node.Metrics.GetOrCreateCounter(errorMetric(causeOf(e.err))).Inc()
	if suppressed, ok := r.logs.Allow(r.now); ok {
		r.node.Env.Log.Error("cannot read tiered data", "object", e.object.Name(), "error", e.err,
			"suppressed", suppressed)
	}
}

func errorMetric(cause string) string {
	return metric.Name("chronik_remote_download_errors_total", "cause", cause)
}

func causeOf(err error) string {
	switch {
	case errors.Is(err, objectstore.ErrNotFound):
		return "missing"
	case objectstore.Retriable(err):
		return "unavailable"
	}
	return "corrupt"
}
