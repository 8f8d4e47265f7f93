package config

import "strings"

// PreferredLeaderRacks is the topic config that lists the racks in which its leaders should be.
const PreferredLeaderRacks = "preferred.leader.racks"

// LeaderRacks returns the racks that a topic with these overrides prefers for its leaders, or nil.
func LeaderRacks(overrides map[string]string) []string {
	if overrides[PreferredLeaderRacks] == "" {
		return nil
	}
	var t Topic
	_ = t.override(overrides) // an invalid config does not affect the others
	return strings.FieldsFunc(t.leaderRacks, func(r rune) bool { return r == ',' })
}
