package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
)

// TestBenchClients measures the throughput of real producers, with records of 1 KB over 6 partitions. They
// are the bottleneck, not the broker.
func TestBenchClients(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	needs(t, "python3")
	c := newContest(t)
	both := c.warm(pair(t))
	for _, p := range []struct {
		name string
		send func(b competitor, topic string) full
	}{
		{"the Java perf tool", func(b competitor, topic string) full {
			records, warmUp := javaRecords(c.rounds, c.seconds)
			return full{figures: javaPerf(t, b, topic, records, warmUp)}
		}},
		{"librdkafka", c.librdkafka},
		{"franz-go", c.franz},
	} {
		ours, kafka := c.alternate(both, "clients", 6, p.send)
		work := "produce with " + p.name
		c.both(work, "MB/s", ours, kafka, fullMB, 1, false)
		c.both(work, "CPU-s/GB", ours, kafka, fullCPU, 1.0/3, true)
	}
}

// charged adds what a producer's run cost the broker.
func (c *contest) charged(b competitor, send func() (bytes int64, seconds float64)) full {
	c.t.Helper()
	before := cpu(c.t, b.pids[0])
	bytes, seconds := send()
	return full{figures: figures{MBPerSec: float64(bytes) / 1e6 / seconds, CPUPerGB: float64(cpu(c.t, b.pids[0])-before) / 100 / (float64(bytes) / 1e9)}}
}

func (c *contest) librdkafka(b competitor, topic string) full {
	c.t.Helper()
	return c.charged(b, func() (bytes int64, seconds float64) {
		out, err := Run(c.t, 5*time.Minute, "", "python3", filepath.Join(root(), "testdata", "clients", "confluent_bench.py"), b.addr, topic, fmt.Sprint(c.seconds))
		if err == nil {
			_, err = fmt.Sscan(out, &bytes, &seconds)
		}
		if err != nil {
			c.t.Fatalf("%v\n%s", err, out)
		}
		return bytes, seconds
	})
}

func (c *contest) franz(b competitor, topic string) full {
	c.t.Helper()
	cl := client(c.t, []string{b.addr}, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	return c.charged(b, func() (int64, float64) {
		value, ctx := make([]byte, 1024), context.Background()
		var acked atomic.Int64
		var failed atomic.Pointer[error]
		began := time.Now()
		for end := began.Add(time.Duration(c.seconds) * time.Second); time.Now().Before(end); {
			cl.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
				if err != nil {
					failed.Store(&err)
				}
				acked.Add(int64(len(value)))
			})
		}
		if err := cl.Flush(ctx); err != nil {
			c.t.Fatal(err)
		}
		if err := failed.Load(); err != nil {
			c.t.Fatal(*err)
		}
		return acked.Load(), time.Since(began).Seconds()
	})
}

// TestBenchCodecs measures the throughput of compressed batches, which shows the cost of validating them. The
// load generator's records are all alike and become tiny when compressed, so the figures count batches, not
// bytes.
func TestBenchCodecs(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	both := c.warm(pair(t))
	for _, codec := range []string{"lz4", "zstd"} {
		ours, kafka := c.alternate(both, codec, 16, func(b competitor, topic string) full {
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", "16384", "--codec", codec)
		})
		work := fmt.Sprintf("produce, batches of 16 KB with %s", codec)
		c.both(work, "batches/s", ours, kafka, func(f full) float64 { return f.BatchesPerSec }, 0, false)
		c.both(work, "CPU-µs/batch", ours, kafka, func(f full) float64 { return f.CPUPerGB * f.MBPerSec / f.BatchesPerSec * 1000 }, 0, true)
	}
}
