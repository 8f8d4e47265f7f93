package metadata

import (
	"slices"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

func TestRevive(t *testing.T) {
	l := newLeader(t, 3)
	l.create(message.CreateTopic{Name: "t", Partitions: 1, ReplicationFactor: 3})
	partition := func() *cluster.Partition { return l.image.Topics["t"].Partitions[0] }
	old := partition()
	revive := func(c message.RevivePartition) kerror.Code {
		out := l.run(message.CmdRevive, message.Revive{Partitions: []message.RevivePartition{c}})
		if out.code != kerror.None {
			if !strings.Contains(out.text, "cluster upgrade") {
				t.Error(out.text)
			}
			return out.code
		}
		return out.body.(message.ReassignResults).Partitions[0].Code
	}
	first := message.RevivePartition{Group: old.Group, Survivor: old.Voters[1], Term: 7}
	delete(l.image.Levels, cluster.ChronikVersion)
	if code := revive(first); code != kerror.UnsupportedVersion {
		t.Fatalf("at level 1: %v", code)
	}
	l.image.Levels[cluster.ChronikVersion] = 2
	for range 2 { // a repeated command changes nothing
		code, p := revive(first), partition()
		if code != kerror.None || p.Generation != 1 || p.Revival.Term != 7+cluster.LossTerms ||
			!slices.Equal(p.Voters, old.Voters[1:2]) || !slices.Equal(p.Target, old.Replicas) ||
			slices.ContainsFunc(p.TargetVoters, p.Revival.Excludes) || !p.Revival.Excludes(old.Voters[0]) {
			t.Fatalf("%v: %+v", code, p)
		}
	}
	next := partition().TargetVoters[0]
	for name, c := range map[string]message.RevivePartition{
		"outdated assignment": {Group: old.Group, Survivor: next},
		"excluded replica":    {Group: old.Group, Generation: 1, Survivor: old.Voters[0]},
		"last epochs":         {Group: old.Group, Generation: 1, Survivor: next, Term: maxRevivalTerm},
	} {
		if code := revive(c); code != kerror.EligibleLeadersNotAvailable {
			t.Errorf("%s: %v", name, code)
		}
	}
	code := revive(message.RevivePartition{Group: old.Group, Generation: 1, Survivor: next})
	if r := replayAll(t, l.image).Topics["t"].Partitions[0].Revival; code != kerror.None || r.Term != 7+2*cluster.LossTerms {
		t.Errorf("an empty replica must continue above the previous election: %v, %+v", code, r)
	}
}
