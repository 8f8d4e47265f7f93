package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// idleInterval is how long Consume waits for records before it checks why none come.
	idleInterval = 500 * time.Millisecond
	// requestTimeout bounds each step of Consume other than waiting for records.
	requestTimeout = 30 * time.Second
	// deliveredRecords is how many records are delivered at a time.
	deliveredRecords = 1024
)

// Query selects records.
type Query struct {
	Topic      string
	MoreTopics []string // additional topics, without duplicates
	Partitions []int32  // of each topic; empty: all; not with Group
	From       Position // with Group: only for partitions without a committed offset
	ToEnd      bool     // stop at the end offsets as of the start of the query
	Until      Position // with ToEnd: stop before this position, if it comes before the end
	Max        int64    // stop after this many matching records; 0: no limit
	Filter     string   // see Record.Contains
	// Match, if set, is a further filter. Its error ends the query before that record is committed.
	Match func(Record) (bool, error)
	// NoTimestamps leaves Record.Timestamp nil, which saves the requests of TimestampRepair.
	NoTimestamps bool
	// Group is a consumer group to join. Offsets are committed after their records were delivered.
	Group string
	// Uncommitted includes the records of open and aborted transactions.
	Uncommitted bool
	// Timeout is how long a query with ToEnd may fail to read a partition; 0 means 30 seconds.
	Timeout time.Duration
	// Progress, if set, receives the number of offsets scanned so far, and the total up to the initial end offsets.
	Progress func(scanned, total int64)
	// Notice, if set, is told why records are missing or late: open transactions, delays, outages and new partitions.
	Notice func(text string)
}

// reader is one run of Consume.
type reader struct {
	*Client
	Query
	consumer           *Consumer
	timestamps         *TimestampRepair
	isolation          int8
	spans              map[TopicPartition]span
	matched            int64
	scanned, remaining int64
	failingSince       time.Time // zero while the partitions answer
	withheld           []string  // with ToEnd: notices of records hidden by open transactions or delays
	topics             []*followedTopic

	mu sync.Mutex // the group's callbacks run concurrently
	// next is the position in each assigned partition. It is nil while the group rebalances.
	next map[TopicPartition]int64
}

// followedTopic is what a reader knows of one of its topics.
type followedTopic struct {
	name           string
	partitionCount int
	states         <-chan topicState // nil for a query with ToEnd
	outage         outage
}

func (q *Query) names() []string { return append([]string{q.Topic}, q.MoreTopics...) }

// subject names the topics in an error.
func (q *Query) subject() string {
	if len(q.MoreTopics) > 0 {
		return fmt.Sprintf("one of the topics %q", q.names())
	}
	return fmt.Sprintf("topic %q", q.Topic)
}

// Consume passes matching records to deliver, in order within each partition. It returns nil at the query's end, or
// else the error of ctx, of deliver or of the cluster.
func (svc *RecordService) Consume(ctx context.Context, q Query, deliver func([]Record) error) error {
	if q.Group != "" && len(q.Partitions) > 0 {
		return fail(ErrInvalid, "a group assigns the partitions itself; give either a group or partitions")
	}
	r := &reader{Client: svc.client, Query: q, isolation: readCommitted, timestamps: svc.NewTimestampRepair()}
	if err := r.open(ctx); err != nil {
		return err
	}
	defer r.consumer.Close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if !q.ToEnd {
		for _, t := range r.topics {
			t.states = svc.watchTopic(ctx, t.name, min(watchInterval, cmp.Or(q.Timeout, watchInterval)))
		}
	}
	for !r.done() {
		for _, t := range r.topics {
			select {
			case state := <-t.states:
				r.follow(t, state)
			default:
			}
		}
		wait, cancel := context.WithTimeout(ctx, idleInterval)
		fetches := r.consumer.PollFetches(wait)
		cancel()
		err := r.process(ctx, fetches, deliver)
		r.consumer.AllowRebalance()
		if err != nil {
			return err
		}
	}
	if !r.full() {
		for _, text := range r.withheld {
			r.notify(text)
		}
	}
	return nil
}

func (r *reader) notify(text string) {
	if text != "" && r.Notice != nil {
		r.Notice(text)
	}
}

// follow reports outages, and reads new partitions from their start.
func (r *reader) follow(t *followedTopic, state topicState) {
	notice := t.outage.notice(state.problem(r.Partitions))
	if notice != "" && len(r.topics) > 1 {
		notice = t.name + ": " + notice
	}
	r.notify(notice)
	if len(r.Partitions) > 0 || len(state.partitions) <= t.partitionCount {
		return
	}
	added := map[int32]kgo.Offset{}
	for ; t.partitionCount < len(state.partitions); t.partitionCount++ {
		added[int32(t.partitionCount)] = kgo.NewOffset().AtStart()
	}
	if r.Group == "" {
		r.consumer.AddConsumePartitions(map[string]map[int32]kgo.Offset{t.name: added})
	}
	r.consumer.ForceMetadataRefresh() // a group's leader then rebalances
	r.notify(fmt.Sprintf("topic %q now has %d partitions", t.name, t.partitionCount))
}

func (r *reader) open(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	level := kgo.ReadCommitted()
	if r.Uncommitted {
		r.isolation, level = readUncommitted, kgo.ReadUncommitted()
	}
	parts, err := r.selectAll(ctx)
	if err != nil {
		return err
	}
	var high map[TopicPartition]int64
	if r.ToEnd && !r.Uncommitted {
		err := retry(ctx, func() (err error) {
			high, err = r.Records.listOffsets(ctx, parts, latest, readUncommitted)
			return err
		})
		if err != nil {
			return err
		}
	}
	if r.spans, err = r.Records.locate(ctx, parts, r.From, r.isolation); err != nil {
		return err
	}
	if r.ToEnd && r.Notice != nil {
		r.withheld = r.describeWaiting(ctx, parts, high)
	}
	if r.ToEnd && r.Until != End() {
		until, err := r.Records.locate(ctx, parts, r.Until, r.isolation)
		if err != nil {
			return err
		}
		for p, s := range r.spans {
			if until[p].at < s.end {
				s.end = until[p].at
				r.spans[p] = s
				delete(high, p) // the read ends at Until, not at an open transaction
			}
		}
	}
	r.withheld = append(r.withheld, describeWithheld(parts, r.spans, high))
	opts := []kgo.Opt{kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(idleInterval), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
	if r.Group != "" {
		r.consumer, err = r.Records.NewConsumer(append(opts, r.groupOptions()...)...)
		return err
	}
	r.next = map[TopicPartition]int64{}
	from := map[string]map[int32]kgo.Offset{}
	for _, t := range r.topics {
		from[t.name] = map[int32]kgo.Offset{}
	}
	for p, s := range r.spans {
		r.next[p], from[p.Topic][p.Partition] = s.at, kgo.NewOffset().At(s.at)
		r.remaining += max(s.end-s.at, 0)
	}
	r.consumer, err = r.Records.NewConsumer(append(opts, kgo.ConsumePartitions(from))...)
	return err
}

// selectAll sets the topics, and returns the partitions to read.
func (r *reader) selectAll(ctx context.Context) (all []TopicPartition, err error) {
	for _, name := range r.names() {
		t, err := r.topic(ctx, name)
		if err != nil {
			return nil, err
		}
		parts, err := selectPartitions(t, r.Partitions)
		if err != nil {
			return nil, err
		}
		all = append(all, parts...)
		r.topics = append(r.topics, &followedTopic{name: name, partitionCount: len(t.Partitions)})
	}
	return all, nil
}

// groupOptions use the range assignor, which the other clients offer by default.
func (r *reader) groupOptions() []kgo.Opt {
	revoke := func(_ context.Context, cl *kgo.Client, revoked map[string][]int32) {
		cl.ResumeFetchPartitions(revoked) // the next assignment starts again at the committed offsets
		r.mu.Lock()
		defer r.mu.Unlock()
		r.next = nil
	}
	assign := func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.ContainsFunc(r.names(), func(topic string) bool { return len(assigned[topic]) > 0 }) {
			r.next = map[TopicPartition]int64{} // otherwise, position follows or has already run
		}
	}
	position := func(_ context.Context, all map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.next, r.remaining = map[TopicPartition]int64{}, r.scanned
		for topic, offsets := range all {
			for partition, offset := range offsets {
				p := TopicPartition{topic, partition}
				s, at := r.span(p), offset.EpochOffset().Offset
				if at < 0 {
					at, offsets[partition] = s.at, kgo.NewOffset().At(s.at)
				}
				r.next[p] = max(at, s.start)
				r.remaining += max(s.end-r.next[p], 0)
			}
		}
		return all, nil
	}
	return []kgo.Opt{kgo.ConsumerGroup(r.Group), kgo.ConsumeTopics(r.names()...), kgo.Balancers(kgo.RangeBalancer()),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.OnPartitionsAssigned(assign),
		kgo.OnPartitionsRevoked(revoke), kgo.OnPartitionsLost(revoke), kgo.AdjustFetchOffsetsFn(position)}
}

// span returns a partition's offset range, which is zero if the partition was added after the query started.
func (r *reader) span(p TopicPartition) span { return r.spans[p] }

func (r *reader) full() bool { return r.Max > 0 && r.matched >= r.Max }

func (r *reader) done() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.full() || !r.ToEnd || r.next == nil {
		return r.full()
	}
	for p, next := range r.next {
		if next < r.span(p).end {
			return false
		}
	}
	return true
}

func (r *reader) process(ctx context.Context, fetches kgo.Fetches, deliver func([]Record) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, e := range fetches.Errors() {
		code, _ := errors.AsType[*kerr.Error](e.Err)
		switch {
		case errors.Is(e.Err, context.DeadlineExceeded):
		case Rejoins(e.Err):
		case code == kerr.UnknownTopicID || code == kerr.UnknownTopicOrPartition:
			return fail(ErrNotFound, "topic %q was deleted", cmp.Or(e.Topic, r.Topic))
		default:
			return fmt.Errorf("cannot read %s: %w", r.subject(), e.Err)
		}
	}
	if fetches.NumRecords() == 0 {
		return r.idle(ctx)
	}
	r.failingSince = time.Time{}
	if !r.NoTimestamps {
		if err := r.timestamps.Apply(ctx, fetches); err != nil {
			return cmp.Or(ctx.Err(), err)
		}
	}
	last, err := r.deliverAll(fetches, deliver)
	if err != nil {
		return err
	}
	if r.Progress != nil {
		r.mu.Lock()
		scanned, total := r.scanned, r.remaining
		r.mu.Unlock()
		r.Progress(scanned, total)
	}
	if r.Group == "" || len(last) == 0 {
		return nil
	}
	// Delivered records are committed even if the caller has been interrupted meanwhile.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	if err := r.consumer.CommitRecords(ctx, last...); err != nil && (!rebalanced(err) || r.done()) {
		return fmt.Errorf("cannot commit the offsets of group %q: %w", r.Group, err)
	}
	return nil
}

// Rejoins reports whether a consumer recovers from an error by joining its group again.
func Rejoins(err error) bool {
	_, session := errors.AsType[*kgo.ErrGroupSession](err)
	code, _ := errors.AsType[*kerr.Error](err)
	return session && (code == nil || code.Retriable || rebalanced(code))
}

func rebalanced(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.UnknownMemberID)
}

// deliverAll passes the matching records to deliver in chunks. It returns the last record scanned in each chunk, for the
// offset commit.
func (r *reader) deliverAll(fetches kgo.Fetches, deliver func([]Record) error) (last []*kgo.Record, err error) {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		for chunk := range slices.Chunk(p.Records, deliveredRecords) {
			if err != nil {
				return
			}
			records, newest, failure := r.take(chunk)
			if newest == nil {
				return
			}
			last = append(last, newest)
			if len(records) > 0 {
				err = deliver(records)
			}
			err = cmp.Or(err, failure)
		}
	})
	return last, err
}

// take advances the position in one partition. It returns the matching records, and the last one scanned.
func (r *reader) take(fetched []*kgo.Record) (records []Record, newest *kgo.Record, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := TopicPartition{fetched[0].Topic, fetched[0].Partition}
	filter, end := []byte(r.Filter), r.span(p).end
	records = make([]Record, 0, len(fetched))
	for _, x := range fetched {
		if r.full() || r.next == nil {
			break
		}
		if r.ToEnd && x.Offset >= end {
			r.next[p] = max(r.next[p], end)
			r.consumer.PauseFetchPartitions(map[string][]int32{p.Topic: {p.Partition}})
			break
		}
		r.scanned += max(x.Offset+1-r.next[p], 0)
		r.next[p], newest = x.Offset+1, x
		record := recordOf(x)
		if r.NoTimestamps {
			record.Timestamp = nil
		}
		matches := !x.Attrs.IsControl() && record.Contains(filter)
		if matches && r.Match != nil {
			if matches, err = r.Match(record); err != nil {
				break
			}
		}
		if matches {
			records = append(records, record)
			r.matched++
		}
	}
	return records, newest, err
}

// idle handles an empty poll. It fails a query with ToEnd whose end stays unreachable for the timeout. Other queries wait
// indefinitely.
func (r *reader) idle(ctx context.Context) error {
	if !r.ToEnd {
		return nil
	}
	began := time.Now()
	switch err := r.skipGaps(ctx); {
	case err == nil:
		r.failingSince = time.Time{}
	case errors.Is(err, ErrNotFound):
		return err
	case r.failingSince.IsZero():
		r.failingSince = began
	case time.Since(r.failingSince) > cmp.Or(r.Timeout, requestTimeout):
		return fmt.Errorf("cannot read %s to its end: %w", r.subject(), err)
	}
	return nil
}

// skipGaps marks partitions as finished if no visible record remains before their end offset. Polling alone cannot detect
// this.
func (r *reader) skipGaps(ctx context.Context) (failure error) {
	r.mu.Lock()
	positions := maps.Clone(r.next)
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	topics := kadm.TopicDetails{}
	for _, name := range r.names() {
		t, err := r.topic(ctx, name)
		if err != nil {
			return err
		}
		topics[name] = t
	}
	for p, next := range positions {
		end := r.span(p).end
		record, err := r.Records.peek(ctx, topics[p.Topic], p.Partition, next, end, r.isolation)
		if errors.Is(err, kerr.OffsetOutOfRange) { // deleted meanwhile
			if starts, _ := r.Records.listOffsets(ctx, []TopicPartition{p}, earliest, r.isolation); starts[p] >= end {
				err = nil
			}
		}
		if record != nil {
			return nil // the consumer is merely slow
		}
		if err != nil && failure == nil {
			failure = fmt.Errorf("partition %d of %q: %w", p.Partition, p.Topic, err)
		}
		r.mu.Lock()
		if _, assigned := r.next[p]; assigned && err == nil {
			r.next[p] = max(r.next[p], end)
		}
		r.mu.Unlock()
	}
	return failure
}
