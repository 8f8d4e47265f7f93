package consumer

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"chronik/actors/actortest/pace"
	"chronik/actors/actortest/suite"
	"chronik/actors/group/grouptest"
)

// TestRangeKeepsNumbersTogether: the range assignor gives partitions of the same number to the same member
// in all topics, as joins need, whatever members had before.
func TestRangeKeepsNumbersTogether(t *testing.T) {
	topics := &grouptest.Topics{Sizes: map[string]int{"t": 3, "u": 3}}
	one, other := grouptest.IDOf("t"), grouptest.IDOf("u")
	g := NewGroup()
	for _, id := range []string{"a", "b"} {
		g.Members[id] = &Member{ID: id, Profile: Profile{Topics: []string{"t", "u"}}}
	}
	g.Target = map[string]Set{"a": {one: {0, 1, 2}}, "b": {other: {0, 1, 2}}}
	want := map[string]Set{"a": {one: {0, 1}, other: {0, 1}}, "b": {one: {2}, other: {2}}}
	if got := g.target(Range, topics); !maps.EqualFunc(got, want, func(x, y Set) bool { return maps.EqualFunc(x, y, slices.Equal) }) {
		t.Fatalf("%v, not %v", got, want)
	}
}

// crowd is a group in which each member reads 100 topics; every tenth reads one of them only, if they are not alike.
func crowd(members int, alike bool) (*Group, *grouptest.Topics) {
	g, topics, names := NewGroup(), &grouptest.Topics{Sizes: map[string]int{}}, []string{}
	for i := range 100 {
		names = append(names, fmt.Sprintf("t%02d", i))
		topics.Sizes[names[i]] = 200
	}
	for i := range members {
		m := &Member{ID: fmt.Sprintf("m%04d", i), Profile: Profile{Topics: names}}
		if !alike && i%10 == 0 {
			m.Topics = names[i%100 : i%100+1]
		}
		g.Members[m.ID] = m
	}
	return g, topics
}

// TestManyMembers: assignments for thousands of members and partitions are fast enough, even if some
// members read other topics than the rest, as during an upgrade of an application.
func TestManyMembers(t *testing.T) {
	suite.Require(t, suite.Integration)
	g, topics := crowd(2000, false)
	pace.Check(t, "the target of members who read different topics", 200_000_000, func() { g.Target = g.target(Uniform, topics) })
	for id, s := range g.Target {
		n := 0
		for _, ps := range s {
			n += len(ps)
		}
		if n != 10 {
			t.Errorf("%s gets %d partitions of 20,000", id, n)
		}
	}
	g, _ = crowd(20_000, true)
	pace.Check(t, "what members subscribe to, each time that one of fifty joins,", 150_000_000, func() {
		for range 50 {
			g.Subscribed()
		}
	})
}

// TestWhoHasWhat: for each heartbeat of a member that waits for partitions, only these are looked up,
// rather than everything that other members have.
func TestWhoHasWhat(t *testing.T) {
	g, other := NewGroup(), Held{}
	for i := range 10_000 {
		other.put(grouptest.IDOf(fmt.Sprint(i)), 0, 1)
	}
	g.Members["a"], g.Members["b"] = &Member{ID: "a", Current: Current{Assigned: other}}, &Member{ID: "b", Current: Current{State: Unreleased}}
	g.Target["b"] = Set{grouptest.IDOf("7"): {0}}
	if !g.WaitsForOthers(g.Members["b"]) {
		t.Error("b does not wait for what a has")
	}
	if n := testing.AllocsPerRun(1, func() { g.WaitsForOthers(g.Members["b"]) }); n > 100 {
		t.Errorf("%v allocations", n)
	}
}
