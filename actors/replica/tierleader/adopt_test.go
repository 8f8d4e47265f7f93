package tierleader

import (
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

// newSurvivor returns a leader without records that has asked for a search.
func newSurvivor(t *testing.T) *fixture {
	f := newFixture(t)
	f.Log = Log{Image: f.Image, LossTerm: 100}
	f.Adopt(History{})
	f.step("Submit")
	return f
}

// find answers a search with objects of ten records, of these sizes.
func (f *fixture) find(sizes ...int64) {
	found := &message.TierFound{}
	for i, size := range sizes {
		base := 10 * int64(i)
		found.Objects = append(found.Objects, remote.Found{Object: remote.Object{Base: base, Next: base + 10, Size: size}})
	}
	f.answer(message.TierTaskDone{Found: found})
}

func TestAdoptionMovesTheLogEndLast(t *testing.T) {
	f := newSurvivor(t)
	f.find(1, replayBytes, 1)
	f.step("Change Change Change Submit")
	f.find()
	f.step("Submit")
	if r := f.task.Replay; len(r) != 2 || r[0].Base != 10 || !f.Adopting() {
		t.Fatalf("replaying %+v", r)
	}
	f.answer(message.TierTaskDone{
		Producers: &message.TierProducers{From: 10, Batches: map[kafka.ProducerID][]batch.Header{1: {{}}, 2: {{}}}}})
	found := f.step("AdoptProducers Change Change Skip EndTransactions Change")[0].(AdoptProducers).Found
	if len(found) != 1 || found[1] == nil {
		t.Errorf("adopted %v, but id 2 is still to be given out", found)
	}
	if f.Adopting() || f.End != 30 || f.Tier.LocalStart != 30 {
		t.Errorf("the log ends at %d with %+v", f.End, f.Tier)
	}
}

func TestAdoptionKeepsObjectsBeforeItSkipsThem(t *testing.T) {
	f := newSurvivor(t)
	f.answer(message.TierTaskDone{Found: &message.TierFound{Resumes: 10, Unadopted: []tier.Span{{Next: 10, Branch: 1}}}})
	f.step("Change Change Skip AdvanceStart Submit")
	if f.task.Search.From != 10 || f.Tier.Expired(tier.Key{Next: 10}, f.Start) {
		t.Errorf("searching from %d with %+v", f.task.Search.From, f.Tier)
	}
}

func TestAdoptionBelowLevel4WaitsForConsent(t *testing.T) {
	f := newSurvivor(t)
	f.Image.Levels[cluster.ChronikVersion] = 3
	f.find(1)
	for _, held := range []bool{true, false} {
		f.cfg.Tier.CopyDisabled, f.cfg.Tier.Enabled = true, held
		f.step("")
		f.expectCondition(health.ObjectUnreadable, held)
		for _, c := range f.node.Health.Conditions.Of(health.ObjectUnreadable) {
			if !strings.Contains(c.Advice, "remote.storage.enable=false") {
				t.Errorf("advice: %s", c.Advice)
			}
		}
		if f.Adopting() != held {
			t.Errorf("adopting: %v", !held)
		}
	}
}

func TestAdoptionWithoutAStoreEndsOnlyIfItCanKeepObjects(t *testing.T) {
	f := newFixture(t)
	f.LossTerm = 100
	f.node.Uploader = nil
	f.cfg.Tier.CopyDisabled = true
	f.Adopt(History{End: f.End})
	f.Image.Levels[cluster.ChronikVersion] = 3
	f.step("")
	f.Image.Levels[cluster.ChronikVersion] = 4
	f.step("Change")
	if f.Adopting() || f.Tier.Expired(tier.Key{Era: 7, Base: 30, Next: 40}, 50) {
		t.Errorf("adopting: %v, with %+v", f.Adopting(), f.Tier)
	}
}
