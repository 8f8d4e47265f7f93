package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/internal/history"
)

// Load runs idempotent producers with acks=all and a consumer, and records what all of them see.
type Load struct {
	Topic   string
	History *history.Recorder
	Addrs   []string
	Login   []kgo.Opt // of the consumers

	RecordBytes atomic.Int64 // the size of further records, if they are to be large

	untuned bool // its clients keep their default timing

	Cancel  context.CancelFunc
	running sync.WaitGroup
	acked   atomic.Int64
	failed  atomic.Int64
	pollErr atomic.Pointer[error] // the first that the consumer saw
	clients atomic.Int64
	values  atomic.Int64
	each    [64]atomic.Int64 // acknowledged records, by partition
}

// Seen is a record as ReadAll returns it.
type Seen struct {
	Partition int32
	Offset    int64
	Value     string
}

// CreateTopic creates a topic and waits until every partition has a leader.
func CreateTopic(t testing.TB, addrs []string, topic string, partitions int32, rf int16, configs map[string]*string) {
	t.Helper()
	cl := Client(t, addrs)
	defer cl.Close()
	adm := kadm.NewClient(cl)
	Eventually(t, 20*time.Second, "creating "+topic, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		r, err := adm.CreateTopics(ctx, partitions, rf, configs, topic)
		if err != nil {
			return err
		}
		if err := r[topic].Err; err != nil && !strings.Contains(err.Error(), "TOPIC_ALREADY_EXISTS") {
			return fmt.Errorf("%w: %s", err, r[topic].ErrMessage)
		}
		return nil
	})
	AwaitLeaders(t, adm, topic, partitions)
}

// AwaitLeaders waits until every partition of a topic has a leader. A node prints ReadyLine before its elections end.
func AwaitLeaders(t testing.TB, adm *kadm.Client, topic string, partitions int32) {
	t.Helper()
	Eventually(t, 20*time.Second, "leaders for "+topic, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := adm.Metadata(ctx, topic)
		if err != nil {
			return err
		}
		for _, p := range m.Topics[topic].Partitions {
			if p.Leader < 0 {
				return fmt.Errorf("partition %d has no leader", p.Partition)
			}
		}
		if len(m.Topics[topic].Partitions) != int(partitions) {
			return fmt.Errorf("%d partitions", len(m.Topics[topic].Partitions))
		}
		return nil
	})
}

func Client(t testing.TB, addrs []string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(addrs...), kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond })}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	return cl
}

// StartLoad starts a number of producers, each with its own client and perSecond records a second, and a
// consumer of all partitions.
func StartLoad(t testing.TB, addrs []string, topic string, producers, perSecond int, opts ...kgo.Opt) *Load {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	l := &Load{Topic: topic, History: history.NewRecorder(), Addrs: addrs, Cancel: cancel}
	for range producers {
		cl := Client(t, addrs, append([]kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(time.Millisecond), kgo.RecordDeliveryTimeout(2 * time.Minute),
			kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.DefaultProduceTopic(topic)}, opts...)...)
		l.Background(func(process int) { l.Produce(ctx, cl, process, time.Second/time.Duration(perSecond)) })
	}
	l.Follow(t, ctx)
	t.Cleanup(func() { l.Stop() })
	return l
}

// StartDefaultLoad is like StartLoad, but its clients have the library's default back-off, timeouts and metadata age.
func StartDefaultLoad(t testing.TB, addrs []string, topic string, producers, perSecond int) *Load {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	l := &Load{Topic: topic, History: history.NewRecorder(), Addrs: addrs, Cancel: cancel, untuned: true}
	for range producers {
		cl := l.client(t, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.DefaultProduceTopic(topic))
		l.Background(func(process int) { l.Produce(ctx, cl, process, time.Second/time.Duration(perSecond)) })
	}
	l.follow(ctx, l.client(t, kgo.ConsumeTopics(topic)))
	t.Cleanup(l.Stop)
	return l
}

func (l *Load) client(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	if !l.untuned {
		return Client(t, l.Addrs, opts...)
	}
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(l.Addrs...))...)
	if err != nil {
		t.Fatal(err)
	}
	return cl
}

// Background runs a client in a goroutine, with its process number in the history.
func (l *Load) Background(run func(process int)) {
	process := int(l.clients.Add(1))
	l.running.Add(1)
	go func() {
		defer l.running.Done()
		run(process)
	}()
}

func Key(topic string, partition int32) string { return fmt.Sprintf("%s-%d", topic, partition) }

// Payload returns a record of size bytes, at least 12, that contains a value and a checksum.
func Payload(value int64, size int) []byte {
	b := make([]byte, max(size, 12))
	binary.BigEndian.PutUint64(b, uint64(value))
	_, _ = rand.NewChaCha8([32]byte(binary.BigEndian.AppendUint64(make([]byte, 24), uint64(value)))).Read(b[12:])
	binary.BigEndian.PutUint32(b[8:], Crc32c(append(bytes.Clone(b[:8]), b[12:]...)))
	return b
}

// valueOf returns the value in a record, or a negative number if payload did not create the record.
func valueOf(r *kgo.Record) int64 {
	b := r.Value
	if len(b) < 12 || binary.BigEndian.Uint32(b[8:]) != Crc32c(append(bytes.Clone(b[:8]), b[12:]...)) {
		return -1 - r.Offset
	}
	return int64(binary.BigEndian.Uint64(b))
}

// sent records the outcome of a send. After an error, it is unknown whether the record was appended.
func (l *Load) sent(process int, began, value int64, r *kgo.Record, err error) {
	op := history.Op{Began: began, Process: process, Type: history.OK, F: history.Send, Ops: []history.Mop{{Key: Key(l.Topic, r.Partition), Value: value, Offset: r.Offset}}}
	if err != nil {
		op.Type, op.Ops[0].Offset, op.What = history.Info, -1, err.Error()
		l.failed.Add(1)
	}
	l.History.Add(op)
	if err == nil {
		l.acked.Add(1)
		l.each[r.Partition].Add(1)
	}
}

// AwaitEach waits until every partition has acknowledged another record, and returns how long that took.
func (l *Load) AwaitEach(t testing.TB, partitions int32, timeout time.Duration) time.Duration {
	t.Helper()
	began := time.Now()
	var from [64]int64
	for p := range partitions {
		from[p] = l.each[p].Load()
	}
	Eventually(t, timeout, "an acknowledgement of every partition", func() error {
		for p := range partitions {
			if l.each[p].Load() == from[p] {
				return fmt.Errorf("partition %d acknowledges nothing", p)
			}
		}
		return nil
	})
	return time.Since(began)
}

func (l *Load) Produce(ctx context.Context, cl *kgo.Client, process int, every time.Duration) {
	defer cl.Close()
	tick := time.NewTicker(every)
	defer tick.Stop()
	for ctx.Err() == nil {
		value, began := l.values.Add(1), l.History.Now()
		record := &kgo.Record{Value: Payload(value, int(l.RecordBytes.Load()))}
		cl.Produce(context.Background(), record, func(r *kgo.Record, err error) { l.sent(process, began, value, r, err) })
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	flush, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	_ = cl.Flush(flush)
}

// read returns the fetched records as a poll operation.
func (l *Load) read(fs kgo.Fetches) []history.Mop {
	m := history.Mop{Polled: map[string][][2]int64{}}
	fs.EachRecord(func(r *kgo.Record) {
		k := Key(r.Topic, r.Partition)
		m.Polled[k] = append(m.Polled[k], [2]int64{r.Offset, valueOf(r)})
	})
	return []history.Mop{m}
}

// Follow consumes all partitions from the beginning while they are written.
func (l *Load) Follow(t testing.TB, ctx context.Context) {
	cl := Client(t, l.Addrs, append([]kgo.Opt{kgo.ConsumeTopics(l.Topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(500 * time.Millisecond)}, l.Login...)...)
	l.follow(ctx, cl)
}

func (l *Load) follow(ctx context.Context, cl *kgo.Client) {
	l.Background(func(process int) {
		defer cl.Close()
		for ctx.Err() == nil {
			began := l.History.Now()
			fs := cl.PollFetches(ctx)
			if err := fs.Err(); err != nil && ctx.Err() == nil {
				l.pollErr.CompareAndSwap(nil, &err)
			}
			if fs.NumRecords() > 0 {
				l.History.Add(history.Op{Began: began, Process: process, Type: history.OK, F: history.Poll, Ops: l.read(fs)})
			}
		}
	})
}

// Observe repeatedly reads the log's end offsets, commits offsets of a group and reads them back.
func (l *Load) Observe(t testing.TB, partitions int32) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	stop := l.Cancel
	l.Cancel = func() { stop(); cancel() }
	// A commit must be a single request. With a retry, the first attempt could arrive late and overwrite
	// later commits.
	ends, groups := Client(t, l.Addrs), Client(t, l.Addrs, kgo.RequestRetries(0))
	l.Background(func(process int) {
		defer ends.Close()
		l.everySome(ctx, func(ctx context.Context) {
			began := l.History.Now()
			got, err := kadm.NewClient(ends).ListEndOffsets(ctx, l.Topic)
			if err != nil {
				return
			}
			got.Each(func(o kadm.ListedOffset) {
				if o.Err == nil {
					l.History.Add(history.Op{Began: began, Process: process, Type: history.OK, F: history.Latest, Ops: []history.Mop{{Key: Key(o.Topic, o.Partition), Offset: o.Offset}}})
				}
			})
		})
	})
	l.Background(func(process int) {
		defer groups.Close()
		group, next := "of-"+l.Topic, int64(0)
		l.everySome(ctx, func(ctx context.Context) {
			next++
			var want kadm.Offsets
			want.Add(kadm.Offset{Topic: l.Topic, Partition: int32(next) % partitions, At: next, LeaderEpoch: -1})
			k := group + "/" + Key(l.Topic, int32(next)%partitions)
			op := history.Op{Began: l.History.Now(), Process: process, Type: history.OK, F: history.Commit, Ops: []history.Mop{{Key: k, Offset: next}}}
			done, err := kadm.NewClient(groups).CommitOffsets(ctx, group, want)
			if err != nil || done.Error() != nil {
				op.Type = history.Info
			}
			l.History.Add(op)
			began := l.History.Now()
			got, err := kadm.NewClient(groups).FetchOffsets(ctx, group)
			if err != nil || got.Error() != nil {
				return
			}
			got.Each(func(o kadm.OffsetResponse) {
				l.History.Add(history.Op{Began: began, Process: process, Type: history.OK, F: history.Fetched, Ops: []history.Mop{{Key: group + "/" + Key(o.Topic, o.Partition), Offset: o.At}}})
			})
		})
	})
}

// everySome calls f at most ten times a second.
func (l *Load) everySome(ctx context.Context, f func(context.Context)) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		limited, cancel := context.WithTimeout(ctx, 20*time.Second)
		f(limited)
		cancel()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Fill writes n incompressible records of size bytes, to the partitions in turn. They are part of the history
// like all others.
func (l *Load) Fill(t testing.TB, n, size int, partitions int32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if done := l.FillUntil(t, ctx, n, size, partitions); done < n {
		t.Fatalf("%d of %d records were written", done, n)
	}
}

// FillUntil is like Fill, but stops when ctx ends or a record is finally refused. It returns the number of
// acknowledged records.
func (l *Load) FillUntil(t testing.TB, ctx context.Context, n, size int, partitions int32) (done int) {
	return l.FillEach(t, ctx, n, size, func(i int) int32 { return int32(i) % partitions })
}

// FillEach is like FillUntil, with a function that gives the partition of each record.
func (l *Load) FillEach(t testing.TB, ctx context.Context, n, size int, partition func(int) int32) (done int) {
	cl := l.client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic(l.Topic))
	defer cl.Close()
	process := int(l.clients.Add(1))
	for ; done < n && ctx.Err() == nil; done++ {
		value, began := l.values.Add(1), l.History.Now()
		r := &kgo.Record{Partition: partition(done), Value: Payload(value, size)}
		err := cl.ProduceSync(ctx, r).FirstErr()
		l.sent(process, began, value, r, err)
		if err != nil {
			return done
		}
	}
	return done
}

// Count returns the number of acknowledged records so far.
func (l *Load) Count() int64 { return l.acked.Load() }

// Failed returns the number of records that the producers have given up.
func (l *Load) Failed() int64 { return l.failed.Load() }

// PollError returns the first error that the consumer saw, or nil.
func (l *Load) PollError() error {
	if err := l.pollErr.Load(); err != nil {
		return *err
	}
	return nil
}

// AwaitMore waits for n more acknowledged records and returns how long they took.
func (l *Load) AwaitMore(t testing.TB, n int64, timeout time.Duration) time.Duration {
	t.Helper()
	start, from := time.Now(), l.Count()
	Eventually(t, timeout, fmt.Sprintf("%d more acknowledged records", n), func() error {
		if got := l.Count() - from; got < n {
			return fmt.Errorf("%d so far", got)
		}
		return nil
	})
	return time.Since(start)
}

// Stop ends the clients after all sends have a result. It may be called more than once.
func (l *Load) Stop() { l.Cancel(); l.running.Wait() }

// Verify reads the topic from the beginning with a new client and checks the history. The test fails if it
// has anomalies that are not allowed.
func (l *Load) Verify(t testing.TB) {
	t.Helper()
	found := l.Judge(t)
	Judged(t, l.acked.Load(), found)
	if bad := history.Blamed(found); len(bad) > 0 {
		t.Fatalf("%d violations, the first: %+v\n%s", len(bad), bad[:min(len(bad), 10)], l.keep(t))
	}
}

// Judge is like Verify, but returns all anomalies.
func (l *Load) Judge(t testing.TB) []history.Anomaly {
	t.Helper()
	l.Stop()
	final := history.Mop{Polled: map[string][][2]int64{}}
	read := 0
	for _, s := range ReadAll(t, l.Addrs, l.Topic, l.Login...) {
		k := Key(l.Topic, s.Partition)
		final.Polled[k] = append(final.Polled[k], [2]int64{s.Offset, valueOf(&kgo.Record{Offset: s.Offset, Value: []byte(s.Value)})})
		read++
	}
	l.History.Add(history.Op{Process: int(l.clients.Add(1)), Type: history.OK, F: history.Final, Ops: []history.Mop{final}})
	ops := l.History.Ops()
	t.Logf("%d records acknowledged, %d of unknown outcome, %d read at the end; %d operations judged", l.acked.Load(), l.failed.Load(), read, len(ops))
	reasons := map[string]int{}
	for _, op := range ops {
		if op.F == history.Send && op.Type == history.Info {
			reasons[op.What]++
		}
	}
	for why, n := range reasons {
		t.Logf("producers gave %d records up: %s", n, why)
	}
	return history.Check(ops)
}

// keep writes the history to a file that outlives the test, and returns the command that checks it.
func (l *Load) keep(t testing.TB) string {
	f, err := os.CreateTemp("", "chronik-history-*.jsonl")
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	if err := history.Write(f, l.History.Ops()); err != nil {
		return err.Error()
	}
	return "go run ./cmd/chronik-check " + f.Name()
}

// ReadAll returns the records of a topic from the first offset to the end offsets at the start of the call,
// in the order of reading.
func ReadAll(t testing.TB, addrs []string, topic string, login ...kgo.Opt) []Seen {
	t.Helper()
	cl := Client(t, addrs, append([]kgo.Opt{kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}, login...)...)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var starts, ends kadm.ListedOffsets
	Eventually(t, time.Minute, "first and end offsets of "+topic, func() (err error) {
		if starts, err = kadm.NewClient(cl).ListStartOffsets(ctx, topic); err != nil {
			return err
		}
		if ends, err = kadm.NewClient(cl).ListEndOffsets(ctx, topic); err != nil {
			return err
		}
		return errors.Join(starts.Error(), ends.Error())
	})
	left := int64(0)
	ends.Each(func(o kadm.ListedOffset) {
		s, _ := starts.Lookup(o.Topic, o.Partition)
		left += o.Offset - s.Offset
	})
	var all []Seen
	for int64(len(all)) < left {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("reading %s: %d of %d records in two minutes; errors %v", topic, len(all), left, fs.Errors())
		}
		fs.EachRecord(func(r *kgo.Record) {
			all = append(all, Seen{Partition: r.Partition, Offset: r.Offset, Value: string(r.Value)})
		})
	}
	return all
}
