package cluster

import (
	"reflect"
	"testing"
)

func TestRevocationsKeepTheLatest(t *testing.T) {
	var full Revocations
	for item := range uint64(MaxRevocations) {
		full = append(full, Revocation{Item: item, Exempt: []string{"source"}})
	}
	got := full.With(Revocations{{Item: 0}, {Item: MaxRevocations}, {Item: 0}, {Item: 2, Exempt: []string{"other"}}})
	newest := Revocations{{Item: MaxRevocations}, {Item: 0}}
	if len(got) != MaxRevocations || got[0].Item != 2 || got[0].AppliesTo("other") || !reflect.DeepEqual(got[len(got)-2:], newest) {
		t.Errorf("%d revocations from %v to %v", len(got), got[0], got[len(got)-2:])
	}
	if full[0].AppliesTo("source") || !full[0].AppliesTo("other") {
		t.Errorf("the original has changed: %v", full[0])
	}
}

func TestExemptionConcernsOneSource(t *testing.T) {
	rs := Revocations{{Item: ACLItem.Entry(4), AfterPromotion: true, Exempt: []string{"c"}}}
	if len(rs.Rights("a")) != 1 || len(rs.Rights("c")) != 0 {
		t.Error("want the revocation for a, and not for c")
	}
}

func TestPromotedCopiesAreOrphanedOnlyForARelatedSource(t *testing.T) {
	for _, promoted := range []bool{false, true} { // Chronik 0.4.0 sets only Passive
		im := &Image{Topics: map[string]*Topic{"own": {Name: "own"}},
			FormerSources: []FormerSource{{SourceID: "a", Copied: []uint64{4}, Passive: true, Promoted: promoted}}}
		unrelated, related := im.OrphanedCopies([]string{"x"}), im.OrphanedCopies([]string{"a"})
		if len(unrelated) != 0 || len(related) != 1 {
			t.Errorf("promoted %v: unrelated %v, related %v", promoted, unrelated, related)
		}
	}
}
