//go:build e2e

package admin

import (
	"slices"
	"testing"
)

func TestWorstFirst(t *testing.T) {
	for failed, want := range map[bool][]int64{true: {-1, 7, 0}, false: {7, 0, -1}} {
		got := []int64{0, -1, 7}
		slices.SortFunc(got, func(a, b int64) int { return WorstFirst(a, b, failed) })
		if !slices.Equal(got, want) {
			t.Errorf("failed=%t: got %v, want %v", failed, got, want)
		}
	}
}

func TestProfileWarnsOnceOfAHungNode(t *testing.T) {
	const hung = "node 2 did not answer"
	p := Profile{DeadLetters: []GroupLetters{{}, {Stuck: &StuckLetters{Unknown: hung}}, {Stuck: &StuckLetters{Total: 3, Unknown: hung}}}}
	p.mergeUnknown()
	counted := p.DeadLetters[2].Stuck
	if p.StuckUnknown != hung || p.DeadLetters[1].Stuck != nil || counted.Total != 3 || counted.Unknown != "" {
		t.Errorf("%+v, %+v", p, counted)
	}
}
