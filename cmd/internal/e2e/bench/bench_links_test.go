//go:build e2e

package bench

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/cmd/internal/e2e"
)

const (
	linkGB     = 1.5
	linkRecord = 1024 // chronik-bench's default

	figureLag      = "median lag ms"
	figureWorstLag = "highest lag ms"
	figureCore     = "% of a core"
)

// linkSource is the Kafka that the turns of a row copy from.
type linkSource struct {
	*turnRun // with the row's test, and Kafka as its broker
	// Kafka listens at behindProxy too, and advertises that listener as proxy.
	proxy, behindProxy string
}

func (s *linkSource) launch(row *turnRun) {
	ports := e2e.FreePorts(row.t, 4)
	s.proxy, s.behindProxy = fmt.Sprint("127.0.0.1:", ports[2]), fmt.Sprint("127.0.0.1:", ports[3])
	listeners := fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d,FAR://", ports[0], ports[1])
	k := e2e.NewKafka(row.t, "1g", ports[0], ports[1], []string{"--standalone"}, deletesSoon,
		listeners+s.behindProxy, "advertised."+listeners+s.proxy,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT",
		"socket.send.buffer.bytes=-1", "log.retention.check.interval.ms=1000")
	k.Launch(row.t)
	k.Await(row.t)
	s.turnRun = &turnRun{run: row.run, t: row.t, broker: kafkaSide(sideKafka, k)}
}

func (s *linkSource) launchFilled(row *turnRun) {
	s.launch(row)
	s.create(benchTopic, 16, nil)
	s.refill()
}

// refill replaces the source's records. They stay in the page cache.
func (s *linkSource) refill() {
	watchEnds(s.t, s.broker.addr).trim()
	s.fill(benchTopic, 16<<10, s.run.bytes(linkGB))
	syscall.Sync()
}

func (r *turnRun) createLink(source string, options ...string) {
	if err := r.command(append([]string{"link", "create", "bench", "--source", source, "--topics", "bench.*"}, options...)...); err != nil {
		r.t.Fatal(err)
	}
}

// logEnds reads the end offsets of benchTopic.
type logEnds struct {
	t     *testing.T
	admin *kadm.Client
}

func watchEnds(t *testing.T, addr string) logEnds {
	return logEnds{t, kadm.NewClient(e2e.CommandLine{T: t, Addrs: []string{addr}}.Client())}
}

// await polls until the ends satisfy a condition.
func (l logEnds) await(done func(kadm.ListedOffsets) bool) (ends kadm.ListedOffsets) {
	e2e.Eventually(l.t, 3*time.Minute, "the copy", func() (err error) {
		ends, err = l.admin.ListEndOffsets(l.t.Context(), benchTopic)
		err = cmp.Or(err, ends.Error())
		if err == nil && !done(ends) {
			return fmt.Errorf("it ends at %v", ends)
		}
		return err
	})
	return ends
}

func (l logEnds) now() kadm.ListedOffsets {
	return l.await(func(kadm.ListedOffsets) bool { return true })
}

func (l logEnds) trim() {
	done, err := l.admin.DeleteRecords(l.t.Context(), l.now().Offsets())
	if err = cmp.Or(err, done.Error()); err != nil {
		l.t.Fatal(err)
	}
}

// recordsBetween counts the offsets by which partitions of to are ahead of from.
func recordsBetween(from, to kadm.ListedOffsets) (n int64) {
	to.Each(func(o kadm.ListedOffset) { n += max(0, o.Offset-from[o.Topic][o.Partition].Offset) })
	return n
}

// starts returns the source's log start offsets.
func (s *linkSource) starts(t *testing.T) kadm.ListedOffsets {
	starts, err := watchEnds(t, s.broker.addr).admin.ListStartOffsets(t.Context(), benchTopic)
	if err = cmp.Or(err, starts.Error()); err != nil {
		t.Fatal(err)
	}
	return starts
}

// measureCopy records the rate and the CPU time of some processes, from the first record beyond from until a share of the
// source's records has arrived at the turn's broker.
func (s *linkSource) measureCopy(r *turnRun, from kadm.ListedOffsets, share float64, begin func(), pids ...int) {
	goal := int64(share * float64(recordsBetween(s.starts(r.t), watchEnds(r.t, s.broker.addr).now())))
	target := watchEnds(r.t, r.broker.addr)
	reach := func(n int64) (records, ticks int64, at time.Time) {
		ends := target.await(func(ends kadm.ListedOffsets) bool { return recordsBetween(from, ends) >= n })
		for _, pid := range pids {
			ticks += e2e.CPU(r.t, pid)
		}
		return recordsBetween(from, ends), ticks, time.Now()
	}
	r.profile("", 4, func() {
		begin()
		first, ticksBefore, began := reach(1)
		last, ticks, ended := reach(goal)
		if last == first {
			r.t.Fatal("the copy was too short to measure; raise CHRONIK_BENCH_MB")
		}
		bytes := float64((last - first) * linkRecord)
		r.record(figureRate, bytes/1e6/ended.Sub(began).Seconds())
		r.record(figureCPU, float64(ticks-ticksBefore)/100/(bytes/1e9))
	})
}

func (s *linkSource) measureLink(r *turnRun, addr string, share float64, options ...string) {
	s.measureCopy(r, s.starts(r.t), share, func() { r.createLink(addr, options...) }, r.broker.pids...)
	r.recordPeakMemory()
}

func (r *turnRun) recordPeakMemory() {
	r.record(figureMemory, float64(e2e.ProcField(r.t, r.broker.pids[0], "status", `VmHWM:\s+(\d+) kB`)<<10)/1e6)
}

// mirrorMaker copies to a node of its own. It stays warm, and is suspended between its turns.
type mirrorMaker struct {
	*e2e.Process
	source *linkSource
	target *e2e.Node
}

func (m *mirrorMaker) start() {
	t := m.source.t
	m.target = e2e.StartStandalone(t)
	lines := []string{"clusters=kafka,chronik", "kafka->chronik.enabled=true", "kafka->chronik.topics=" + benchTopic,
		"kafka.bootstrap.servers=" + m.source.broker.addr, "chronik.bootstrap.servers=" + m.target.Addr,
		"replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
		"emit.heartbeats.enabled=false", "tasks.max=2", "session.timeout.ms=600000", "rebalance.timeout.ms=600000",
		"chronik.producer.batch.size=262144", "chronik.producer.send.buffer.bytes=-1",
		"kafka.consumer.receive.buffer.bytes=-1", "kafka.consumer.max.poll.records=5000", "replication.factor=1"}
	for _, topic := range []string{"checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage",
		"status.storage", "config.storage"} {
		lines = append(lines, topic+".replication.factor=1")
	}
	m.Process = e2e.StartJavaServer(t, "1g", "connect-mirror-maker", e2e.ConfigFile(t, lines...))
	records := recordsBetween(m.source.starts(t), watchEnds(t, m.source.broker.addr).now())
	watchEnds(t, m.target.Addr).await(func(ends kadm.ListedOffsets) bool { return recordsBetween(nil, ends) >= records })
	m.Signal(syscall.SIGSTOP)
}

func (m *mirrorMaker) measure(r *turnRun) {
	m.source.refill()
	r.use(m.target)
	from := watchEnds(r.t, m.target.Addr).now()
	m.source.measureCopy(r, from, 1, func() { m.Signal(syscall.SIGCONT) }, m.Cmd.Process.Pid, r.broker.pids[0])
	m.Signal(syscall.SIGSTOP)
	r.awaitIdle()
}

func linkCopyRow() experiment {
	source := &linkSource{}
	maker := &mirrorMaker{source: source}
	theirs := benchTurn{"Copying", sideMirrorMaker, maker.measure}
	ours := benchTurn{"Copying", sideChronik, func(r *turnRun) {
		r.start()
		source.measureLink(r, source.broker.addr, 1)
	}}
	distant := func(ms time.Duration) benchTurn {
		return benchTurn{fmt.Sprintf("At a round trip of %d ms", ms), sideChronik, func(r *turnRun) {
			startDistance(r.t, source.proxy, source.behindProxy, ms*time.Millisecond)
			r.start()
			source.measureLink(r, source.proxy, 1)
		}}
	}
	near, far := distant(0), distant(40)
	return experiment{name: "link-copy", optional: true, turns: []benchTurn{theirs, ours, near, far},
		setup: func(row *turnRun) {
			source.launchFilled(row)
			if row.run.selects(theirs) {
				maker.start()
			}
		},
		method: "1.5 GB of uncompressed 1 KB records in 16 KB batches, from Kafka's page cache to one node, timed from the " +
			"first record that arrives. MirrorMaker 2 (4.3.1) has 2 tasks, 256 KB batches and a heap of 1 GB, and warms up with " +
			"as much data. CPU time is the node's plus MirrorMaker's, without Kafka's. A proxy adds the round trip, and lets " +
			"a connection have 4 MiB under way.",
		lines: []benchLine{
			ours.line(figureRate).against("MirrorMaker 2", theirs).atLeast(2),
			ours.line(figureCPU).against("MirrorMaker 2", theirs).atMost(0.25),
			far.line(figureRate).against("the proxy without delay", near).atLeast(0.8)}}
}

func linkLimitsRow() experiment {
	const memoryMB, limitMB = 512, 50
	source := &linkSource{}
	small := benchTurn{fmt.Sprintf("With %d MB of memory", memoryMB), sideChronik, func(r *turnRun) {
		r.use(e2e.StartStandalone(r.t, "--config", e2e.ConfigFile(r.t, fmt.Sprint("node.memory.bytes=", memoryMB*1_000_000))))
		source.measureLink(r, source.broker.addr, 1)
	}}
	limited := benchTurn{fmt.Sprintf("With a rate limit of %d MB/s", limitMB), sideChronik, func(r *turnRun) {
		r.start()
		source.measureLink(r, source.broker.addr, 0.2, "--rate-limit", fmt.Sprint(limitMB*1_000_000))
	}}
	return experiment{name: "link-limits", unpublished: true, optional: true, setup: source.launchFilled, turns: []benchTurn{small, limited},
		method: "The same 1.5 GB with `node.memory.bytes`, and a fifth of it with `--rate-limit`.",
		lines: []benchLine{small.line(figureMemory).atMost(memoryMB), small.line(figureRate),
			limited.line(figureRate).atMost(limitMB * 1.05)}} // the limit allows a short burst at the start
}

func linkLagRow() experiment {
	source := &linkSource{}
	turn := benchTurn{"Following a producer", sideChronik, source.measureLag}
	return experiment{name: "link-lag", optional: true, turns: []benchTurn{turn},
		setup: func(row *turnRun) {
			source.launch(row)
			source.create(benchTopic, 16, nil)
			source.fill(benchTopic, 16<<10, row.run.bytes(0.5))
			row.start()
			row.createLink(source.broker.addr)
		},
		method: "5 s at 50 MB/s to Kafka. The lag is the time from asking for Kafka's end offsets until all 16 mirrors " +
			"have committed them, polled every 20 ms.",
		lines: []benchLine{turn.line(figureRate).atLeast(48), turn.line(figureLag), turn.line(figureWorstLag).atMost(1000)}}
}

func (s *linkSource) measureLag(r *turnRun) {
	source, target := watchEnds(r.t, s.broker.addr), watchEnds(r.t, r.broker.addr)
	lag := func() float64 {
		began, goal := time.Now(), source.now()
		target.await(func(ends kadm.ListedOffsets) bool { return recordsBetween(ends, goal) == 0 })
		return time.Since(began).Seconds() * 1000
	}
	lag()
	seconds := r.seconds(5)
	var producer sync.WaitGroup
	defer producer.Wait()
	producer.Go(func() {
		f, err := s.tryLoad("produce", benchTopic, "--rate", fmt.Sprint(50_000_000/(16<<10)), "--warm-up", "0s",
			"--duration", fmt.Sprintf("%ds", seconds))
		if err != nil {
			r.t.Error(err)
		}
		r.record(figureRate, f.MBPerSec)
	})
	var lags []float64
	r.profile("", seconds, func() {
		tick := time.Tick(50 * time.Millisecond)
		for end := time.Now().Add(time.Duration(seconds) * time.Second); (<-tick).Before(end); {
			lags = append(lags, lag())
		}
	})
	producer.Wait()
	r.record(figureLag, e2e.Median(lags))
	r.record(figureWorstLag, slices.Max(lags))
}

func linkIdleRow() experiment {
	source := &linkSource{}
	turn := benchTurn{"10,000 idle mirrors", sideChronik, func(r *turnRun) {
		r.profile("", r.seconds(10), func() {
			percent, _ := e2e.Idle(r.t, time.Duration(r.seconds(10))*time.Second, 100, r.nodes...)
			r.record(figureCore, percent)
		})
		r.recordPeakMemory()
	}}
	return experiment{name: "link-idle", unpublished: true, optional: true, turns: []benchTurn{turn},
		setup: func(row *turnRun) {
			source.launch(row)
			for i := range max(1, 100*row.run.mb/benchMB) {
				source.create(fmt.Sprint(benchTopic, i), 100, nil)
			}
			row.start()
			row.createLink(source.broker.addr)
			if err := row.command("link", "status", "bench", "--wait", "4m"); err != nil {
				row.t.Fatal(err)
			}
			e2e.Resting(row.t, row.nodes...)
		},
		method: "The whole node over 10 s, with 100 topics of 100 partitions that have one record each.",
		lines:  []benchLine{turn.line(figureCore).atMost(3), turn.line(figureMemory)}}
}
