//go:build e2e

package main

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

// TestProduceGoesOnWhenLeadersMove stops a leader under load, and starts it again. The run must report what
// was refused, get every send acknowledged, and read back every acknowledged record.
func TestProduceGoesOnWhenLeadersMove(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	for name, rate := range map[string]int{"open loop": 100, "closed loop": 0} {
		o := options{bootstrap: strings.Join(c.Addrs(), ","), topic: strings.ReplaceAll(name, " ", "-"), partitions: 6, rf: 3, batch: 1024, record: 1024, codec: "none",
			connections: 3, inFlight: 5, acks: -1, rate: rate, verify: true, duration: 10 * time.Second}
		if err := prepare(o); err != nil {
			t.Fatal(err)
		}
		var r result
		done := make(chan error)
		go func() {
			var err error
			r, err = produce(o, newMeter(o))
			done <- err
		}()
		leader := leaderUnderLoad(t, o)
		if err := c.StopNode(leader); err != nil {
			t.Fatal(err)
		}
		if err := c.Restart(leader); err != nil {
			t.Fatal(err)
		}
		if err := <-done; err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if r.Refusals() == 0 || r.Late > 0 || r.Verified == 0 {
			t.Errorf("%s: refused %v, %d late, %d verified", name, r.Refused, r.Late, r.Verified)
		}
		t.Logf("%s: %d batches, p99 %.0f ms, at most %.0f ms; refused %v", name, r.Batches, r.P99, r.Max, r.Refused)
	}
}

// TestConsumeGoesOnWhenLeadersMove stops a leader while its partitions are read. The run must report that,
// and continue with the next leader until its end.
func TestConsumeGoesOnWhenLeadersMove(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	o := options{bootstrap: strings.Join(c.Addrs(), ","), topic: "read", partitions: 6, rf: 3, batch: 16384, record: 1024, codec: "none",
		connections: 3, inFlight: 5, acks: -1, rate: 200, duration: time.Second, from: "start"}
	if err := prepare(o); err != nil {
		t.Fatal(err)
	}
	if _, err := produce(o, newMeter(o)); err != nil {
		t.Fatal(err)
	}
	leader := leaderUnderLoad(t, o)
	o.rate, o.duration = 0, 8*time.Second
	m := newMeter(o)
	var r result
	done := make(chan error)
	go func() {
		var err error
		r, err = consume(o, m)
		done <- err
	}()
	for m.bytes.Load() == 0 {
		runtime.Gosched()
	}
	if err := c.StopNode(leader); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if last := r.seconds[len(r.seconds)-1]; r.Refusals() == 0 || last.count == 0 {
		t.Errorf("refused %v; in the last second %d fetches", r.Refused, last.count)
	}
	t.Logf("%.0f MB/s, at most %.0f ms; refused %v", r.MBPerSec, r.Max, r.Refused)
}

// leaderUnderLoad returns the leader of a partition, once that has records.
func leaderUnderLoad(t *testing.T, o options) int {
	t.Helper()
	ts, err := leaders(o)
	if err != nil {
		t.Fatal(err)
	}
	cl, err := dial(o, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.topic: {ts[0].partition: kgo.NewOffset().AtStart()}}))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	return int(ts[0].node)
}
