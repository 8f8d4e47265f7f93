//go:build e2e

package wire

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// frame puts the length in front.
func frame(payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

func header(key, version int16, flexible bool) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(key))
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	b = binary.BigEndian.AppendUint32(b, 1)
	b = append(b, 0, 1, 'x')
	if flexible {
		b = append(b, 0)
	}
	return b
}

func descriptors(t testing.TB, pid int) int {
	t.Helper()
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, fd := range list { // the log opens its next file some time after the start
		if target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%s", pid, fd.Name())); !strings.Contains(target, "/wal/") {
			n++
		}
	}
	return n
}

// TestHostileBytes checks that after any bytes the connection is answered or closed, and other clients are
// served.
func TestHostileBytes(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "fine", 1, 1, nil)
	tagBomb := append(header(18, 3, true), 1, 1, 0xff, 0xff, 0xff, 0xff, 0x0f)
	zeros := append(append(header(0, 8, false), 0, 0, 0, 1), make([]byte, 8<<20)...) // a Produce with acks=1, and much behind it
	attacks := map[string][]byte{
		"tag bomb":            frame(tagBomb),
		"eight MiB of zeros":  frame(zeros),
		"negative length":     {0xff, 0xff, 0xff, 0xff},
		"length beyond limit": {0x7f, 0xff, 0xff, 0xff},
		"unknown key":         frame(header(999, 0, false)),
		"unknown version":     frame(header(0, 99, false)),
		"key of a broker":     frame(header(4, 0, false)),
		"empty frame":         frame(nil),
		"half a header":       frame([]byte{0, 3}),
		"http":                []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
		"trailing bytes":      frame(append(header(18, 0, false), 1, 2, 3)),
		"cut length":          {0, 0},
		"cut frame":           frame(header(18, 0, false))[:9],
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 300 {
		b := header(int16(rng.IntN(80)), int16(rng.IntN(14)), rng.IntN(2) == 0)
		for range rng.IntN(200) {
			b = append(b, byte(rng.IntN(256)))
		}
		attacks[fmt.Sprintf("noise %d", i)] = frame(b)
	}
	before := e2e.CPU(t, n.Cmd.Process.Pid)
	for name, bytes := range attacks {
		c, err := net.Dial("tcp", n.Addr)
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(10 * time.Second))
		if _, err := c.Write(bytes); err == nil {
			// What is whole has an answer or ends the connection, while the stranger listens. Who sends half of something may go
			// on; once he does not, his connection ends.
			var first [1]byte
			if !strings.HasPrefix(name, "cut ") {
				_, err = c.Read(first[:])
			}
			if c, ok := c.(*net.TCPConn); ok {
				_ = c.CloseWrite()
			}
			if err == nil {
				_, err = io.Copy(io.Discard, c)
			}
			if errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s: neither an answer nor an end", name)
			}
		}
		c.Close()
	}
	if used := e2e.CPU(t, n.Cmd.Process.Pid) - before; used > 500 && suite.Timed(t) {
		t.Errorf("%d attacks cost %d0 ms of CPU", len(attacks), used)
	}
	if m := e2e.RSS(t, n.Cmd.Process.Pid); m > 400<<20 {
		t.Errorf("%d MiB of memory after the attacks", m>>20)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	cl := e2e.Client(t, []string{n.Addr}, kgo.DefaultProduceTopic("fine"))
	defer cl.Close()
	if err := cl.ProduceSync(ctx, kgo.StringRecord("still here")).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// TestBadBatches checks that each bad batch gets Kafka's error, and that nothing of it is stored.
func TestBadBatches(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "strict", 1, 1, nil)
	good := goodBatch()
	change := func(f func(b []byte)) []byte {
		b := bytes.Clone(good)
		f(b)
		return b
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	cl := e2e.Client(t, []string{n.Addr}, kgo.MaxVersions(kversion.V3_0_0())) // topics by name
	defer cl.Close()
	for name, x := range map[string]struct {
		raw  []byte
		want int16
	}{
		"crc":          {change(func(b []byte) { b[17] ^= 1 }), 2},
		"flipped byte": {change(func(b []byte) { b[len(b)-1] ^= 1 }), 2},
		"magic 1":      {change(func(b []byte) { b[16] = 1 }), 87},
		"two batches":  {append(bytes.Clone(good), good...), 87},
		"length":       {change(func(b []byte) { b[11] = 5 }), 2},
		"nothing":      {[]byte{}, 87},
		"cut":          {good[:len(good)-3], 87},
	} {
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks, req.TimeoutMillis = 9, -1, 5000
		topic := kmsg.NewProduceRequestTopic()
		topic.Topic = "strict"
		p := kmsg.NewProduceRequestTopicPartition()
		p.Records = x.raw
		topic.Partitions = append(topic.Partitions, p)
		req.Topics = append(req.Topics, topic)
		r, err := cl.Broker(1).Request(ctx, req)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if code := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; code != x.want {
			t.Errorf("%s: code %d, want %d", name, code, x.want)
		}
	}
	if all := e2e.ReadAll(t, []string{n.Addr}, "strict"); len(all) != 0 {
		t.Fatalf("%d records were stored", len(all))
	}
}

func goodBatch() []byte {
	rec := []byte{16, 0, 0, 0, 1, 4, 'o', 'k', 0}
	rec[0] = byte(len(rec)-1) << 1
	b := make([]byte, 61)
	binary.BigEndian.PutUint32(b[8:], uint32(61-12+len(rec)))
	b[16] = 2
	binary.BigEndian.PutUint64(b[27:], uint64(time.Now().UnixMilli()))
	binary.BigEndian.PutUint64(b[35:], uint64(time.Now().UnixMilli()))
	for i := 43; i < 57; i++ {
		b[i] = 0xff
	}
	binary.BigEndian.PutUint32(b[57:], 1)
	b = append(b, rec...)
	binary.BigEndian.PutUint32(b[17:], e2e.Crc32c(b[21:]))
	return b
}

// TestIdleConnections checks that 10,000 connections (or CHRONIK_COUNT) take few resources, and none once they
// are closed.
func TestIdleConnections(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	count := suite.Count(t, 10_000, 10_000)
	e2e.RaiseLimit(t, uint64(count)+2000)
	n := e2e.StartStandalone(t)
	pid := n.Cmd.Process.Pid
	fresh := held(t, n)
	warm(t, n.Addr, 200) // pools and heap settle
	before := e2e.RSS(t, pid)
	conns := connections(t, n.Addr, count)
	each := (e2e.RSS(t, pid) - before) / int64(count)
	used := e2e.CPU(t, pid)
	idle := time.NewTimer(3 * time.Second)
	<-idle.C
	used = e2e.CPU(t, pid) - used
	t.Logf("%d idle connections: %d bytes each, %d0 ms of CPU in 3 s", count, each, used)
	if each > 40<<10 {
		t.Errorf("an idle connection costs %d bytes", each)
	}
	if used > 30 && suite.Timed(t) {
		t.Errorf("idle connections cost %d0 ms of CPU in 3 s", used)
	}
	gone := func(heap int64) (now holding) {
		t.Helper()
		for _, c := range conns {
			c.Close()
		}
		e2e.Eventually(t, 60*time.Second, "what connections held is given back", func() error {
			now = held(t, n)
			if now.files > fresh.files+fresh.files/20+2 || now.goroutines > fresh.goroutines+fresh.goroutines/20+2 || now.heap > heap+heap/20 {
				return fmt.Errorf("%+v, at first %+v", now, fresh)
			}
			return nil
		})
		t.Logf("after they closed: %+v, at first %+v", now, fresh)
		return now
	}
	// Tables keep the room that they once needed; as many connections again need no more.
	first := gone(1 << 40)
	conns = connections(t, n.Addr, count)
	gone(first.heap)
}

// connections opens so many, each with an answer to its first request.
func connections(t testing.TB, addr string, count int) []net.Conn {
	t.Helper()
	hello := frame(header(18, 0, false))
	conns := make([]net.Conn, count)
	from := byte(1 + rand.IntN(250))
	for i := range conns {
		// The loopback network has many addresses: one has too few ports, and where few are left the system takes long to find them.
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, from, byte(i/4000), 1)}}
		c, err := d.Dial("tcp", "127.0.0.1:"+strings.TrimPrefix(addr, "localhost:"))
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		conns[i] = c
		if _, err := c.Write(hello); err != nil {
			t.Fatal(err)
		}
		var size [4]byte
		if _, err := io.ReadFull(c, size[:]); err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint32(size[:]))); err != nil {
			t.Fatal(err)
		}
	}
	return conns
}

// holding is what a node holds.
type holding struct{ files, goroutines, heap int64 }

// held is what a node holds once all memory is collected that nobody needs.
func held(t testing.TB, n *e2e.Node) holding {
	t.Helper()
	for range 2 { // pools forget at the second time
		if _, err := n.Get("/debug/pprof/heap?gc=1"); err != nil {
			t.Fatal(err)
		}
	}
	return holding{int64(descriptors(t, n.Cmd.Process.Pid)), e2e.Metric(t, n, "go_goroutines"), e2e.Metric(t, n, "go_memstats_heap_alloc_bytes")}
}

// warm opens and closes some connections.
func warm(t *testing.T, addr string, n int) {
	for range n {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
}

// TestConnectionLimits checks max.connections and connections.max.idle.ms.
func TestConnectionLimits(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, "max.connections=5", "connections.max.idle.ms=1000"))
	var conns []net.Conn
	for range 5 {
		c, err := net.Dial("tcp", n.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		conns = append(conns, c)
	}
	sixth, err := net.Dial("tcp", n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer sixth.Close()
	for i, c := range append([]net.Conn{sixth}, conns...) {
		_ = c.SetReadDeadline(time.Now().Add(10 * time.Second))
		if _, err := c.Read(make([]byte, 1)); err != io.EOF && !strings.Contains(fmt.Sprint(err), "reset") {
			t.Fatalf("connection %d: %v", i, err)
		}
	}
}

// TestDescriptorsLeft checks that connections that clients never close take no file descriptor that the log
// needs for its next file.
func TestDescriptorsLeft(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "t", 1, 1, nil)
	cl := e2e.Client(t, []string{n.Addr}, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordDeliveryTimeout(10*time.Second), kgo.DisableIdempotentWrite())
	defer cl.Close()
	write := func(size int) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: make([]byte, size)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write(1)
	const limit = 200
	if err := e2e.LimitOpenFiles(n.Cmd.Process.Pid, limit); err != nil {
		t.Fatal(err)
	}
	for range limit {
		c, err := net.Dial("tcp", n.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	for range 300 { // more than the log has files for
		write(900_000)
	}
	e2e.Eventually(t, 20*time.Second, "some are refused", func() error {
		if e2e.Metric(t, n, "chronik_connections_refused_total") == 0 {
			return errors.New("none yet")
		}
		return nil
	})
}
