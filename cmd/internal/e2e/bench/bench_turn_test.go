//go:build e2e

package bench

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"chronik/cmd/internal/e2e"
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
		r.guardSpace()
	case r.side == sideRelease:
		c := e2e.NewCluster(r.t, r.nodeCount)
		c.StartAll(r.t, lastRelease.OptimizedBinary(r.t))
		r.use(c.Nodes...)
	case r.nodeCount > 1:
		r.use(e2e.StartCluster(r.t, r.nodeCount).Nodes...)
	default:
		r.use(e2e.StartStandalone(r.t))
	}
}

// startWith is start for a single node, with settings for Chronik.
func (r *turnRun) startWith(settings ...string) {
	if r.side != sideChronik {
		r.start()
		return
	}
	r.use(e2e.StartStandalone(r.t, "--config", e2e.ConfigFile(r.t, settings...)))
}

// use makes running nodes the turn's broker.
func (r *turnRun) use(nodes ...*e2e.Node) {
	r.nodes, r.broker = nodes, ourSide(nodes...)
	r.guardSpace()
}

// startWarm is start for short measurements.
func (r *turnRun) startWarm() {
	r.start()
	if r.nodes != nil {
		r.warmUp()
	}
}

// warmUp lets new nodes prepare their first log files, and a single one fill its fetch cache. The data stays:
// deleting it would leave files to recycle.
func (r *turnRun) warmUp() {
	r.create("warm-up", 16, nil)
	gb := 0.3
	if len(r.nodes) == 1 {
		gb = 1.2
	}
	r.fill("warm-up", 64<<10, r.run.bytes(gb))
	r.awaitIdle()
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

// timed measures a load for some seconds, after half a second that does not count.
func (r *turnRun) timed(mode, topic string, seconds int, args ...string) (f e2e.Figures) {
	seconds = r.seconds(seconds)
	r.profile("", seconds+1, func() {
		f = r.load(mode, topic, append(args, "--warm-up", "500ms", "--duration", fmt.Sprintf("%ds", seconds))...)
	})
	return f
}

func (r *turnRun) produce(topic string, batch, seconds int, args ...string) e2e.Figures {
	return r.timed("produce", topic, seconds, append(args, "--batch", fmt.Sprint(batch))...)
}

// command runs a command of chronik-server against the turn's broker.
func (r *turnRun) command(args ...string) error {
	args = append(args, "--bootstrap-server", r.broker.addr, "--timeout", "5m")
	if out, err := e2e.Run(r.t, 5*time.Minute, "", e2e.Binary(r.t), args...); err != nil {
		return fmt.Errorf("%v: %w\n%s", args, err, out)
	}
	return nil
}

// fill produces a fixed amount at full speed.
func (r *turnRun) fill(topic string, batch int, bytes int64) e2e.Figures {
	return r.load("produce", topic, "--batch", fmt.Sprint(batch), "--bytes", fmt.Sprint(bytes))
}

func (r *turnRun) awaitIdle() {
	for _, pid := range r.broker.pids {
		awaitNoWrites(r.t, pid, time.Second/time.Duration(len(r.broker.pids)))
	}
}

var notInFileNames = regexp.MustCompile(`\W+`)

// profile runs work. If profiles are wanted, it saves the nodes' CPU profile of the first seconds.
func (r *turnRun) profile(part string, seconds int, work func()) {
	if r.run.profiles == "" || r.side != sideChronik {
		work()
		return
	}
	r.saveProfile(part, r.profileNodes(seconds, work))
}

func (r *turnRun) saveProfile(part string, p *profile.Profile) {
	if r.run.profiles == "" {
		return
	}
	name := strings.Trim(notInFileNames.ReplaceAllString(r.name+" "+part, "-"), "-")
	for _, m := range p.Mapping { // profiles may be committed
		m.File = filepath.Base(m.File)
	}
	var raw bytes.Buffer
	if err := errors.Join(p.Write(&raw), os.MkdirAll(r.run.profiles, 0o755)); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(r.run.profiles, name+".pprof"), raw.Bytes(), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

// profileNodes runs work, and returns the merged CPU profiles of all nodes for its first seconds.
func (r *turnRun) profileNodes(seconds int, work func()) *profile.Profile {
	profiles := make([]*profile.Profile, len(r.nodes))
	var wg sync.WaitGroup
	defer wg.Wait() // also if work fails the test
	for i, n := range r.nodes {
		wg.Go(func() {
			raw, err := cpuProfile(n, seconds)
			if err == nil {
				profiles[i], err = profile.ParseData(raw)
			}
			if err != nil {
				r.t.Error(err)
			}
		})
	}
	work()
	wg.Wait()
	if r.t.Failed() {
		r.t.FailNow()
	}
	merged, err := profile.Merge(profiles)
	if err != nil {
		r.t.Fatal(err)
	}
	return merged
}
