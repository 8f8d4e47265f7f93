package applycmd

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

// deletesMore ignores the retention of a topic that is only compacted.
func deletesMore(than, state config.DeletionValues) bool {
	return slices.ContainsFunc(than.Losses(state), func(l config.Loss) bool {
		return l.Config != retentionMs || state[cleanupPolicy] != "compact"
	})
}

// TestEveryStateWasPreviewed: after each step of a random plan, a topic deletes no more than with the old values, or
// than with the planned ones.
func TestEveryStateWasPreviewed(t *testing.T) {
	suite.Require(t, suite.Integration)
	choices := map[string][]string{"retention.ms": {"-1", "5", "500"}, "retention.bytes": {"-1", "5", "500"},
		"cleanup.policy": {"delete", "compact", "compact,delete"}, "segment.ms": {"5", "500"}}
	brokerNames := map[string]string{"retention.ms": "log.retention.ms", "retention.bytes": "log.retention.bytes",
		"cleanup.policy": "log.cleanup.policy", "segment.ms": "log.roll.ms"}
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
		oldDefaults := config.DeletionDefaults(config.Default()).With(random())
		own := random()
		want := random()
		newDefaults := oldDefaults.With(random())
		for _, configs := range []map[string]string{own, want} {
			if rng.IntN(3) == 0 {
				configs[config.DeliveryDelay] = []string{"5", "499"}[rng.IntN(2)]
			}
		}
		old, planned := oldDefaults.ForTopic(own), newDefaults.ForTopic(want)
		var described []admin.Config
		for name, text := range old {
			c := admin.Config{Name: name, Value: &text, Source: "default"}
			if _, set := own[name]; set {
				c.Source = "topic"
			}
			described = append(described, c)
		}
		d := diffConfigs(described, "topic", want)
		d.losses = d.Own(old.Losses(planned))
		cluster := &configDiff{ConfigChange: admin.ConfigChange{Set: map[string]string{}}, losses: oldDefaults.BrokerLosses(newDefaults)}
		for name, ofBroker := range brokerNames {
			cluster.Set[ofBroker] = newDefaults[name]
		}
		// A raise is a loss if it shortens the retention of this delayed topic, or of another.
		raise := config.Loss{Config: "log.retention.ms", From: oldDefaults[retentionMs], To: newDefaults[retentionMs]}
		shortens := slices.ContainsFunc(old.Losses(newDefaults.ForTopic(own)), func(l config.Loss) bool { return l.Config == retentionMs })
		if raise.Raises() && (shortens || rng.IntN(2) == 0) {
			cluster.losses = append(cluster.losses, raise)
		}
		keeping, _ := cluster.split()
		interim := maps.Clone(oldDefaults)
		for name, text := range keeping.Set {
			interim[config.TopicDefault(name)] = text
		}
		var pinned map[string]string
		if d.precedesDefaults() {
			var safe bool
			pinned, safe = d.interimConfigs(cluster.losses, newDefaults[cleanupPolicy])
			if !safe { // the step fails in the plan, and so do the defaults that it inherits
				if planned[retentionMs] == newDefaults[retentionMs] || planned[cleanupPolicy] == "compact" {
					t.Fatalf("seed %d: a state that the cluster accepts is refused", seed)
				}
				continue
			}
		}
		if text, set := pinned[retentionMs]; set && planned[retentionMs] != newDefaults[retentionMs] {
			t.Fatalf("seed %d: the cluster would refuse to remove the interim retention %s", seed, text)
		}
		stepped := d.with(pinned).Apply(own)
		states := []config.DeletionValues{interim.ForTopic(own), interim.ForTopic(stepped), newDefaults.ForTopic(stepped)}
		if !d.inheritsAny(cluster.losses) || !d.affectsDeletion() { // then the defaults change even if its step fails
			states = append(states, newDefaults.ForTopic(own))
		}
		for step, state := range states {
			if deletesMore(old, state) && deletesMore(planned, state) {
				t.Fatalf("seed %d, step %d: %v, and %v", seed, step, old.Losses(state), planned.Losses(state))
			}
		}
		for name := range pinned {
			delete(stepped, name)
		}
		if !maps.Equal(stepped, want) {
			t.Fatalf("seed %d: the topic ends with %v, want %v", seed, stepped, want)
		}
	}
}
