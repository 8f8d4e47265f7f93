package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
)

// neighbour is somebody whose load must not be others' latency. Its topic has one partition.
type neighbour struct {
	name string
	load func(addr, topic string, done <-chan struct{}) error
}

// TestBenchFairness measures the p99 latency of a producer with little load beside such neighbours, as a
// multiple of that without them in the same round.
func TestBenchFairness(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	n := StartStandalone(t)
	longer := fmt.Sprintf("%ds", c.seconds+3) // than the producer and its second of warming up
	produce := func(args ...string) func(string, string, <-chan struct{}) error {
		return func(addr, topic string, _ <-chan struct{}) error {
			_, err := c.try("produce", addr, nil, append(args, "--topic", topic, "--connections", "1", "--warm-up", "0s", "--duration", longer)...)
			return err
		}
	}
	neighbours := []neighbour{
		{"a busy partition", produce("--batch", "16384")},
		{"batches of 16 MB", produce("--batch", fmt.Sprint(16<<20), "--rate", "1")},
		{"slow consumers", slowConsumers},
	}
	rows := make([]row, len(neighbours))
	c.alternate([]competitor{ourSide(n)}, "modest", 4, func(b competitor, topic string) full {
		modest := func() full {
			return c.run("produce", b.addr, nil, "--topic", topic, "--batch", "1024", "--rate", "300", "--connections", "4")
		}
		alone := modest()
		for i, x := range neighbours {
			f := c.beside(x, b, modest)
			rows[i].Ours = append(rows[i].Ours, f.P99/alone.P99)
			t.Logf("p99 %.1f ms alone, %.1f ms beside %s", alone.P99, f.P99, x.name)
		}
		return alone
	})
	for i, x := range neighbours {
		c.add(row{Work: "300 batches/s of 1 KB beside " + x.name, Figure: "our p99 / alone", Ours: rows[i].Ours, Goal: 2, Low: true})
	}
}

// beside measures something while a neighbour is at work, on a topic that has 64 MB for it to read.
func (c *contest) beside(x neighbour, b competitor, measure func() full) full {
	c.t.Helper()
	const topic = "neighbour"
	b.create(c.t, topic, 1, map[string]*string{"max.message.bytes": new(fmt.Sprint(32 << 20))})
	defer b.remove(c.t, topic)
	c.run("produce", b.addr, nil, "--topic", topic, "--batch", fmt.Sprint(1<<20), "--rate", "64", "--warm-up", "0s", "--duration", "1s")
	done, failed := make(chan struct{}), error(nil)
	var wg sync.WaitGroup
	wg.Go(func() { failed = x.load(b.addr, topic, done) })
	f := measure()
	close(done)
	if wg.Wait(); failed != nil {
		c.t.Fatalf("%s: %v", x.name, failed)
	}
	return f
}

// slowConsumers ask on 20 connections for far more than they take: 64 KB a tick each. A broker that
// sends them nothing is not burdened by them, and fails.
func slowConsumers(addr, topic string, done <-chan struct{}) error {
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 32 << 20
	of := kmsg.NewFetchRequestTopic()
	of.Topic, of.Partitions = topic, []kmsg.FetchRequestTopicPartition{p}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes, req.Topics = 11, 32<<20, []kmsg.FetchRequestTopic{of}
	ask := kmsg.NewRequestFormatter(kmsg.FormatterClientID("slow")).AppendRequest(nil, req, 1)
	conns := make([]net.Conn, 20)
	for i := range conns {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		for range 8 {
			if _, err := conn.Write(ask); err != nil {
				return err
			}
		}
		conns[i] = conn
	}
	ticks := time.NewTicker(50 * time.Millisecond)
	defer ticks.Stop()
	for taken := int64(0); ; {
		select {
		case <-done:
			if taken == 0 {
				return errors.New("the slow consumers were sent nothing")
			}
			return nil
		case <-ticks.C:
		}
		for _, conn := range conns {
			_ = conn.SetReadDeadline(time.Now().Add(5 * time.Millisecond)) // its answers may have been short
			n, err := io.CopyN(io.Discard, conn, 64<<10)
			if taken += n; err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
				return err
			}
		}
	}
}
