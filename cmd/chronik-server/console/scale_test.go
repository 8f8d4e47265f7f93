package console

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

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
	equal(t, "idle timer was set", r.console.sessions.anonymous.client.idle.Reset(0), true)
	poll, deadline := time.Tick(5*time.Millisecond), time.After(time.Minute)
	for connections() > 0 {
		select {
		case <-poll:
		case <-deadline:
			t.Fatal("the idle client stays connected")
		}
	}
}

func TestLargeCluster(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	const topics = 5000 // of two partitions, each with a group
	r := start(t, config.Settings{Kafka: map[string]string{"node.memory.bytes": "8589934592"}})
	adm := kadm.NewClient(r.client(credential{}))
	var names []string
	for i := range topics {
		names = append(names, fmt.Sprint("t", i))
	}
	for batch := range slices.Chunk(names, 250) {
		created, err := adm.CreateTopics(t.Context(), 2, 1, nil, batch...)
		check(t, err)
		check(t, created.Error())
	}
	for _, name := range names {
		var offsets kadm.Offsets
		offsets.AddOffset(name, 0, 0, -1)
		check(t, adm.CommitAllOffsets(t.Context(), name, offsets))
	}

	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	r.console = New(r.console.Options)
	unused := heap() - before
	if t.Logf("an unused console holds %d bytes", max(unused, 0)); unused > 5e6 {
		t.Error("that is more than 5 MB")
	}
	for _, path := range []string{"/overview", "/topics", "/topics?q=t1&page=1", "/topics/t1/partitions",
		"/topics/t1/records", "/groups", "/groups?q=t1&page=1", "/group?id=t1", "/clients"} {
		began := time.Now()
		size := len(r.expect(200, "GET "+path, ""))
		took := time.Since(began)
		if t.Logf("%-24s %6d bytes in %v", path, size, took.Round(time.Millisecond)); size > 64<<10 {
			t.Errorf("%s is not paged", path)
		}
		if suite.Timed(t) && took > time.Second {
			t.Errorf("%s took more than a second", path)
		}
	}
}
