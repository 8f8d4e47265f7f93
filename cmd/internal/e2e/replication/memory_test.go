//go:build e2e

package replication

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/budget"
	"chronik/cmd/internal/e2e"
)

// memoryUnderFault runs three nodes with as many partitions as their memory allows. A fault writes more than a node's
// memory while something is wrong with node 3, or with the bucket. The budget must hold without the backstop on the live
// heap. Select a case with, for example, -run TestMemoryUnderFaultsFrozen/256MiB/1000KB.
func memoryUnderFault(t *testing.T, tiered bool, fault func(*memoryRun, *e2e.Node)) {
	for _, memory := range []int64{256 << 20, 1 << 30} {
		for _, size := range []int{10_000, 1000_000} {
			t.Run(fmt.Sprintf("%dMiB/%dKB", memory>>20, size/1000), func(t *testing.T) {
				r := &memoryRun{t: t, memory: memory, size: size}
				r.startCluster(tiered)
				fault(r, r.Nodes[2])
				r.verify()
			})
		}
	}
}

func TestMemoryUnderFaultsStopped(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	memoryUnderFault(t, false, func(r *memoryRun, n *e2e.Node) {
		n.Signal(syscall.SIGTERM)
		n.WaitExit(r.t, time.Minute)
		r.write()
		r.start(n)
		r.write()
	})
}

func TestMemoryUnderFaultsFrozen(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	memoryUnderFault(t, false, func(r *memoryRun, n *e2e.Node) {
		n.Signal(syscall.SIGSTOP)
		r.write()
		n.Signal(syscall.SIGCONT)
	})
}

func TestMemoryUnderFaultsCut(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	memoryUnderFault(t, false, func(r *memoryRun, n *e2e.Node) {
		r.writeWith(n, `"kind":"drop-link","node":1`, `"kind":"drop-link","node":2`)
	})
}

func TestMemoryUnderFaultsSlow(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	memoryUnderFault(t, false, func(r *memoryRun, n *e2e.Node) {
		r.writeWith(n, `"kind":"slow-volume","requests":3000,"bytes":10000000,"delay":"1ms"`)
	})
}

func TestMemoryUnderFaultsWiped(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	memoryUnderFault(t, false, func(r *memoryRun, n *e2e.Node) {
		r.write()
		n.Kill()
		if err := os.RemoveAll(n.Dir); err != nil {
			r.t.Fatal(err)
		}
		r.start(n)
		r.write()
	})
}

func TestMemoryUnderFaultsBucket(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	memoryUnderFault(t, true, func(r *memoryRun, _ *e2e.Node) {
		r.bucket.Down.Store(true)
		r.write()
		r.bucket.Down.Store(false)
	})
}

// TestStartWithLessMemory kills a node whose log holds more than it may load at its next start.
func TestStartWithLessMemory(t *testing.T) {
	suite.Require(t, suite.Extended)
	n := e2e.StartStandalone(t)
	r := &memoryRun{t: t, Cluster: &e2e.Cluster{Nodes: []*e2e.Node{n}}, memory: 256 << 20, size: 10_000}
	r.createTopics(200, nil)
	r.write()
	n.Kill()
	limitMemory(t, n, r.memory)
	r.start(n)
	n.WaitLine(t, "flushing recovered records", time.Second)
	r.verify()
}

// TestDataOnTmpfs: files that count against the memory limit fill the disk, and deleting them makes room.
func TestDataOnTmpfs(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Run("256 MiB", func(t *testing.T) { fillTmpfs(t, 256<<20, func(int64) int64 { return 40e6 }) })
	t.Run("1 GiB", func(t *testing.T) {
		fillTmpfs(t, 1<<30, func(peak int64) int64 {
			// The node keeps 1.5 times its peak, and at least 160 MiB. Garbage makes the peak vary from run to run.
			const maxPeak = 160 << 20 // a higher one is a regression, and earns no allowance
			keptExtra := max(min(peak, maxPeak)*3/2-160<<20, 0)
			return 724e6 - keptExtra // 724 MB is what release 0.5.0 took before it was killed
		})
	})
}

// fillTmpfs expects room for least(peak) bytes of records, where peak is the node's highest memory use.
func fillTmpfs(t *testing.T, memory int64, least func(peak int64) int64) {
	n := e2e.StandaloneIn(t, filepath.Join(e2e.SmallDisk(t, "2g"), "data"))
	if !limitMemory(t, n, memory) {
		t.Skip("needs a cgroup")
	}
	n.Restart(t)
	addrs := []string{n.Addr}
	cl := e2e.Client(t, addrs, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	defer cl.Close()
	e2e.CreateTopic(t, addrs, "large", 1, 1, nil)
	e2e.CreateTopic(t, addrs, "next", 1, 1, nil)
	written := 0
	// The first refusal can come while the log still holds files that it is about to delete. Producers retry it.
	e2e.Eventually(t, time.Minute, "the expected capacity", func() error {
		for e2e.Put(t, cl, "large", 500_000) == nil {
			written++
		}
		peak := e2e.Metric(t, n, "go_memstats_sys_bytes")
		if want := least(peak); int64(written)*500_000 < want {
			return fmt.Errorf("full after %d of %d MB, at a peak of %d MiB", written/2, want/1e6, peak>>20)
		}
		return nil
	})
	t.Logf("full after %d MB, at a peak of %d MiB", written/2, e2e.Metric(t, n, "go_memstats_sys_bytes")>>20)
	n.WaitLine(t, "disk full", time.Minute)
	n.Kill()
	n.Restart(t)
	if read := len(e2e.ReadAll(t, addrs, "large")); read != written {
		t.Errorf("read %d of %d records", read, written)
	}
	if _, err := kadm.NewClient(cl).DeleteTopic(e2e.Within(t), "large"); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, time.Minute, "room", func() error { return e2e.Put(t, cl, "next", 500_000) })
}

const memoryTimeout = 10 * time.Minute

// memoryRun is a cluster with little memory, and the records that it has acknowledged.
type memoryRun struct {
	*e2e.Cluster
	t          *testing.T
	memory     int64
	size       int // of a record
	bucket     *e2e.S3Proxy
	topics     []string
	partitions int // of each topic
	sent       int
	acked      map[recordPlace]int
}

type recordPlace struct {
	topic     string
	partition int32
	offset    int64
}

func (r *memoryRun) startCluster(tiered bool) {
	flags := []string{"--enable-fault-injection"}
	var env []string
	var configs map[string]*string
	if tiered {
		r.bucket = e2e.StartS3(r.t).Proxy(r.t)
		flags = append(flags, "--object-store", r.bucket.URL("memory"))
		env, configs = r.bucket.Env(), e2e.TieredConfigs("segment.ms", "1000")
	}
	r.Cluster = e2e.NewCluster(r.t, 3, flags...)
	for _, n := range r.Nodes {
		n.Env = env
		limitMemory(r.t, n, r.memory)
	}
	r.start(r.Nodes...)
	const internal = 150
	r.createTopics(budget.Budget{Bytes: r.memory}.MaxReplicas()-internal, configs)
}

func (r *memoryRun) start(nodes ...*e2e.Node) {
	for _, n := range nodes {
		launchWatched(r.t, n, r.memory)
	}
	for _, n := range nodes {
		n.WaitLine(r.t, e2e.ReadyLine, memoryTimeout)
	}
	r.done("started")
}

func (r *memoryRun) createTopics(partitions int, configs map[string]*string) {
	topics := partitions/1000 + 1
	r.partitions, r.acked = partitions/topics, map[recordPlace]int{}
	for i := range topics {
		r.topics = append(r.topics, fmt.Sprint("t", i))
		e2e.CreateTopic(r.t, r.Addrs(), r.topics[i], int32(r.partitions), int16(len(r.Nodes)), configs)
	}
	r.done("created")
}

// write sends a quarter more than a node's memory, to the partitions in turn, as fast as it is acknowledged.
func (r *memoryRun) write() {
	cl := e2e.Client(r.t, r.Addrs()[:1], kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(time.Second),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(1<<20), kgo.MaxBufferedBytes(32<<20),
		kgo.BrokerMaxWriteBytes(2<<20))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), memoryTimeout)
	defer cancel()
	var mu sync.Mutex
	var failure error
	for range int(r.memory/4*5) / r.size {
		value := r.sent
		r.sent++
		record := &kgo.Record{Topic: r.topics[value%len(r.topics)], Partition: int32(value / len(r.topics) % r.partitions),
			Value: e2e.Payload(int64(value), r.size)}
		cl.Produce(ctx, record, func(x *kgo.Record, err error) {
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failure = err
				return
			}
			r.acked[recordPlace{x.Topic, x.Partition, x.Offset}] = value
		})
	}
	err := cl.Flush(ctx)
	mu.Lock()
	defer mu.Unlock()
	if len(r.acked) != r.sent {
		r.t.Fatalf("%d of %d records were acknowledged: %v, %v", len(r.acked), r.sent, err, failure)
	}
	r.done("written")
}

// done logs the end of a phase.
func (r *memoryRun) done(phase string) {
	r.t.Helper()
	r.t.Log(time.Now().Format(time.TimeOnly), phase)
}

// writeWith writes while a node has some injected faults.
func (r *memoryRun) writeWith(n *e2e.Node, faults ...string) {
	for _, fault := range faults {
		if code, answer := post(r.t, n, "application/json", `{"for":"1h",`+fault+`}`); code >= http.StatusMultipleChoices {
			r.t.Fatalf("%s: %d %s", fault, code, answer)
		}
	}
	r.write()
	request, _ := http.NewRequest(http.MethodDelete, "http://"+n.MetricsAddr()+"/faults", nil)
	response, err := e2e.Web.Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	_ = response.Body.Close()
}

// verify waits until all replicas are in sync, and reads every acknowledged record.
func (r *memoryRun) verify() {
	cl := e2e.Client(r.t, r.Addrs(), kgo.MetadataMinAge(time.Second))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), memoryTimeout)
	defer cancel()
	for ticks := time.Tick(time.Second); !r.inSync(ctx, cl); <-ticks {
		r.checkNodes(ctx)
	}
	r.done("in sync")
	for cl.AddConsumeTopics(r.topics...); len(r.acked) > 0; r.checkNodes(ctx) {
		cl.PollFetches(ctx).EachRecord(func(x *kgo.Record) {
			at := recordPlace{x.Topic, x.Partition, x.Offset}
			if value, ok := r.acked[at]; !ok || !bytes.Equal(x.Value, e2e.Payload(int64(value), r.size)) {
				r.t.Fatalf("wrong record at %v", at)
			}
			delete(r.acked, at)
		})
	}
	r.done("read")
	for _, n := range r.Nodes {
		if e2e.Metric(r.t, n, "chronik_memory_pressure_total") > 0 {
			other := func(line string) bool { return !strings.Contains(line, "heap") }
			r.t.Errorf("node %d needed the backstop: %q", n.ID, slices.DeleteFunc(n.Lines(), other))
		}
	}
}

func (r *memoryRun) inSync(ctx context.Context, cl *kgo.Client) bool {
	m, err := kadm.NewClient(cl).Metadata(ctx, r.topics...)
	replicas := 0
	m.Topics.EachPartition(func(p kadm.PartitionDetail) { replicas += len(p.ISR) })
	return err == nil && replicas == len(r.Nodes)*len(r.topics)*r.partitions
}

// checkNodes fails the test if a node has ended, or the time is up.
func (r *memoryRun) checkNodes(ctx context.Context) {
	r.t.Helper()
	for _, n := range r.Nodes {
		select {
		case <-n.Done:
			r.t.Fatalf("node %d has ended: %v", n.ID, n.Cmd.ProcessState)
		case <-ctx.Done():
			r.t.Fatalf("timeout with %d records unread", len(r.acked))
		default:
		}
	}
}
