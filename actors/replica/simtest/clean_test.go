//go:build e2e

package simtest

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// compacting is a rig whose partition is compacted often.
func compacting(t *testing.T, seed uint64, nodes int, configs map[string]string) *bench {
	all := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "500", "min.cleanable.dirty.ratio": "0.2"}
	maps.Copy(all, configs)
	return newBench(t, rig.Options{Seed: seed, Nodes: nodes, FlushBytes: 500, KeepBytes: 1, Configs: all, Broker: func(c *config.Broker) {
		c.TopicDefaults.SegmentBytes, c.CleanerBackoff, c.CleanerRate = 1500, 100*time.Millisecond, 1<<20
	}})
}

// set writes a key; "" is a tombstone.
func (b *bench) set(key, value string) kafka.Offset {
	r := batch.Record{Timestamp: b.stamp(), Key: []byte(key), Value: []byte(value)}
	if value == "" {
		r.Value = nil
	}
	return b.put(batch.Build(batch.Params{}, []batch.Record{r})).BaseOffset
}

// table reads a node's partition from the beginning, as a consumer does: the values by key, and how many records there are. What
// is at an offset must be what was written there.
func (b *bench) table(m *rig.Machine, written map[kafka.Offset]string) (values map[string]string, records int) {
	b.t.Helper()
	values = map[string]string{}
	for next := kafka.Offset(0); ; {
		f := fetchOf(next)
		f.Follower = true
		r, bs := b.batches(m, f)
		if len(bs) == 0 && r.Cold != nil {
			continue // compacted just now
		}
		if len(bs) == 0 {
			equal(b.t, "the end of what is read", next, r.HighWatermark)
			return values, records
		}
		for _, raw := range bs {
			h, _ := batch.ParseHeader(raw)
			for rec, err := range batch.Records(raw) {
				if err != nil {
					b.t.Fatal(err)
				}
				if what := string(rec.Key) + "=" + string(rec.Value); rec.Offset < next || written[rec.Offset] != what {
					b.t.Fatalf("node %d has %q at offset %d after %d, written was %q", m.ID, what, rec.Offset, next, written[rec.Offset])
				}
				next = rec.Offset + 1
				records++
				if values[string(rec.Key)] = string(rec.Value); rec.Value == nil {
					delete(values, string(rec.Key))
				}
			}
			next = h.NextOffset()
		}
	}
}

// TestCompactedPartition checks that every replica keeps the newest value of each key, and much less than was
// written, through crashes, restarts, changes of the leader and copies.
func TestCompactedPartition(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			b := compacting(t, seed+1, []int{1, 3}[seed%2], nil)
			written, want := map[kafka.Offset]string{}, map[string]string{}
			for range 500 {
				switch b.Rand.IntN(40) {
				case 0:
					m := b.Machines[b.Rand.IntN(len(b.Machines))]
					m.Crash([]float64{0, 0.5, 1}[b.Rand.IntN(3)])
					b.RunFor(time.Duration(b.Rand.IntN(300)) * time.Millisecond)
					if len(b.Machines) > 1 && b.Rand.IntN(2) == 0 {
						for range 60 { // it misses what leaves the memory of the others
							key := fmt.Sprint("key", b.Rand.IntN(30))
							want[key] = fmt.Sprint("while away ", len(written))
							written[b.set(key, want[key])] = key + "=" + want[key]
						}
						b.RunFor(time.Second)
					}
					m.Start()
				case 1:
					b.RunFor(time.Second)
				default:
					key, value := fmt.Sprint("key", b.Rand.IntN(30)), fmt.Sprint("value ", len(written))
					if b.Rand.IntN(3) == 0 {
						value = ""
					}
					if want[key] = value; value == "" {
						delete(want, key)
					}
					written[b.set(key, value)] = key + "=" + value
				}
			}
			b.RunFor(100 * time.Second)
			for _, m := range b.Machines {
				values, records := b.table(m, written)
				if !maps.Equal(values, want) {
					t.Errorf("node %d has\n%v\nwanted\n%v", m.ID, values, want)
				}
				if records > len(written)/4 {
					t.Errorf("node %d still has %d of %d records", m.ID, records, len(written))
				}
			}
			if b.Violation != nil {
				t.Fatal(b.Violation)
			}
		})
	}
}

// holds says how many records node 1 has after a while.
func (b *bench) holds(after time.Duration) int {
	b.t.Helper()
	b.RunFor(after)
	n := 0
	for next := kafka.Offset(0); ; {
		_, bs := b.batches(b.leader(), fetchOf(next))
		if len(bs) == 0 {
			return n
		}
		for _, raw := range bs {
			h, _ := batch.ParseHeader(raw)
			n, next = n+int(h.RecordCount), h.NextOffset()
		}
	}
}

// fill writes one key again and again.
func (b *bench) fill(n int) {
	for i := range n {
		b.set("key", fmt.Sprint("value ", i))
	}
}

// TestCompactionRules checks the effect of each config on when records are removed.
func TestCompactionRules(t *testing.T) {
	t.Run("cleanup.policy", func(t *testing.T) {
		b := compacting(t, 1, 1, map[string]string{"cleanup.policy": "delete", "retention.ms": "-1"})
		b.fill(100)
		equal(t, "records left without compaction", b.holds(5*time.Second), 100)
		b = compacting(t, 1, 1, map[string]string{"retention.ms": "1000", "retention.bytes": "1"})
		b.Machines[0].Actors.Config().RetentionCheck = 100 * time.Millisecond
		b.fill(100)
		if n := b.holds(5 * time.Second); n == 0 || n > 40 {
			t.Errorf("%d records are left of a log that is compacted only", n)
		}
		b = compacting(t, 1, 1, map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "1000"})
		b.Machines[0].Actors.Config().RetentionCheck = 100 * time.Millisecond
		b.fill(100)
		equal(t, "records left of a log that is also deleted", b.holds(5*time.Second), 0)
	})
	t.Run("min.cleanable.dirty.ratio", func(t *testing.T) {
		b := compacting(t, 1, 1, map[string]string{"min.cleanable.dirty.ratio": "1"})
		b.fill(100)
		equal(t, "records left while nothing may be dirtier than all", b.holds(5*time.Second), 100)
	})
	t.Run("min.compaction.lag.ms", func(t *testing.T) {
		b := compacting(t, 1, 1, map[string]string{"min.compaction.lag.ms": "20000"})
		b.fill(100)
		equal(t, "records left before the lag", b.holds(10*time.Second), 100)
		if n := b.holds(90 * time.Second); n > 40 {
			t.Errorf("%d records are left after it", n)
		}
	})
	t.Run("min.compaction.lag.ms without timestamps", func(t *testing.T) {
		b := compacting(t, 1, 1, map[string]string{"min.compaction.lag.ms": "20000"})
		for i := range 100 {
			b.put(batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.NoTimestamp, Key: []byte("key"), Value: fmt.Append(nil, "value ", i)}}))
		}
		equal(t, "records left before the lag", b.holds(10*time.Second), 100)
		if n := b.holds(90 * time.Second); n > 40 {
			t.Errorf("%d records are left after it", n)
		}
	})
	t.Run("max.compaction.lag.ms", func(t *testing.T) {
		b := compacting(t, 1, 1, map[string]string{"max.compaction.lag.ms": "10000", "min.cleanable.dirty.ratio": "1"})
		b.Machines[0].Actors.Config().RetentionCheck = 100 * time.Millisecond
		b.fill(5) // far from a full segment
		equal(t, "records left before the lag", b.holds(5*time.Second), 5)
		equal(t, "records left after it", b.holds(10*time.Second), 1)
	})
	t.Run("max.compaction.lag.ms behind the future", func(t *testing.T) {
		b := compacting(t, 1, 1, map[string]string{"max.compaction.lag.ms": "10000", "min.cleanable.dirty.ratio": "1"})
		b.Machines[0].Actors.Config().RetentionCheck = 100 * time.Millisecond
		b.put(batch.Build(batch.Params{}, []batch.Record{{Timestamp: b.stamp() + 1e9, Key: []byte("other"), Value: make([]byte, 1500)}}))
		b.fill(5)
		equal(t, "records left after the lag", b.holds(15*time.Second), 2)
	})
	t.Run("delete.retention.ms", func(t *testing.T) {
		for _, x := range []struct {
			retention string
			left      int
		}{{"3600000", 2}, {"1000", 1}} {
			b := compacting(t, 1, 1, map[string]string{"delete.retention.ms": x.retention, "max.compaction.lag.ms": "1000"})
			b.Machines[0].Actors.Config().RetentionCheck = 100 * time.Millisecond
			b.set("gone", "value")
			b.set("gone", "")
			for range 8 {
				b.RunFor(2 * time.Second)
				b.set("key", "value")
			}
			equal(t, "records left with "+x.retention, b.holds(5*time.Second), x.left)
		}
	})
	t.Run("log.cleaner.enable", func(t *testing.T) {
		b := compacting(t, 1, 1, nil)
		b.Machines[0].Actors.Config().CleanerEnabled = false
		b.fill(100)
		equal(t, "records left without a cleaner", b.holds(5*time.Second), 100)
	})
	t.Run("log.cleaner.backoff.ms", func(t *testing.T) {
		b := compacting(t, 1, 1, nil)
		b.Machines[0].Actors.Config().CleanerBackoff = time.Minute
		b.fill(100)
		equal(t, "records left before the next look", b.holds(30*time.Second), 100)
		if n := b.holds(120 * time.Second); n > 40 {
			t.Errorf("%d records are left after it", n)
		}
	})
}
