package e2e

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

func sorted(v []float64) []float64 {
	s := slices.Clone(v)
	slices.Sort(s)
	return s
}

// pair starts one node of each. All works below compare with Kafka's defaults.
func pair(t *testing.T) []competitor {
	t.Helper()
	return []competitor{ourSide(StartStandalone(t)), kafkaSide("kafka", StartKafka(t, "1g", deletesSoon))}
}

// warm gives both brokers work that is not measured. We create the files of our log. Kafka's virtual machine
// compiles, and until it is done a gigabyte costs up to four times as much.
func (c *contest) warm(both []competitor) []competitor {
	c.t.Helper()
	compiled := fmt.Sprintf("%ds", 30*len(both[1].pids)) // its nodes share the CPUs
	for i, work := range [][]string{{"--batch", "65536", "--duration", "2s"}, {"--batch", "1024", "--duration", compiled}} {
		both[i].create(c.t, "warm-up", 16, nil)
		c.run("produce", both[i].addr, nil, append(work, "--topic", "warm-up")...)
		both[i].remove(c.t, "warm-up")
	}
	return both
}

// alternate runs something for both brokers, round by round, each time on a topic of its own, and returns the rounds of each.
func (c *contest) alternate(both []competitor, name string, partitions int32, run func(b competitor, topic string) full) (ours, kafka []full) {
	c.t.Helper()
	for i := range c.rounds {
		for k, b := range both {
			topic := fmt.Sprintf("%s-%d", name, i)
			b.create(c.t, topic, partitions, nil)
			f := run(b, topic)
			b.remove(c.t, topic)
			if k == 0 {
				ours = append(ours, f)
			} else {
				kafka = append(kafka, f)
			}
		}
	}
	return ours, kafka
}

// both makes a row of a figure.
func (c *contest) both(work, figure string, ours, kafka []full, of func(full) float64, goal float64, low bool) {
	c.t.Helper()
	r := row{Work: work, Figure: figure, Goal: goal, Low: low}
	for i := range ours {
		r.Ours, r.Kafka = append(r.Ours, of(ours[i])), append(r.Kafka, of(kafka[i]))
	}
	c.add(r)
}

func fullMB(f full) float64   { return f.MBPerSec }
func fullP99(f full) float64  { return f.P99 }
func fullP999(f full) float64 { return f.P999 }
func fullCPU(f full) float64  { return f.CPUPerGB }

// TestBenchProduce sends prebuilt batches at full speed, with 16 connections, 5 requests in flight and 16
// partitions.
func TestBenchProduce(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	both := c.warm(pair(t))
	limit := row{Work: "the disk alone, which gets each batch twice", Figure: "MB/s synced"}
	for range c.rounds {
		limit.Ours = append(limit.Ours, diskLimit(t))
	}
	c.add(limit)
	for _, kb := range []int{1, 16, 64, 256} {
		size := fmt.Sprint(kb << 10)
		var synced []full
		ours, kafka := c.alternate(both, fmt.Sprintf("produce-%d", kb), 16, func(b competitor, topic string) full {
			if flushed := "flushed-" + topic; b.name == "kafka" && kb <= 16 {
				b.create(t, flushed, 16, map[string]*string{"flush.messages": new("1")})
				synced = append(synced, c.run("produce", b.addr, nil, "--topic", flushed, "--batch", size))
				b.remove(t, flushed)
			}
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", size)
		})
		work := fmt.Sprintf("produce, batches of %d KB", kb)
		c.both(work, "MB/s", ours, kafka, fullMB, 2, false)
		if synced != nil {
			c.both(work, "MB/s, Kafka with flush.messages=1", ours, synced, fullMB, 8, false)
		}
		c.both(work, "CPU-s/GB", ours, kafka, fullCPU, 1.0/3, true)
		c.both(work, "p99 ms", ours, kafka, fullP99, 0, true)
	}
}

// TestBenchLatency measures latencies in open loop, at half of Kafka's maximum throughput.
func TestBenchLatency(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	both := c.warm(pair(t))
	for _, kb := range []int{1, 16} {
		rate := 0
		ours, kafka := c.alternate(both, fmt.Sprintf("latency-%d", kb), 16, func(b competitor, topic string) full {
			size := fmt.Sprint(kb << 10)
			if rate == 0 {
				both[1].create(t, "max-"+size, 16, nil)
				c.run("produce", both[1].addr, nil, "--topic", "max-"+size, "--batch", size) // its virtual machine warms up
				rate = int(c.run("produce", both[1].addr, nil, "--topic", "max-"+size, "--batch", size).BatchesPerSec / 2)
				both[1].remove(t, "max-"+size)
			}
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", size, "--rate", fmt.Sprint(rate))
		})
		work := fmt.Sprintf("open loop, %d batches/s of %d KB", rate, kb)
		c.both(work, "p99 ms", ours, kafka, fullP99, 0.5, true)
		c.both(work, "p99.9 ms", ours, kafka, fullP999, 0.5, true)
		c.both(work, "CPU-s/GB", ours, kafka, fullCPU, 0, true)
	}
}

// TestBenchPartitions sends at the same rate to more and more partitions, up to CHRONIK_BENCH_PARTITIONS.
func TestBenchPartitions(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	most := 10_000
	fmt.Sscan(os.Getenv("CHRONIK_BENCH_PARTITIONS"), &most)
	both := c.warm(pair(t))
	p99 := map[int32]float64{}
	for _, n := range []int32{1, 10, 100, 1000, 10_000} {
		if int(n) > most {
			break
		}
		ours, kafka := c.alternate(both, fmt.Sprintf("wide-%d", n), n, func(b competitor, topic string) full {
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", "1024", "--rate", "2000", "--warm-up", fmt.Sprintf("%ds", 1+n/1500))
		})
		c.both(fmt.Sprintf("2,000 batches/s of 1 KB over %d partitions", n), "p99 ms", ours, kafka, fullP99, 0, true)
		p99[n] = median(c.rows[len(c.rows)-1].Ours)
	}
	if p99[1000] > 0 {
		c.add(row{Work: "2,000 batches/s of 1 KB", Figure: "our p99 over 1,000 partitions / over 1", Ours: []float64{p99[1000] / p99[1]}, Goal: 1.5, Low: true})
	}
}

// TestBenchConsume reads a topic from its start, which is in no memory, and from its end while it is written.
func TestBenchConsume(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	both := c.warm(pair(t))
	ours, kafka := c.alternate(both, "cold", 16, func(b competitor, topic string) full {
		c.run("produce", b.addr, nil, "--topic", topic, "--batch", "65536", "--rate", "2000")
		// What both wrote reaches the disk, and leaves the page cache.
		if out, err := Run(t, time.Minute, "", "sh", "-c", "sync; echo 1 >/proc/sys/vm/drop_caches"); err != nil {
			t.Logf("the page cache stays: %s", out)
		}
		return c.run("consume", b.addr, b.pids, "--topic", topic, "--connections", "4", "--warm-up", "0s")
	})
	c.both("consume from cold segments", "MB/s", ours, kafka, fullMB, 1.3, false)
	c.both("consume from cold segments", "CPU-s/GB", ours, kafka, fullCPU, 0.5, true)
	ours, kafka = c.alternate(both, "tail", 16, func(b competitor, topic string) full {
		var f full
		var err error
		var wg sync.WaitGroup
		wg.Go(func() {
			f, err = c.try("consume", b.addr, b.pids, "--topic", topic, "--from", "end", "--connections", "4")
		})
		c.run("produce", b.addr, nil, "--topic", topic, "--batch", "16384", "--connections", "4")
		if wg.Wait(); err != nil {
			t.Fatal(err)
		}
		return f
	})
	c.both("consume from the tail, and produce", "MB/s", ours, kafka, fullMB, 1.3, false)
	c.both("consume from the tail, and produce", "CPU-s/GB", ours, kafka, fullCPU, 0.5, true)
}

// TestBenchFanOut measures what ten groups together receive from one producer.
func TestBenchFanOut(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	both := c.warm(pair(t))
	ours, kafka := c.alternate(both, "fan-out", 4, func(b competitor, topic string) full {
		return c.run("group", b.addr, b.pids, "--topic", topic, "--groups", "10", "--batch", "65536", "--record", "16384", "--connections", "1")
	})
	c.both("1 producer, 10 groups", "MB/s received", ours, kafka, fullMB, 1.5, false)
	c.both("1 producer, 10 groups", "CPU-s/GB", ours, kafka, fullCPU, 0, true)
}
