package metadata

import (
	"testing"

	"chronik/actors/cluster"
)

func TestRecoverSkipsTheTermsOfARestore(t *testing.T) {
	have := &cluster.Partition{Seed: &cluster.Seed{Term: 2 * recoveryTerms}}
	p, err := survivedBy(have, 1, 1, 1, 0, recoveryTerms, 0)
	if err != nil {
		t.Fatal(err)
	}
	if p.Revival.Term != 3*recoveryTerms {
		t.Errorf("the partition continues in term %d, after a restore in term %d", p.Revival.Term, have.Seed.Term)
	}
}
