package e2e

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
)

// side is a cluster of either broker, as far as both are treated alike.
type side struct {
	competitor // as it was started
	addrs      []string
	kill       func(i int)
	restart    func(i int)
}

// sides starts three nodes of each.
func sides(t *testing.T) []side {
	t.Helper()
	ours := StartCluster(t, 3)
	a := side{ourSide(ours.Nodes...), ours.Addrs(), func(i int) { ours.Nodes[i].Kill() }, func(i int) { ours.Nodes[i].Restart(t) }}
	theirs := StartKafkas(t, 3, "1g", deletesSoon, "offsets.topic.replication.factor=3")
	b := side{kafkaSide("kafka", theirs...), nil, func(i int) { theirs[i].Kill() }, func(i int) { theirs[i].launch(t); theirs[i].await(t) }}
	for _, k := range theirs {
		b.addrs = append(b.addrs, k.Addr)
	}
	return []side{a, b}
}

// TestBenchCluster: three nodes each, three replicas, acks=all, 16 partitions.
func TestBenchCluster(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	s := sides(t)
	both := c.warm([]competitor{s[0].competitor, s[1].competitor})
	for _, kb := range []int{1, 16, 64, 256} {
		ours, kafka := c.alternate(both, fmt.Sprintf("cluster-%d", kb), 16, func(b competitor, topic string) full {
			return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", fmt.Sprint(kb<<10))
		})
		work := fmt.Sprintf("3 nodes, batches of %d KB", kb)
		c.both(work, "MB/s", ours, kafka, fullMB, 3, false)
		c.both(work, "p99 ms", ours, kafka, fullP99, 0.5, true)
		c.both(work, "CPU-s/GB", ours, kafka, fullCPU, 0.25, true)
	}
}

// firstAck returns how long it takes from now until a record is acknowledged.
func firstAck(t *testing.T, addr, topic string) time.Duration {
	t.Helper()
	from := time.Now()
	Eventually(t, 2*time.Minute, "a first acknowledgement", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		conn.Close()
		cl := client(t, []string{addr}, kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(topic), kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0),
			kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }))
		defer cl.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		return cl.ProduceSync(ctx, &kgo.Record{Value: []byte("x")}).FirstErr()
	})
	return time.Since(from)
}

// TestBenchStart: from the start of the process to the first acknowledged record, with an empty directory and with 10,000
// partitions, after kill -9. Only one broker runs at a time: one that has just started is busy for long.
func TestBenchStart(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	empty, many := row{Work: "start to first ack, empty", Figure: "s", Low: true}, row{Work: "start to first ack, 10,000 partitions", Figure: "s", Low: true}
	var ours *Node
	var theirs *Kafka
	for range c.rounds {
		ours = standaloneIn(t, t.TempDir())
		ours.launch(t)
		empty.Ours = append(empty.Ours, firstAck(t, ours.Addr, "first").Seconds())
		ours.Kill()
		ports := freePorts(t, 2)
		theirs = newKafka(t, "1g", ports[0], ports[1], []string{"--standalone"})
		theirs.launch(t)
		empty.Kafka = append(empty.Kafka, firstAck(t, theirs.Addr, "first").Seconds())
		theirs.Kill()
		syscall.Sync()
	}
	c.add(empty)
	c.add(row{Work: empty.Work, Figure: "s, ours", Ours: empty.Ours, Goal: 0.2, Low: true})
	ours.launch(t)
	theirs.launch(t)
	theirs.await(t)
	for i := range 10 {
		CreateTopic(t, []string{ours.Addr}, fmt.Sprintf("many-%d", i), 1000, 1, nil)
		CreateTopic(t, []string{theirs.Addr}, fmt.Sprintf("many-%d", i), 1000, 1, nil)
	}
	ours.Kill()
	for range c.rounds {
		theirs.Kill()
		syscall.Sync()
		ours.launch(t)
		many.Ours = append(many.Ours, firstAck(t, ours.Addr, "first").Seconds())
		ours.Kill()
		theirs.launch(t)
		many.Kafka = append(many.Kafka, firstAck(t, theirs.Addr, "first").Seconds())
	}
	c.add(many)
	c.add(row{Work: many.Work, Figure: "s, ours", Ours: many.Ours, Goal: 1, Low: true})
}

// TestBenchMemory: resident memory of nodes that idle, that hold 10,000 connections, and that are under full load.
func TestBenchMemory(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	const idlers = 10_000
	raiseLimit(t, idlers+1000)
	both := pair(t)
	mb := func(pid int) float64 { return float64(rss(t, pid)) / 1e6 }
	c.add(row{Work: "memory, idle", Figure: "MB", Ours: []float64{mb(both[0].pids[0])}, Kafka: []float64{mb(both[1].pids[0])}, Low: true})
	c.add(row{Work: "memory, idle", Figure: "MB, ours", Ours: []float64{mb(both[0].pids[0])}, Goal: 40, Low: true})
	each := row{Work: "memory, 10,000 idle connections", Figure: "KB each", Low: true}
	for _, b := range both {
		before := rss(t, b.pids[0])
		closeAll := connectMany(t, b.addr, idlers)
		kb := float64(rss(t, b.pids[0])-before) / idlers / 1e3
		closeAll()
		if b.name == "chronik" {
			each.Ours = append(each.Ours, kb)
		} else {
			each.Kafka = append(each.Kafka, kb)
		}
	}
	each.Goal = 40
	theirs := each.Kafka
	each.Kafka = nil
	c.add(each)
	t.Logf("Kafka's: %.1f KB each", theirs[0])
	ours, kafka := c.alternate(both, "memory", 16, func(b competitor, topic string) full {
		return c.run("produce", b.addr, b.pids, "--topic", topic, "--batch", "65536")
	})
	c.both("memory, full load of 64 KB batches", "MB at most", ours, kafka, func(f full) float64 { return float64(f.PeakRSS) / 1e6 }, 0.25, true)
}

// connectMany opens connections that ask for versions once, and then say nothing.
func connectMany(t *testing.T, addr string, n int) (closeAll func()) {
	t.Helper()
	hello := frame(header(18, 0, false))
	conns := make([]net.Conn, n)
	for i := range conns {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, byte(1+i/20000), 1)}}
		conn, err := d.Dial("tcp", "127.0.0.1:"+strings.TrimPrefix(addr, "localhost:"))
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		conns[i] = conn
		var size [4]byte
		if _, err := conn.Write(hello); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(conn, size[:]); err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(size[:]))); err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		for _, conn := range conns {
			conn.Close()
		}
	}
}

// TestBenchFailover: from kill -9 of a partition's leader to the next acknowledgement.
func TestBenchFailover(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	r := row{Work: "kill -9 of a leader to the next ack", Figure: "s", Goal: 0.1, Low: true}
	for k, s := range sides(t) {
		CreateTopic(t, s.addrs, "failover", 1, 3, nil)
		cl := client(t, s.addrs, kgo.DefaultProduceTopic("failover"), kgo.ProducerLinger(0))
		put := func() {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
			defer cancel()
			if err := cl.ProduceSync(ctx, &kgo.Record{Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		for range c.rounds {
			put()
			leader := awaitInSync(t, cl, "failover", 3)
			s.kill(leader - 1)
			from := time.Now()
			put()
			took := time.Since(from).Seconds()
			s.restart(leader - 1)
			if k == 0 {
				r.Ours = append(r.Ours, took)
			} else {
				r.Kafka = append(r.Kafka, took)
			}
		}
		cl.Close()
	}
	c.add(r)
}

// awaitInSync waits until a partition has all its replicas in sync, and returns its leader.
func awaitInSync(t *testing.T, cl *kgo.Client, topic string, replicas int) (leader int) {
	t.Helper()
	Eventually(t, time.Minute, "all replicas in sync", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := kadm.NewClient(cl).Metadata(ctx, topic)
		if err != nil {
			return err
		}
		p := m.Topics[topic].Partitions[0]
		if len(p.ISR) != replicas || p.Leader < 1 {
			return fmt.Errorf("%v in sync, leader %d", p.ISR, p.Leader)
		}
		leader = int(p.Leader)
		return nil
	})
	return leader
}
