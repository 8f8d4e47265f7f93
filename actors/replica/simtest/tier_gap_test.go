//go:build e2e

package simtest

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
)

// TestTierGapKeepsOutcomes: an adoption skips a lost object with an abort marker, and the producer commits after it.
func TestTierGapKeepsOutcomes(t *testing.T) {
	for _, survives := range []string{"nothing", "the record", "part of the gap"} {
		t.Run("the log has "+survives, func(t *testing.T) {
			r := newTierRig(t, 1, tierConfigs())
			m, a := r.leader(), newAccount(r.bench)
			old, term := m.CopyDisk(), wal.Term(r.describe(m).LeaderEpoch)
			a.data(7, "aborted", 1)
			if survives == "the record" {
				old = m.CopyDisk()
			}
			r.fill(3)
			if survives == "part of the gap" {
				old = m.CopyDisk()
			}
			marker := r.describe(m).LogEnd
			a.finish(7, false)
			r.fill(3)
			committed := r.describe(m).LogEnd
			a.data(7, "committed", 1)
			a.finish(7, true)
			r.fill(3)
			s, _ := r.state(m)
			lost := s.Objects[remote.Find(s.Objects, int64(marker))]
			if err := r.Objects.At(actortest.ObjectStoreURL).Delete(t.Context(), lost.Key); err != nil {
				t.Fatal(err)
			}

			m.Crash(1)
			m.Disk, r.OnEvent = old, nil // entries repeat
			m.Start()
			takeOver(m)
			m.Actors.View.Image().ByGroup[rig.Group].Partition.Revival = &cluster.Revival{Term: term + 1}
			r.RunFor(10 * time.Second)
			for range 2 { // with a warm cache, one response spans several objects
				if got := r.readCommittedRemote(m, committed+1); slices.Contains(got, 0) || !slices.Contains(got, committed) {
					t.Fatalf("read offsets %v, but 0 is aborted and %d committed", got, committed)
				}
			}
		})
	}
}

// readCommittedRemote returns the offsets that a read_committed consumer gets from objects, at least up to an offset.
func (r *tierRig) readCommittedRemote(m *rig.Machine, to kafka.Offset) (all []kafka.Offset) {
	r.t.Helper()
	for at := kafka.Offset(0); at < to; {
		f := fetchOf(at)
		f.ReadCommitted = true
		c := r.remoteBatches(m, f)
		last, _ := batch.ParseHeader(c.Batches[len(c.Batches)-1])
		got, next := taken(c.Batches, message.MergeAborted(nil, c.Aborted, last.NextOffset()), at)
		all, at = append(all, got...), next
	}
	return all
}
