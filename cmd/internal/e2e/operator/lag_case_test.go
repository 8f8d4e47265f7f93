//go:build e2e

package operator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
)

var lagFlags = []string{"--override", "group.initial.rebalance.delay.ms=0", "--override", "offsets.topic.num.partitions=1",
	"--override", "transaction.state.log.num.partitions=1", "--override", "share.coordinator.state.topic.num.partitions=1",
	"--override", "log.retention.check.interval.ms=500"}

// lagCase is a group and a topic of the same name, which its clients also have as their id.
type lagCase struct {
	e2e.CommandLine
	name     string
	producer *kgo.Client
}

func newLagCase(c e2e.CommandLine, name, options string) lagCase {
	c.Run("topic create " + name + " " + options)
	return lagCase{c, name, c.Client(kgo.DefaultProduceTopic(name), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2048))}
}

func (c lagCase) write(partition int32, n int, age time.Duration) {
	c.Helper()
	var records []*kgo.Record
	for range n {
		records = append(records, &kgo.Record{Partition: partition, Value: []byte("a value"), Timestamp: time.Now().Add(-age)})
	}
	c.Must(c.producer.ProduceSync(e2e.Within(c.T), records...).FirstErr())
}

func (c lagCase) member(opts ...kgo.Opt) *kgo.Client {
	return c.Client(append([]kgo.Opt{kgo.ClientID(c.name), kgo.ConsumerGroup(c.name), kgo.ConsumeTopics(c.name),
		kgo.DisableAutoCommit(), kgo.FetchMaxWait(time.Second)}, opts...)...)
}

// consume reads and commits n records.
func (c lagCase) consume(cl *kgo.Client, n int) {
	c.Helper()
	for ctx := e2e.Within(c.T); n > 0; {
		records := cl.PollRecords(ctx, n).Records()
		c.Must(ctx.Err())
		c.Must(cl.CommitRecords(ctx, records...))
		n -= len(records)
	}
}

// commit commits without being a member.
func (c lagCase) commit(offset int64) {
	c.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(c.name, 0, offset, -1)
	c.Must(kadm.NewClient(c.producer).CommitAllOffsets(e2e.Within(c.T), c.name, offsets))
}

// each runs a step once a second, until the test ends.
func (c lagCase) each(step func(context.Context)) {
	done := make(chan struct{})
	c.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for tick := time.Tick(time.Second); c.Context().Err() == nil; <-tick {
			step(c.Context())
		}
	}()
}

// race writes to each partition at its rate, and has members read 5 records a second each.
func (c lagCase) race(rates []int, members int, opts ...kgo.Opt) {
	c.write(0, 500, 0)
	c.each(func(ctx context.Context) {
		for p, n := range rates {
			for range n {
				c.producer.Produce(ctx, &kgo.Record{Partition: int32(p)}, nil)
			}
		}
	})
	for range members {
		cl := c.member(append(opts, kgo.FetchMaxPartitionBytes(1), kgo.FetchMaxBytes(1))...)
		c.each(func(ctx context.Context) {
			records := cl.PollRecords(ctx, 5).Records()
			_ = cl.CommitRecords(ctx, records...) // it fails during a rebalance
		})
	}
}

// says waits until `group why` prints the texts, and checks that `group describe` has the cause too.
func (c lagCase) says(cause string, texts ...string) *admin.Explanation {
	c.Helper()
	var why *admin.Explanation
	e2e.Eventually(c, 3*time.Minute, c.name+": "+cause, func() error {
		why = e2e.Decoded[admin.GroupDescription](c.CommandLine, "group describe "+c.name).Why
		if !strings.Contains(fmt.Sprint(why.Findings), "{"+cause+" ") {
			return fmt.Errorf("%+v", why)
		}
		out := c.Run("group why " + c.name)
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("want %q in:\n%s", texts, out)
		}
		c.Log(out)
		return nil
	})
	return why
}

// expire waits until retention has emptied the first partition.
func (c lagCase) expire() {
	c.Helper()
	c.Warns("shorter retention", "topic alter "+c.name+" --config retention.ms=1s --yes")
	e2e.Eventually(c, time.Minute, "retention in "+c.name, func() error {
		if x := e2e.Decoded[admin.GroupDescription](c.CommandLine, "group describe "+c.name).Offsets[0]; x.StartOffset != x.EndOffset {
			return fmt.Errorf("%+v", x)
		}
		return nil
	})
	c.Run("topic alter " + c.name + " --config retention.ms=1d")
}

func (c lagCase) alarms(n *e2e.Node, metric string, value int, finding string) {
	c.Helper()
	e2e.AwaitSeries(c, n, fmt.Sprintf(`chronik_group_topic_%s\{group="%s",topic="%[2]s"\} %d$`, metric, c.name, value))
	if out := c.Try("", "cluster doctor -o json").Stdout; !strings.Contains(out, finding) {
		c.Errorf("doctor lacks %q:\n%s", finding, out)
	}
}

// follow runs the reset that the first finding advises.
func (c lagCase) follow(why *admin.Explanation) {
	c.Helper()
	first := why.Findings[0].Remedies[0]
	if !first.Is(remedy.ResetToStart) {
		c.Fatalf("%+v", why)
	}
	c.Run(strings.Join(first.Command, " ") + " --yes")
}

// isQuiet checks that a group has no alarm about retention.
func (c lagCase) isQuiet(n *e2e.Node, group string) {
	c.Helper()
	page, err := n.Get("/metrics")
	c.Must(err)
	for _, metric := range []string{"expired_records", "expiring_records"} {
		if series := fmt.Sprintf("%s{group=%q", metric, group); strings.Contains(page, series) {
			c.Errorf("a false alarm: %s", series)
		}
	}
}

// alertsOff is the last line of `group acknowledge`.
const alertsOff = "if the group is stopped, its alerts about retention and offsets are off until it runs again\n"
