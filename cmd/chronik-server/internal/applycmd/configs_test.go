package applycmd

import (
	"maps"
	"math/rand/v2"
	"testing"

	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

// TestEveryStateWasPreviewed: after each step of a random plan, a topic has the planned values, or deletes no more than
// with the old ones.
func TestEveryStateWasPreviewed(t *testing.T) {
	choices := map[string][]string{"retention.ms": {"-1", "5", "500"}, "retention.bytes": {"-1", "5", "500"},
		"cleanup.policy": {"delete", "compact", "compact,delete"}, "segment.ms": {"5", "500"}}
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		random := func() map[string]string {
			out := map[string]string{}
			for _, name := range sortedKeys(choices) {
				if rng.IntN(2) == 0 {
					out[name] = choices[name][rng.IntN(len(choices[name]))]
				}
			}
			return out
		}
		oldDefaults, own, want := config.DeletionDefaults(config.Default()).With(random()), random(), random()
		newDefaults := oldDefaults.With(random())
		old, planned := oldDefaults.With(own), newDefaults.With(want)
		var described []admin.Config
		for name, text := range old {
			c := admin.Config{Name: name, Value: &text, Source: "default"}
			if _, set := own[name]; set {
				c.Source = "topic"
			}
			described = append(described, c)
		}
		d := diffConfigs(described, "topic", want)
		pins := d.pins(oldDefaults.BrokerLosses(newDefaults))
		pinned := config.Merge(own, pins)
		for step, state := range []config.DeletionValues{oldDefaults.With(pinned), newDefaults.With(pinned)} {
			if losses := old.Losses(state); len(losses) > 0 && !maps.Equal(state, planned) {
				t.Fatalf("seed %d, step %d: %v", seed, step, losses)
			}
		}
		if got := d.unpinning(pins).Apply(pinned); !maps.Equal(got, want) {
			t.Fatalf("seed %d: the topic ends with %v, want %v", seed, got, want)
		}
	}
}
