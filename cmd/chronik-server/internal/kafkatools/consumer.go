package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/cmd/chronik-server/admin"
)

var consumerOptions = []option{
	serverOption,
	{"command-config consumer.config", one, configOption.usage},
	{"command-property consumer-property", repeated, "client property, as KEY=VALUE"},
	{"topic", one, "topic to read"},
	{"include whitelist", one, "regular expression for the topics to read"},
	{"group", one, "consumer group, whose offsets are committed"},
	{"from-beginning", none, "start at the oldest record, unless the group has an offset"},
	{"partition", one, "read only this partition, without a group"},
	{"offset", one, "where to start in the partition: earliest, latest or a number"},
	{"max-messages", one, "exit after this many records"},
	{"timeout-ms", one, "exit when no record arrives for this long"},
	{"isolation-level", one, "read_uncommitted (default) or read_committed"},
	{"formatter-property property", repeated, "KEY=VALUE: print.timestamp, print.partition, print.offset, print.epoch, " +
		"print.headers, print.key, print.value, key.separator, line.separator, headers.separator or null.literal"},
	{"formatter", one, "only Kafka's DefaultMessageFormatter"},
	{"key-deserializer", one, "Kafka's class for String, Short, Integer or Long"},
	{"value-deserializer", one, "as --key-deserializer"},
	{"skip-message-on-error", none, "skip records that cannot be deserialized"},
}

// consumer implements kafka-console-consumer. Unlike admin.RecordService.Consume, it follows patterns and topics that
// do not exist yet.
type consumer struct {
	*run
	reader                  *admin.Consumer
	formatter               formatter
	earliest, readCommitted bool
	commits                 bool
	printed, limit          int64

	mu sync.Mutex // the group's callbacks run concurrently
	// uncommitted maps each partition to the record just before the offset to commit.
	uncommitted map[admin.TopicPartition]*kgo.Record
}

func consume(r *run) (err error) {
	c := &consumer{run: r, formatter: newFormatter(r), limit: r.number("max-messages", -1, math.MaxInt64),
		uncommitted: map[admin.TopicPartition]*kgo.Record{}}
	opts, idle := c.options(), time.Duration(math.MaxInt64)
	if ms := r.number("timeout-ms", -1, int64(idle/time.Millisecond)); ms >= 0 {
		idle = time.Duration(ms) * time.Millisecond
	}
	if err := r.connect("console-consumer", min(r.timeout, idle)); err != nil {
		return err
	}
	if c.reader, err = r.admin.Records.NewConsumer(opts...); err != nil {
		return err
	}
	defer c.reader.Close()
	timestamps := r.admin.Records.NewTimestampRepair()
	for timedOut := false; c.printed != c.limit && !timedOut && err == nil; {
		ctx, cancel := context.WithTimeout(r.ctx, idle)
		fetches := c.reader.PollFetches(ctx)
		timedOut = errors.Is(ctx.Err(), context.DeadlineExceeded) && fetches.NumRecords() == 0
		cancel()
		if c.formatter.p.on("print.timestamp") {
			if err := timestamps.Apply(r.ctx, fetches); err != nil {
				return cmp.Or(r.ctx.Err(), err)
			}
		}
		err = c.print(fetches)
		if failed := r.out.Flush(); failed != nil {
			return failed // what was not printed is not committed
		}
		err = cmp.Or(err, c.commit(), r.ctx.Err())
		c.reader.AllowRebalance()
	}
	r.warnf("Processed a total of %d messages\n", c.printed)
	return err
}

func (c *consumer) options() []kgo.Opt {
	c.exactlyOne("topic", "include")
	c.onlyWith("topic", "partition")
	c.onlyWith("partition", "offset")
	c.atMostOne("from-beginning", "offset")
	c.atMostOne("group", "partition")
	c.earliest = c.has("from-beginning") || choose(c.arguments, "auto.offset.reset",
		cmp.Or(c.client["auto.offset.reset"], "latest"), map[string]bool{"earliest": true, "latest": false})
	c.readCommitted = choose(c.arguments, "--isolation-level", cmp.Or(c.text("isolation-level"),
		c.client["isolation.level"], "read_uncommitted"), map[string]bool{"read_committed": true, "read_uncommitted": false})
	start, offset := kgo.NewOffset().AtEnd(), strings.ToLower(c.text("offset"))
	if (c.earliest && offset != "latest") || offset == "earliest" {
		start = start.AtStart()
	}
	opts := []kgo.Opt{kgo.ConsumeResetOffset(start), kgo.KeepControlRecords(), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MetadataMaxAge(5 * time.Second)}
	if c.readCommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if c.client["allow.auto.create.topics"] == "" || c.client.on("allow.auto.create.topics") {
		opts = append(opts, kgo.AllowAutoTopicCreation())
	}
	switch {
	case c.has("partition"):
		if c.has("offset") && offset != "earliest" && offset != "latest" {
			start = start.At(c.number("offset", 0, math.MaxInt64))
		}
		partition := int32(c.number("partition", 0, math.MaxInt32))
		return append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.text("topic"): {partition: start}}))
	case c.has("include"):
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics(c.pattern("--include", c.text("include")).String()))
	default:
		opts = append(opts, kgo.ConsumeTopics(c.text("topic")))
	}
	group := cmp.Or(c.text("group"), c.client["group.id"])
	if id := c.client["group.id"]; id != "" && id != group {
		c.reject("--group and the property group.id differ; remove one")
	}
	c.commits = c.client.on("enable.auto.commit") || (group != "" && c.client["enable.auto.commit"] == "")
	return append(opts, kgo.ConsumerGroup(cmp.Or(group, fmt.Sprint("console-consumer-", rand.Uint32()))),
		kgo.Balancers(kgo.RangeBalancer()), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.AdjustFetchOffsetsFn(c.position), kgo.OnPartitionsRevoked(c.revoke), kgo.OnPartitionsLost(c.revoke))
}

// position resolves the start of partitions without an offset, so that it is committed even if no record arrives.
func (c *consumer) position(ctx context.Context, all map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	if !c.commits || len(all) == 0 {
		return all, nil
	}
	adm := kadm.NewClient(c.kafka)
	list := adm.ListEndOffsets
	if c.earliest {
		list = adm.ListStartOffsets
	} else if c.readCommitted {
		list = adm.ListCommittedOffsets
	}
	starts, _ := list(ctx, slices.Collect(maps.Keys(all))...) // the reader resolves those that are missing
	starts.Each(func(s kadm.ListedOffset) {
		if o, assigned := all[s.Topic][s.Partition]; assigned && s.Err == nil && o.EpochOffset().Offset < 0 {
			all[s.Topic][s.Partition] = kgo.NewOffset().At(s.Offset)
			c.mark(&kgo.Record{Topic: s.Topic, Partition: s.Partition, Offset: s.Offset - 1, LeaderEpoch: -1})
		}
	})
	return all, nil
}

func (c *consumer) mark(x *kgo.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.uncommitted[admin.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = x
}

func (c *consumer) takeMarks() []*kgo.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer clear(c.uncommitted)
	return slices.Collect(maps.Values(c.uncommitted))
}

func (c *consumer) revoke(context.Context, *kgo.Client, map[string][]int32) { c.takeMarks() }

func (c *consumer) print(fetches kgo.Fetches) error {
	for x := range fetches.RecordsAll() {
		if !x.Attrs.IsControl() {
			if c.printed == c.limit {
				return nil
			}
			line, err := c.formatter.format(x)
			if err != nil && !c.has("skip-message-on-error") {
				return err
			} else if err != nil {
				c.warnf("skipping %v\n", err)
			}
			c.printf("%s", line)
			c.printed++
		}
		c.mark(x)
	}
	for _, e := range fetches.Errors() {
		switch {
		case errors.Is(e.Err, context.Canceled), errors.Is(e.Err, context.DeadlineExceeded), admin.Rejoins(e.Err):
		case errors.Is(e.Err, kerr.UnknownTopicID) && c.has("topic"):
			return fmt.Errorf("topic %q was deleted", e.Topic)
		case !kerr.IsRetriable(e.Err):
			return fmt.Errorf("cannot read %q: %w", cmp.Or(e.Topic, c.text("topic"), c.text("include")), e.Err)
		}
	}
	return nil
}

func (c *consumer) commit() error {
	marks := c.takeMarks()
	if !c.commits || len(marks) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), c.timeout)
	defer cancel()
	err := c.reader.CommitRecords(ctx, marks...)
	if err != nil && (c.printed == c.limit || !admin.Rejoins(&kgo.ErrGroupSession{Err: err})) {
		return fmt.Errorf("cannot commit offsets: %w", err)
	} else if err != nil {
		c.warnf("cannot commit offsets; records may be read again: %v\n", err)
	}
	return nil
}
