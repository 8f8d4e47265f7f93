//go:build e2e

package simtest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/wal"
)

func runningTask(m *rig.Machine, kind background.TaskKind) *background.Task {
	for _, task := range m.Actors.Tasks.List(m.Actors.Env.Clock.Monotonic()) {
		if task.Kind == kind {
			return &task
		}
	}
	return nil
}

// overwriteKeys writes 100 keys twenty times a second, at about a rate in bytes.
func (b *bench) overwriteKeys(rate, seconds int) {
	var records []batch.Record
	for key := range 100 {
		records = append(records, batch.Record{Timestamp: b.stamp(), Key: fmt.Append(nil, key), Value: make([]byte, rate/2000)})
	}
	raw := batch.Build(batch.Params{}, records)
	for range 20 * seconds {
		b.append(b.leader(), raw)
		b.RunFor(50 * time.Millisecond)
	}
}

func newHotLog(t *testing.T, segmentBytes int64) *bench {
	configs := map[string]string{"cleanup.policy": "compact", "max.message.bytes": "2000000"}
	return newBench(t, rig.Options{FlushBytes: segmentBytes / 4, Configs: configs,
		Broker: func(c *config.Broker) { c.TopicDefaults.SegmentBytes, c.CleanerBackoff = segmentBytes, time.Second }})
}

func TestCompactionKeepsUp(t *testing.T) {
	suite.Require(t, suite.Extended)
	b := newHotLog(t, 16<<20)
	m := b.leader()
	b.overwriteKeys(30e6, 45)
	left := 0
	for _, content := range files(t, m) {
		left += len(content)
	}
	removed := m.Actors.Metrics.GetOrCreateCounter("chronik_compaction_records_removed_total").Get()
	t.Logf("%d MB of 1,350 are left", left/1e6)
	if task := runningTask(m, background.CompactionTask); left > 200e6 || removed < 75_000 || (task != nil && task.Behind != "") {
		t.Errorf("%d records were removed; %+v", removed, task)
	}
}

func TestCompactionSaysWhenItIsBehind(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newHotLog(t, 200_000)
	m := b.leader()
	m.Actors.Config().CleanerRate = 100_000
	b.overwriteKeys(100_000, 250)
	if task := runningTask(m, background.CompactionTask); task == nil || task.Behind == "" {
		t.Errorf("at half the necessary rate, the task is %+v", task)
	}
	m.Actors.Config().CleanerRate = 0
	b.RunFor(20 * time.Second)
	if task := runningTask(m, background.CompactionTask); task != nil {
		t.Errorf("without work, the task is %+v", task)
	}
}

func TestScrubReachesTheEndDespiteRestarts(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newBench(t, rig.Options{Broker: func(c *config.Broker) {
		c.TopicDefaults.SegmentBytes, c.ScrubInterval = 16<<20, time.Second
		c.ScrubRate, c.ScrubRateSet = 512<<10, true
	}})
	for range 80 {
		b.put(b.filler(500_000))
	}
	m := b.leader()
	b.flush(m)
	flip(t, m.Disk, slices.Max(slices.Collect(maps.Keys(files(t, m)))))
	read := uint64(0)
	for start := 1; start <= 5; start++ {
		m.Crash(0)
		m.Start()
		b.leader().PublishTopic()
		damaged := m.Actors.Metrics.GetOrCreateCounter("chronik_scrub_damaged_total")
		found := b.RunUntil(10*time.Second, func() bool { return damaged.Get() > 0 })
		read += m.Actors.Metrics.GetOrCreateCounter("chronik_scrub_bytes_total").Get()
		if found {
			if start < 3 || read > 41e6 {
				t.Errorf("found after %d starts and %d bytes", start, read)
			}
			return
		}
	}
	t.Errorf("%d bytes were read, but not the corrupt ones", read)
}

func TestScrubFindingSurvivesRestarts(t *testing.T) {
	interval := time.Second
	b := filled(t, rig.Options{Broker: func(c *config.Broker) { c.ScrubInterval = interval }})
	m := b.leader()
	m.PublishTopic()
	const name = "00000000000000000000.log"
	flip(t, m.Disk, name)
	b.RunFor(3 * time.Second)
	interval = time.Hour
	m.Actors.Config().ScrubInterval = interval
	b.RunFor(3 * time.Second)
	corruptAfterRestart := func() bool {
		m.Crash(0)
		m.Start()
		b.leader().PublishTopic()
		b.RunFor(5 * time.Second)
		return len(m.Actors.Health.Conditions.Of(health.DataCorrupt)) > 0
	}
	for start := range 2 {
		if !corruptAfterRestart() {
			t.Fatalf("start %d hides the corruption", start)
		}
	}
	flip(t, m.Disk, name)
	corruptAfterRestart()
	if corruptAfterRestart() || m.Actors.Metrics.GetOrCreateCounter("chronik_scrub_bytes_total").Get() > 0 {
		t.Error("the repaired segment is not forgotten")
	}
}

func TestReadFindingSurvivesRestart(t *testing.T) {
	b := filled(t, rig.Options{Broker: func(c *config.Broker) { c.ScrubInterval = time.Hour }})
	m := b.leader()
	m.PublishTopic()
	const name = "00000000000000000000.log"
	flip(t, m.Disk, name)
	m.Send(m.PID(rig.Group), &message.SegmentDamaged{Group: rig.Group, Damage: &wal.CorruptionError{File: name}})
	b.RunFor(3 * time.Second)
	m.Crash(0)
	m.Start()
	b.leader().PublishTopic()
	b.RunFor(5 * time.Second)
	if len(m.Actors.Health.Conditions.Of(health.DataCorrupt)) == 0 {
		t.Error("the restart hides the corruption")
	}
}
