//go:build e2e

package clients

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// feeder writes lines of words at a steady pace and knows how often it has written each word.
type feeder struct {
	stop    context.CancelFunc
	running sync.WaitGroup
	words   map[string]int
	err     error
}

func feed(t testing.TB, addrs []string) *feeder {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	f := &feeder{stop: cancel, words: map[string]int{}}
	cl := e2e.Client(t, addrs, kgo.DefaultProduceTopic("lines"))
	f.running.Go(func() {
		defer cl.Close()
		tick := time.NewTicker(10 * time.Millisecond)
		defer tick.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			line := []string{fmt.Sprint("w", i%17), fmt.Sprint("w", i%5), fmt.Sprint("x", i%3)}
			r := &kgo.Record{Key: fmt.Appendf(nil, "%d", i), Value: []byte(strings.Join(line, " "))}
			if f.err = cl.ProduceSync(context.Background(), r).FirstErr(); f.err != nil {
				return
			}
			for _, w := range line {
				f.words[w]++
			}
			<-tick.C
		}
	})
	t.Cleanup(func() { // the brokers may be gone already, and what is under way would wait for them
		cancel()
		cl.Close()
		f.running.Wait()
	})
	return f
}

func (f *feeder) end(t testing.TB) map[string]int {
	t.Helper()
	f.stop()
	f.running.Wait()
	if f.err != nil {
		t.Fatalf("feeding: %v", f.err)
	}
	return f.words
}

// TestStreams: Kafka Streams counts words exactly once on a cluster, while the application and the brokers are killed.
func TestStreams(t *testing.T) {
	suite.Require(t, suite.Extended) // TestStreamsGroup runs the same workload
	t.Parallel()
	streamsUnderKills(t, e2e.StartCluster(t, 3), func() {})
}

// streamsUnderKills calls look when everything is counted, while the application still runs.
func streamsUnderKills(t *testing.T, c *e2e.Cluster, look func(), settings ...string) {
	e2e.Classpath(t)
	e2e.CreateTopic(t, c.Addrs(), "lines", 3, 3, nil)
	e2e.CreateTopic(t, c.Addrs(), "counts", 2, 3, nil)
	dir := t.TempDir()
	var apps [2]*e2e.Process
	// Who was killed goes on elsewhere, from the changelogs: RocksDB does not open what was cut off while it was made.
	lives := 0
	start := func(i int) {
		lives++
		apps[i] = e2e.StartWordCount(t, c.Bootstrap(), filepath.Join(dir, fmt.Sprint(lives)), settings...)
	}
	for i := range apps {
		start(i)
	}
	f := feed(t, c.Addrs())
	for _, a := range apps {
		a.WaitLine(t, "state RUNNING", time.Minute)
	}
	rounds := suite.Size(t, 1, 3)
	out := e2e.Client(t, c.Addrs(), kgo.ConsumeTopics("counts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer out.Close()
	progress := func() { // beyond what there is already
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		since := time.Now()
		for moved := false; !moved; {
			out.PollFetches(ctx).EachRecord(func(r *kgo.Record) { moved = moved || r.Timestamp.After(since) })
			if ctx.Err() != nil {
				t.Fatal("no count was committed for a minute")
			}
		}
	}
	for round := range rounds {
		progress()
		apps[0].Kill()
		start(0)
		c.Nodes[round%3].Kill()
		progress()
		c.Nodes[round%3].Restart(t)
		apps[0].WaitLine(t, "state RUNNING", time.Minute)
	}
	want := f.end(t)
	e2e.AwaitCounts(t, c.Addrs(), want, 90*time.Second)
	look()
	for _, a := range apps {
		a.Signal(syscall.SIGTERM)
		a.WaitLine(t, "closed true", time.Minute)
	}
}
