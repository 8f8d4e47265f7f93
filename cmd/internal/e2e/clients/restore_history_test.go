//go:build e2e

package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

// takenPoint is a restore point, and when its command ran by the clock of a history.
type takenPoint struct {
	admincall.RestorePoint
	began, ended int64
}

// TestRestoreExactlyOnce: one application writes transactions into a tiered topic, and another copies them exactly
// once, while restore points are taken and nodes are killed. The cluster is destroyed and restored, with another kill,
// and the copy is finished. What was acknowledged before the point is there, and every input has one copy.
func TestRestoreExactlyOnce(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const from, to = "w-franz", "c-franz"
	s3, random := e2e.StartS3(t), rand.New(rand.NewPCG(suite.Seed(t), 0))
	config := e2e.ConfigFile(t, "group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
		"remote.log.manager.task.interval.ms=200")
	start := func(nodes int, flags ...string) *e2e.Cluster {
		c := e2e.NewCluster(t, nodes, append(flags, "--config", config)...)
		for _, n := range c.Nodes {
			n.Env = s3.Env()
			n.Launch(t)
		}
		for _, n := range c.Nodes {
			n.WaitLine(t, e2e.ReadyLine, time.Minute)
		}
		return c
	}
	lost := start(3, "--object-store", s3.URL("lost"))
	for _, topic := range []string{from, to} {
		e2e.CreateTopic(t, lost.Addrs(), topic, 2, 3, map[string]*string{"remote.storage.enable": new("true"),
			"segment.ms": new("300"), "local.retention.bytes": new("1")})
	}
	l := &ledger{t: t, addrs: lost.Addrs(), rec: history.NewRecorder(),
		copier: []kgo.Opt{kgo.SessionTimeout(3 * time.Second), kgo.HeartbeatInterval(300 * time.Millisecond)}}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.write(ctx, 1, from) })
	running.Go(func() { l.copy(ctx, 1, from, to) })
	var point takenPoint
	for range suite.Size(t, 2, 12) {
		l.awaitCopies(5)
		victim := lost.Nodes[random.IntN(3)]
		killed := make(chan struct{})
		time.AfterFunc(time.Duration(random.IntN(150))*time.Millisecond, func() { victim.Kill(); close(killed) })
		point = l.takePoint()
		<-killed
		victim.Restart(t)
	}
	l.awaitCopies(5) // these are lost
	stop()
	running.Wait()
	for _, n := range lost.Nodes {
		n.Kill()
		n.Damaged = true
		if os.RemoveAll(n.Dir) != nil {
			t.Fatal("cannot remove", n.Dir)
		}
	}
	before := len(l.rec.Ops())

	c := start(2+random.IntN(3), "--object-store", s3.URL("restored"), "--restore-from", s3.URL("lost"),
		"--restore-at", point.Time.Add(time.Nanosecond).Format(time.RFC3339Nano))
	victim := c.Nodes[random.IntN(len(c.Nodes))]
	victim.WaitLine(t, "cluster [A-Za-z0-9_-]{22}", time.Minute)
	victim.Kill()
	victim.Restart(t)
	l.addrs = c.Addrs()
	l.finishCopy(from, to)
	for _, n := range c.Nodes {
		awaitSeriesOrNone(t, n, "chronik_restore_partitions_dependent")
	}
	l.final([]string{from, to}, []string{"franz"})
	ops := l.rec.Ops()
	ops = append(asOf(ops[:before], point), ops[before:]...)
	if bad := history.Blamed(history.Check(ops)); len(bad) > 0 {
		t.Errorf("%d violations, the first: %+v", len(bad), bad[:min(len(bad), 10)])
	}
	final := ops[len(ops)-1].Ops[0].Polled
	for p := range int32(2) {
		in, out := len(final[e2e.Key(from, p)]), len(final[e2e.Key(to, p)])
		t.Logf("partition %d: %d inputs, %d copies", p, in, out)
		if in != out || in == 0 {
			t.Errorf("partition %d has %d inputs and %d copies", p, in, out)
		}
	}
}

// asOf returns what a history says about a restore point: an operation that had ended before is in it, one that began
// afterwards is not, and any other may be.
func asOf(ops []history.Op, point takenPoint) (kept []history.Op) {
	for _, op := range ops {
		if op.Began > point.ended {
			continue
		}
		if op.Ended >= point.began {
			op.Ops = slices.DeleteFunc(slices.Clone(op.Ops), func(m history.Mop) bool { return m.Polled != nil })
			for i := range op.Ops {
				op.Ops[i].Offset = -1
			}
			if op.Type == history.OK {
				op.Type = history.Info
			}
		}
		kept = append(kept, op)
	}
	return kept
}

// awaitSeriesOrNone waits until a gauge is 0, or was never registered.
func awaitSeriesOrNone(t *testing.T, n *e2e.Node, name string) {
	t.Helper()
	e2e.Eventually(t, time.Minute, name+" to be 0", func() error {
		text, err := n.Get("/metrics")
		for _, line := range e2e.Lines(text) {
			var value int
			if _, scan := fmt.Sscanf(line, name+" %d", &value); scan == nil && value > 0 {
				return fmt.Errorf("node %d has %s", n.ID, line)
			}
		}
		return err
	})
}

// awaitCopies waits until the copier has committed more transactions.
func (l *ledger) awaitCopies(more int) {
	l.t.Helper()
	count := func() (n int) {
		for _, op := range l.rec.Ops() {
			if op.ReadCommitted && op.Type == history.OK {
				n++
			}
		}
		return n
	}
	want := count() + more
	e2e.Eventually(l.t, 2*time.Minute, "more copies", func() error {
		if n := count(); n < want {
			return fmt.Errorf("%d of %d transactions", n, want)
		}
		return nil
	})
}

// takePoint runs `backup create` until it succeeds.
func (l *ledger) takePoint() (p takenPoint) {
	l.t.Helper()
	e2e.Eventually(l.t, 2*time.Minute, "a restore point", func() error {
		p.began = l.rec.Now()
		r := e2e.CommandLine{T: l.t, Addrs: l.addrs}.Try("", "backup create -o json --timeout 2s")
		p.ended = l.rec.Now()
		if r.Code != 0 {
			return fmt.Errorf("%+v", r)
		}
		return json.Unmarshal([]byte(r.Stdout), &p.RestorePoint)
	})
	return p
}

// finishCopy runs a new copier until its group has passed the last committed record of each partition.
func (l *ledger) finishCopy(from, to string) {
	l.t.Helper()
	inputs := &ledger{t: l.t, addrs: l.addrs, rec: history.NewRecorder()}
	inputs.final([]string{from}, nil)
	ctx, stop := context.WithCancel(l.t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.copy(ctx, 500, from, to) })
	defer running.Wait()
	defer stop()
	admin := kadm.NewClient(e2e.CommandLine{T: l.t, Addrs: l.addrs}.Client())
	e2e.Eventually(l.t, 2*time.Minute, "the end of the copy", func() error {
		offsets, err := admin.FetchOffsets(ctx, "copy-"+from)
		for p := range int32(2) {
			records := inputs.rec.Ops()[0].Ops[0].Polled[e2e.Key(from, p)]
			if at, _ := offsets.Lookup(from, p); err == nil && len(records) > 0 && at.At <= records[len(records)-1][0] {
				err = fmt.Errorf("partition %d is copied up to offset %d of %d", p, at.At, records[len(records)-1][0])
			}
		}
		return err
	})
}
