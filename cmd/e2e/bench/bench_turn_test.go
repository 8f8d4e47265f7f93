package bench

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"chronik/cmd/e2e"
)

// benchTurn is one side's part of a round.
type benchTurn struct {
	name, side string
	measure    func(*turnRun)
}

// turnRun is a turn in progress.
type turnRun struct {
	run        *benchRun
	t          *testing.T
	name, side string
	nodeCount  int
	broker     competitor
	nodes      []*e2e.Node // nil for Kafka
	values     []turnValue
}

type turnValue struct {
	figure string
	value  float64
}

func (r *turnRun) record(figure string, value float64) {
	r.values = append(r.values, turnValue{figure, value})
}

// start gives the turn its broker: new nodes with empty directories, or the running Kafka, which has no topics.
func (r *turnRun) start() {
	switch {
	case r.side == sideKafka:
		r.broker = kafkaSide(r.side, r.run.kafka...)
	case r.nodeCount > 1:
		r.nodes = e2e.StartCluster(r.t, r.nodeCount).Nodes
	default:
		n := e2e.StandaloneIn(r.t, filepath.Join(r.t.TempDir(), "data"))
		if r.side == sideRelease {
			n.Program = r.run.release
		}
		n.Restart(r.t)
		r.nodes = []*e2e.Node{n}
	}
	if r.nodes != nil {
		r.broker = ourSide(r.nodes...)
	}
	r.guardSpace()
}

// startWarm is start for short measurements, which must not include how a new node prepares its first log files.
// The data stays: deleting it would leave files to recycle.
func (r *turnRun) startWarm() {
	r.start()
	if r.nodes != nil {
		r.create("warm-up", 16, nil)
		r.fill("warm-up", 64<<10, 300e6)
		r.awaitIdle()
	}
}

// guardSpace kills the broker, and so ends the turn, before the disk is full.
func (r *turnRun) guardSpace() {
	var processes []*e2e.Process
	for _, n := range r.nodes {
		processes = append(processes, n.Process)
	}
	for _, k := range r.run.kafka {
		processes = append(processes, k.Process)
	}
	var wg sync.WaitGroup
	r.t.Cleanup(wg.Wait)
	wg.Go(func() {
		if err := watchSpace(r.t.Context(), r.run.dir, benchReserve); err != nil {
			r.t.Error(err)
			for _, p := range processes {
				p.Kill()
			}
		}
	})
}

// create creates a topic that lasts for the turn.
func (r *turnRun) create(topic string, partitions int32, configs map[string]*string) {
	r.broker.create(r.t, topic, partitions, configs)
	if r.side == sideKafka {
		r.t.Cleanup(func() {
			if !r.t.Failed() {
				r.broker.remove(r.t, topic)
			}
		})
	}
}

func (r *turnRun) tryLoad(mode, topic string, args ...string) (e2e.Figures, error) {
	args = slices.Concat(args, []string{"--topic", topic})
	return e2e.RunBench(r.t, r.run.tool, mode, r.broker.addr, r.broker.pids, args...)
}

func (r *turnRun) load(mode, topic string, args ...string) e2e.Figures {
	r.t.Helper()
	f, err := r.tryLoad(mode, topic, args...)
	if err != nil {
		r.t.Fatal(err)
	}
	return f
}

// seconds returns how long to measure, given the full method's time.
func (r *turnRun) seconds(standard int) int { return cmp.Or(r.run.seconds, standard) }

// produce measures producers for some seconds, after one more that does not count.
func (r *turnRun) produce(topic string, batch, seconds int, args ...string) (f e2e.Figures) {
	seconds = r.seconds(seconds)
	r.profile("", seconds+1, func() {
		f = r.load("produce", topic,
			append(args, "--batch", fmt.Sprint(batch), "--duration", fmt.Sprintf("%ds", seconds))...)
	})
	return f
}

// fill produces a fixed amount at full speed.
func (r *turnRun) fill(topic string, batch int, bytes int64) e2e.Figures {
	return r.load("produce", topic, "--batch", fmt.Sprint(batch), "--bytes", fmt.Sprint(bytes))
}

func (r *turnRun) awaitIdle() {
	for _, pid := range r.broker.pids {
		awaitNoWrites(r.t, pid, time.Second)
	}
}

var notInFileNames = regexp.MustCompile(`\W+`)

// profile runs work. If profiles are wanted, it saves the first node's CPU profile of the first seconds.
func (r *turnRun) profile(part string, seconds int, work func()) {
	if r.run.profiles == "" || r.side != sideChronik {
		work()
		return
	}
	name := r.name
	if part != "" {
		name += " " + part
	}
	file := filepath.Join(r.run.profiles, notInFileNames.ReplaceAllString(name, "-")+".pprof")
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		raw, err := cpuProfile(r.nodes[0], seconds)
		if err == nil {
			err = os.MkdirAll(r.run.profiles, 0o755)
		}
		if err == nil {
			err = os.WriteFile(file, raw, 0o644)
		}
		if err != nil {
			r.t.Error(err)
		}
	})
	work()
}
