package admin

import (
	"context"
	"errors"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// A round, from one poll to the next, admits responses until it has roundBytes of them, and decompresses batches
	// until its records take roundMemory.
	roundBytes, roundMemory = 16 << 10, 8 << 20
	// roundTime ends a round whose responses have nothing to return, such as those with only aborted records.
	roundTime = 100 * time.Millisecond
	// The range of the size of a fetch. A larger batch is still delivered.
	minFetchBytes, maxFetchBytes = 8 << 10, 1 << 20
	// collectAbove is the heap size below which a forced collection is not worth its CPU time.
	collectAbove = 3 * roundMemory

	recordOverhead = int(unsafe.Sizeof(kgo.Record{}) + unsafe.Sizeof(&kgo.Record{}))
)

// errDeferred makes the client fetch a batch again.
var errDeferred = errors.New("the batch is deferred to the next poll")

// Consumer is a client whose memory depends neither on compression nor on the number of nodes. franz-go bounds only
// the bytes on the wire, which may decode to a thousand times as much. It forces garbage collections, so it is
// for commands, not for a node.
type Consumer struct {
	*kgo.Client
	limiter        *fetchLimiter
	partitionBytes int32
}

// NewConsumer opens a client with further options. The caller closes it.
func (svc *RecordService) NewConsumer(opts ...kgo.Opt) (*Consumer, error) {
	l := &fetchLimiter{codecs: kgo.DefaultDecompressor()}
	l.changed = sync.NewCond(&l.mu)
	cl, err := svc.client.clone(slices.Concat(opts,
		[]kgo.Opt{kgo.WithHooks(l), kgo.WithDecompressor(l), kgo.FetchMaxBytes(maxFetchBytes)})...)
	if err != nil {
		return nil, err
	}
	return &Consumer{cl, l, cl.OptValue(kgo.FetchMaxPartitionBytes).(int32)}, nil
}

// PollFetches is like kgo.Client.PollFetches, but decodes one round of records at a time. The caller should no longer hold
// the previous records.
func (c *Consumer) PollFetches(ctx context.Context) kgo.Fetches {
	if c.BufferedFetchRecords() == 0 { // otherwise, a backlog would never shrink
		c.nextRound()
	}
	for {
		round, cancel := context.WithTimeout(ctx, roundTime)
		fetches := c.Client.PollFetches(round)
		cancel()
		if ctx.Err() != nil || !errors.Is(fetches.Err0(), context.DeadlineExceeded) || fetches.NumRecords() > 0 {
			clearDeferred(fetches)
			return fetches
		}
		c.AllowRebalance()
		if c.BufferedFetchRecords() == 0 {
			c.nextRound()
		}
	}
}

func (c *Consumer) nextRound() {
	if c.limiter.collectionDue() && heapBytes() >= collectAbove {
		runtime.GC() // on a busy machine, the background collector falls several batches behind
	}
	size := c.limiter.nextRound()
	if size > 0 {
		c.UpdateFetchMaxBytes(size, min(size, c.partitionBytes))
	}
}

// heapBytes returns the size of all heap objects, including uncollected garbage.
func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func clearDeferred(fetches kgo.Fetches) {
	for _, f := range fetches {
		for _, t := range f.Topics {
			for i, p := range t.Partitions {
				if errors.Is(p.Err, errDeferred) {
					t.Partitions[i].Err = nil
				}
			}
		}
	}
}

// Close leaves the group, if there is one, and closes the client.
func (c *Consumer) Close() {
	c.limiter.close()
	c.CloseAllowingRebalance()
}

// fetchLimiter holds back responses and batches that do not fit in the present round.
type fetchLimiter struct {
	codecs kgo.Decompressor

	mu               sync.Mutex
	changed          *sync.Cond
	closed           bool
	arrived, served  int // responses; they are admitted in order, so that no node starves
	admitted         int // bytes of responses in this round
	encoded, decoded int // bytes of this round's batches on the wire, and in memory
	sinceResponse    int // like decoded, but since the last response: its decoding may span rounds
	sinceCollection  int // like decoded, but since collectionDue last returned true
}

// collectionDue is true once for each roundMemory of records.
func (l *fetchLimiter) collectionDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	due := l.sinceCollection >= roundMemory
	if due {
		l.sinceCollection = 0
	}
	return due
}

// nextRound starts a new round. It returns the fetch size that would decode to half of roundMemory at the last round's
// expansion ratio, or 0 if that round was empty.
func (l *fetchLimiter) nextRound() (size int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.decoded > 0 {
		size = int32(min(max(roundMemory/2*int64(l.encoded)/int64(l.decoded), minFetchBytes), maxFetchBytes))
	}
	l.admitted = 0
	l.encoded = 0
	l.decoded = 0
	l.changed.Broadcast()
	return size
}

func (l *fetchLimiter) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.changed.Broadcast()
}

// OnBrokerRead implements kgo.HookBrokerRead. It blocks a fetch response until a round has room for it. Fetches have their
// own connection, so this delays nothing else. Unlike kgo.MaxConcurrentFetches, it does not let an idle node hold up a busy
// one.
func (l *fetchLimiter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, size int, _, _ time.Duration, err error) {
	if key != kmsg.Fetch.Int16() || err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	turn := l.arrived
	l.arrived++
	for !l.closed && (turn != l.served || l.admitted >= roundBytes || l.decoded >= roundMemory/4) {
		l.changed.Wait()
	}
	l.served++
	l.sinceResponse = 0
	l.admitted += size
	l.changed.Broadcast()
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (l *fetchLimiter) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.NumRecords > 0 {
		l.encoded += m.CompressedBytes
		size := m.UncompressedBytes + m.NumRecords*recordOverhead
		l.decoded += size
		l.sinceResponse += size
		l.sinceCollection += size
	}
}

// Decompress implements kgo.Decompressor.
func (l *fetchLimiter) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	l.mu.Lock()
	full := max(l.decoded, l.sinceResponse) >= roundMemory
	l.mu.Unlock()
	if full {
		return nil, errDeferred
	}
	return l.codecs.Decompress(src, codec)
}
