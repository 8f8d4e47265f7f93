//go:build e2e

package console

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors"
	"chronik/actors/actortest/suite"
	"chronik/protocol/config"
)

// TestUnusedConsoleIsIdle: it has no Kafka connection before the first request, and none after the idle timer.
func TestUnusedConsoleIsIdle(t *testing.T) {
	t.Parallel()
	r := start(t, config.Settings{})
	connections := func() (n int) {
		for range r.console.Node.View.Connections.Range {
			n++
		}
		return n
	}
	r.expect(200, "GET //", "")
	r.expect(200, "GET /session", "")
	equal(t, "connections before use", connections(), 0)
	r.expect(200, "GET /overview", "")
	equal(t, "connected", connections() > 0, true)
	equal(t, "idle timer was set", r.console.clients.open[credential{}].idle.Reset(0), true)
	poll(t, "the idle client to disconnect", func() bool { return connections() == 0 })
}

// idleCost is what a node uses while nothing happens.
type idleCost struct {
	heap            int64
	percent         float64 // of a core
	replicaMessages int
	awake           float64 // the most replicas at a time
}

func cpuTime(t *testing.T) time.Duration {
	var u syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// measureIdle begins with a garbage collection, so that the periodic one falls into no window.
func measureIdle(t *testing.T, node *actors.Node, window time.Duration) (c idleCost) {
	awake := node.Metrics.GetOrCreateGauge("chronik_replicas_awake", nil)
	debug.FreeOSMemory()
	node.Runtime.Watch.Start()
	before, tick := cpuTime(t), time.Tick(250*time.Millisecond)
	for range window / (250 * time.Millisecond) {
		<-tick
		c.awake = max(c.awake, awake.Get())
	}
	c.percent = 100 * (cpuTime(t) - before).Seconds() / window.Seconds()
	for _, a := range node.Runtime.Watch.Stop() {
		if a.Kind == actors.KindReplica {
			c.replicaMessages += a.Received
		}
	}
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	c.heap = int64(m.HeapAlloc)
	return c
}

// fullHistory is the largest that an hour can leave: every bucket has a count in every period.
func fullHistory() *history {
	h, r := &history{}, reading{at: time.Now()}
	for range time.Hour / sampleEvery {
		for i := range r.produce {
			r.produce[i]++
			r.fsync[i]++
		}
		r.at = r.at.Add(sampleEvery)
		h.add(r)
	}
	return h
}

// populate creates topics of two partitions, each with a group that lags by one record.
func populate(t *testing.T, r *rig, topics int) {
	cl := r.client(credential{}, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	defer cl.Close()
	adm := kadm.NewClient(cl)
	var names []string
	for i := range topics {
		names = append(names, fmt.Sprint("t", i))
	}
	for batch := range slices.Chunk(names, 250) {
		created, err := adm.CreateTopics(t.Context(), 2, 1, nil, batch...)
		check(t, cmp.Or(err, created.Error()))
		var records []*kgo.Record
		var commits sync.WaitGroup
		for _, name := range batch {
			records = append(records, &kgo.Record{Topic: name, Value: []byte("v")})
			commits.Go(func() {
				var offsets kadm.Offsets
				offsets.AddOffset(name, 0, 0, -1)
				if err := adm.CommitAllOffsets(t.Context(), name, offsets); err != nil {
					t.Error(err)
				}
			})
		}
		commits.Wait()
		check(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	}
}

// TestLargeCluster measures one node without its console, then with an unused one, and then the requests of each page.
// With -short it has a tenth of the size.
func TestLargeCluster(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	topics, window := 5000, time.Minute // a window is a multiple of the lag monitor's interval
	if testing.Short() {
		topics, window = 500, 15*time.Second
	}
	r := start(t, config.Settings{Console: config.ConsoleOff})
	node := r.console.Node
	populate(t, r, topics)
	<-time.After(20 * time.Second) // records move to segments, and the lag monitor measures once
	off := measureIdle(t, node, window)

	options, settings := r.console.Options, *r.console.Settings
	settings.Console, options.Settings = config.ConsoleOn, &settings
	r.console = New(options)
	hour := fullHistory()
	on := measureIdle(t, node, window)
	runtime.KeepAlive(hour)
	for name, c := range map[string]idleCost{"off": off, "on": on} {
		t.Logf("console %-3s heap %.2f MB, %.3f %% of a core, %d messages to replicas, at most %v awake", name,
			float64(c.heap)/1e6, c.percent, c.replicaMessages, c.awake)
	}
	// The node's own periodic work wakes replicas in bursts, so the messages are compared and not the gauge.
	if on.heap-off.heap > 5e6 || on.replicaMessages > off.replicaMessages+topics/10 {
		t.Error("an unused console takes more than 5 MB, or disturbs idle replicas")
	}
	if suite.Timed(t) && on.percent-off.percent > 0.1 {
		t.Error("an unused console takes more than 0.1 % of a core")
	}

	for _, path := range []string{"/overview", "/history", "/doctor", "/topics", "/topics?q=t1&page=1",
		"/topics/t1/partitions", "/topics/t1/configs", "/topics/t1/records", "/groups", "/groups?q=t1&page=1",
		"/group?id=t1", "/group/lag?id=t1", "/clients", "/acls", "/latency", "/actors", "/reassignments"} {
		began := time.Now()
		body := r.expect(200, "GET "+path, "")
		took := time.Since(began)
		t.Logf("%-24s %6d bytes in %v", path, len(body), took.Round(time.Millisecond))
		if len(body) > 64<<10 {
			t.Errorf("%s is not paged", path)
		}
		if strings.Contains(body, `"missing":["`) {
			t.Errorf("%s is incomplete: %.300s", path, body[strings.Index(body, `"missing"`):])
		}
		if suite.Timed(t) && took > time.Second {
			t.Errorf("%s took more than a second", path)
		}
	}
}
