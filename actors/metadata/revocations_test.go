package metadata

import (
	"reflect"
	"testing"

	"chronik/actors/cluster"
)

// The oldest revocations are evicted first, so a repeated revocation must count as new, and a mere exemption must not.
func TestRevocationsAreOrderedByRemoval(t *testing.T) {
	d := &decider{im: emptyImage()}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level6)
	d.revoke([]removal{{item: 1}, {item: 2}, {item: 3}}, "")
	d.revoke([]removal{{item: 1}}, "a")
	d.exempt([]uint64{2}, "b")

	want := cluster.Revocations{{Item: 2, Exempt: []string{"b"}}, {Item: 3}, {Item: 1, Exempt: []string{"a"}}}
	if !reflect.DeepEqual(d.im.Revocations, want) {
		t.Errorf("got %+v, want %+v", d.im.Revocations, want)
	}
}
