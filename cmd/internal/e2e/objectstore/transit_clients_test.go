//go:build e2e

package objectstore

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestTransitClientsOnS3(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	for _, mode := range transitModes {
		t.Run(mode, func(t *testing.T) { transitClients(t, transitS3(t, e2e.StartS3(t)), mode) })
	}
}

func TestTransitClientsOnAzurite(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	for _, mode := range transitModes {
		t.Run(mode, func(t *testing.T) { transitClients(t, transitAzurite(t), mode) })
	}
}

// TestTransitDrainsABacklog has Java's default producer send 50 MB to one partition. Through the store alone, most of its
// records would expire.
func TestTransitDrainsABacklog(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	e2e.Classpath(t)
	r := startTransit(t, transitS3(t, e2e.StartS3(t)), "all", 3)
	e2e.CreateTopic(t, r.Addrs(), "backlog", 1, 3, e2e.ReplicationMode("all"))
	out, err := e2e.Java(t, 5*time.Minute, "", "kafka-producer-perf-test", "--bootstrap-server", r.Bootstrap(), "--topic", "backlog",
		"--throughput", "-1", "--num-records", "50000", "--record-size", "1000")
	if stored := len(e2e.ReadAll(t, r.Addrs(), "backlog")); err != nil || stored != 50_000 {
		t.Errorf("%d records are stored: %v\n%s", stored, err, out)
	}
	if e2e.SeriesTotal(t, transitFallbacks+`{cause="producer_waits"`, r.Nodes...) == 0 {
		t.Errorf("the backlog ended without a trial; fallbacks: %v", e2e.Series(t, transitFallbacks, r.Nodes...))
	}
	r.verify()
}

// transitClients runs Java and librdkafka, with and without transactions, beside franz-go while the store fails in every
// way and a node is killed. Their own traffic is too little for a node to use the store.
func transitClients(t *testing.T, store transitStore, mode string) {
	e2e.Classpath(t)
	e2e.Needs(t, "python3")
	r := startTransit(t, store, mode, 3)
	stop := filepath.Join(t.TempDir(), "stop")
	var programs []numbered
	for _, client := range []string{"java", "librdkafka"} {
		for _, kind := range []string{"plain", "transactions"} {
			programs = append(programs, r.startNumbered(client, kind, stop))
		}
	}
	awaitAll := func() {
		for _, p := range programs {
			saved := fmt.Sprintf("chronik_rack_saved_bytes_total{topic=%q", p.topic)
			r.awaitRise(saved, e2e.SeriesTotal(t, saved, r.Nodes...), 32<<10)
		}
	}
	awaitAll()
	r.checkObject()

	began := r.load.History.Now()
	r.failStore("down", "hangs", "refuses", "full")
	slowest := r.slowest(began)
	t.Logf("while the store failed, a record of franz-go waited up to %v", slowest)
	if usual := map[string]time.Duration{"all": time.Second}[mode]; suite.Timed(t) && slowest > usual+2*time.Second {
		t.Error("that is over 2 s longer than usual")
	}
	awaitAll()
	r.killLeader()
	awaitAll()

	if err := os.WriteFile(stop, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, p := range programs {
		p.verify(t)
	}
	r.verify()
	r.awaitNothingLeft()
}

// numbered is Numbered.java or numbered.py. Each prints "sent N" for an acknowledged record that it does not abort,
// "read N" for an intact record that it consumes, "failed" with any error, and "stopped" after its last commit.
type numbered struct {
	*e2e.Process
	topic      string
	idempotent bool
}

func (r *transitRun) startNumbered(client, kind, stop string) numbered {
	p := numbered{topic: client + "-" + kind, idempotent: client == "java" || kind == "transactions"}
	e2e.CreateTopic(r.t, r.Addrs(), p.topic, 1, 3, e2e.ReplicationMode(r.mode))
	args := []string{r.Bootstrap(), p.topic, stop, kind}
	if client == "java" {
		p.Process = e2e.StartProgram(r.t, "Numbered", args...)
	} else {
		script := filepath.Join(e2e.Root(), "testdata", "clients", "numbered.py")
		p.Process = e2e.Start(r.t, p.topic, r.t.TempDir(), nil, "python3", append([]string{"-u", script}, args...)...)
	}
	p.WaitLine(r.t, "^read", time.Minute)
	return p
}

// numbers returns those of the lines that begin with a word. Without idempotence, a retry may repeat and reorder records.
func (p numbered) numbers(t *testing.T, word string) (numbers []int) {
	for _, line := range p.Lines() {
		if strings.HasPrefix(line, "failed") {
			t.Fatalf("%s: %s", p.topic, line)
		}
		if rest, ok := strings.CutPrefix(line, word+" "); ok {
			number, err := strconv.Atoi(rest)
			if err != nil {
				t.Fatalf("%s: %q", p.topic, line)
			}
			numbers = append(numbers, number)
		}
	}
	if p.idempotent {
		return numbers
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

func (p numbered) verify(t *testing.T) {
	p.WaitLine(t, "^(stopped|failed)", time.Minute)
	sent := p.numbers(t, "sent")
	e2e.Eventually(t, time.Minute, "the records of "+p.topic, func() error {
		if read := p.numbers(t, "read"); !slices.Equal(read, sent) {
			return fmt.Errorf("the %d that were read differ from the %d that were sent", len(read), len(sent))
		}
		return nil
	})
	t.Logf("%s: %d records", p.topic, len(sent))
	p.Kill()
}
