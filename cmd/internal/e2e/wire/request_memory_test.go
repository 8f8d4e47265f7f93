//go:build e2e

package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// startWithMemory starts a node that is told its memory. The test fails if it ever uses more.
func startWithMemory(t *testing.T, bytes int64, configs ...string) *e2e.Node {
	t.Helper()
	configs = append(configs, fmt.Sprint("node.memory.bytes=", bytes), "message.max.bytes=60000000")
	n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, configs...))
	t.Cleanup(func() {
		peak := e2e.ProcField(t, n.Cmd.Process.Pid, "status", `VmHWM:\s+(\d+) kB`) << 10
		t.Logf("peak resident memory: %d of %d MiB", peak>>20, bytes>>20)
		if peak > bytes {
			t.Error("the node used more than its memory")
		}
	})
	return n
}

// produceFrame returns a request with one record of size bytes for each of some partitions of topic t.
func produceFrame(acks int16, size int, partitions ...int32) []byte {
	record := batch.Record{Timestamp: kafka.Timestamp(time.Now().UnixMilli()), Value: make([]byte, size)}
	records, topic := batch.Build(batch.Params{}, []batch.Record{record}), kmsg.ProduceRequestTopic{Topic: "t"}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: records})
	}
	req := &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: 600_000, Topics: []kmsg.ProduceRequestTopic{topic}}
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
}

func dialPatiently(t *testing.T, addr string) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(5 * time.Minute))
	return c.(*net.TCPConn)
}

func readResponse(c net.Conn, resp kmsg.Response) error {
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c, body); err != nil {
		return err
	}
	return resp.ReadFrom(body[4:])
}

// produceAll writes a request count times, and then reads the acknowledgements.
func produceAll(c net.Conn, request []byte, count int) error {
	for range count {
		if _, err := c.Write(request); err != nil {
			return err
		}
	}
	for range count {
		resp := &kmsg.ProduceResponse{Version: 7}
		if err := readResponse(c, resp); err != nil {
			return err
		}
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != 0 {
				return fmt.Errorf("error code %d", p.ErrorCode)
			}
		}
	}
	return nil
}

// TestProducersBeyondMemory: clients send more at once than the node has memory, and all of it is acknowledged.
func TestProducersBeyondMemory(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	const partitions = 4
	scale := suite.Size(t, 1, 4)
	n := startWithMemory(t, int64(scale)<<28)
	e2e.CreateTopic(t, []string{n.Addr}, "t", partitions, 1, nil)
	for _, load := range []struct{ clients, requests, size int }{{50 * scale, 5, 1_000_000}, {20, 1, 12_500_000 * scale}} {
		var requests [partitions][]byte
		for p := range requests {
			requests[p] = produceFrame(-1, load.size, int32(p))
		}
		var clients sync.WaitGroup
		for i := range load.clients {
			c := dialPatiently(t, n.Addr)
			clients.Go(func() {
				if err := produceAll(c, requests[i%partitions], load.requests); err != nil {
					t.Errorf("%+v, client %d: %v", load, i, err)
				}
			})
		}
		clients.Wait()
	}
	e2e.AwaitSeries(t, n, "chronik_request_memory_bytes 0")
}

// TestHalfFrames: clients that stop in the middle of a request hold no more than queued.max.request.bytes, and
// others still produce.
func TestHalfFrames(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const limit = 16 << 20
	n := startWithMemory(t, 1<<30, "queued.max.request.bytes="+strconv.Itoa(limit))
	e2e.CreateTopic(t, []string{n.Addr}, "t", 1, 1, nil)
	requests := [][]byte{produceFrame(-1, 1_000_000, 0), produceFrame(-1, 6_000_000, 0)}
	for i := range 200 {
		c, request := dialPatiently(t, n.Addr), requests[i%2]
		go func() { _, _ = c.Write(request[:len(request)/2]) }()
	}
	e2e.Eventually(t, time.Minute, "connections wait for memory", func() error {
		if used := e2e.Metric(t, n, "chronik_request_memory_bytes"); used > limit {
			t.Fatalf("requests take %d bytes", used)
		}
		if waiting := e2e.Metric(t, n, "chronik_connections_waiting_for_memory"); waiting < 150 {
			return fmt.Errorf("%d wait", waiting)
		}
		return nil
	})
	for _, request := range append(requests, produceFrame(-1, 100, 0)) {
		if err := produceAll(dialPatiently(t, n.Addr), request, 1); err != nil {
			t.Fatal(err)
		}
	}
	if evicted := e2e.Metric(t, n, "chronik_connections_evicted_total"); evicted == 0 || evicted > 100 {
		t.Errorf("%d of 200 stalled clients were closed before the others had their turn", evicted)
	}
}

// TestConsumersThatDoNotRead: unread responses take bounded memory, and yield it to a consumer that reads.
func TestConsumersThatDoNotRead(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const records, size = 3, 6_000_000 // more than a socket's buffers take
	n := startWithMemory(t, 256<<20)
	e2e.CreateTopic(t, []string{n.Addr}, "t", 1, 1, nil)
	if err := produceAll(dialPatiently(t, n.Addr), produceFrame(-1, size, 0), records); err != nil {
		t.Fatal(err)
	}
	fetch := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.FetchRequest{
		Version: 4, ReplicaID: -1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{
			{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 50 << 20}}},
		},
	}, 1)
	for range 100 {
		c := dialPatiently(t, n.Addr)
		if _, err := c.Write(fetch); errors.Join(err, c.SetReadBuffer(4096)) != nil {
			t.Fatal(err)
		}
	}
	e2e.Eventually(t, time.Minute, "the memory for responses is used up", func() error {
		if used := e2e.Metric(t, n, "chronik_response_memory_bytes"); used < 2*size {
			return fmt.Errorf("%d bytes", used)
		}
		return nil
	})
	cl := e2e.Client(t, []string{n.Addr}, kgo.ConsumeTopics("t"))
	defer cl.Close()
	for got := 0; got < records; {
		if used := e2e.Metric(t, n, "chronik_response_memory_bytes"); used > 64<<20 {
			t.Fatalf("responses take %d bytes", used)
		}
		fetches := cl.PollFetches(e2e.Within(t))
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		got += fetches.NumRecords()
	}
}

// TestFewDescriptors: with more clients than descriptors, a node still writes the segments of many partitions, and
// accepts clients again when some have left.
func TestFewDescriptors(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "bash")
	limit, partitions := suite.Size(t, 512, 1024), suite.Size(t, 200, 1000)
	n := e2e.StandaloneIn(t, t.TempDir(), "--config", e2e.ConfigFile(t, "node.memory.bytes="+strconv.Itoa(partitions<<20)))
	n.Before = []string{"bash", "-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, limit)}
	n.Restart(t)
	e2e.CreateTopic(t, []string{n.Addr}, "t", int32(partitions), 1, nil)
	producer := dialPatiently(t, n.Addr)
	var idle []net.Conn
	for range limit + limit/10 {
		idle = append(idle, dialPatiently(t, n.Addr))
	}
	for p := range int32(2 * partitions) { // more than the node keeps in memory
		if err := produceAll(producer, produceFrame(-1, 250_000, p%int32(partitions)), 1); err != nil {
			t.Fatalf("request %d: %v\n%v", p, err, n.Tail(3))
		}
	}
	e2e.AwaitSeries(t, n, "chronik_request_memory_bytes 0")
	if e2e.Metric(t, n, "chronik_connections_refused_total") == 0 {
		t.Error("no client was refused")
	}
	for _, c := range idle {
		_ = c.Close()
	}
	e2e.Eventually(t, time.Minute, "a new client produces", func() error {
		return produceAll(dialPatiently(t, n.Addr), produceFrame(-1, 100, 0), 1)
	})
}
