package metadata

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/wal"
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

func TestRecoverSkipsTheTermsOfAFinishedRestore(t *testing.T) {
	for level, want := range map[int16]wal.Term{3: recoveryTerms, 4: 3 * recoveryTerms} {
		d := &decider{im: (&snapshot{}).image()}
		d.im.Levels = map[string]int16{cluster.ChronikVersion: level}
		putTopic(d.im, &cluster.Topic{Name: "t",
			Partitions: []*cluster.Partition{{Group: 5, Seed: &cluster.Seed{Term: 2 * recoveryTerms}}}})
		if _, err := d.restored([]byte(`{"Groups":[5]}`)); err != nil {
			t.Fatal(err)
		}
		p, err := survivedBy(d.im.ByGroup[5].Partition, 1, 1, 1, 0, recoveryTerms, 0)
		if err != nil {
			t.Fatal(err)
		}
		if p.Seed != nil || p.Revival.Term != want {
			t.Errorf("level %d: seed %v and term %d, expected none and %d", level, p.Seed, p.Revival.Term, want)
		}
	}
}
