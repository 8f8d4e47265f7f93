package main

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/budget"
	"chronik/actors/node/health/remedy"
)

func TestGroupsAreDeletedByPatternAndIdleTime(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t")
	s.ok("topic create gone")
	for i := range 25 {
		s.ok(fmt.Sprintf("group reset ci.%d --to-start --topic t,gone --yes", i))
	}
	s.ok("group reset city --to-start --topic t,gone --yes")
	s.client(kgo.ConsumerGroup("ci.running"), kgo.ConsumeTopics("t"))
	s.await("group describe ci.running", "1 member")
	s.ok("topic delete gone --yes")

	s.follow(remedy.CountIdleGroups.With("ci."), "", "0 groups to delete; 25 kept")
	s.follow(remedy.CountIdleGroups.With(budget.NoPrefix), "", "no group matches")
	s.ok("group delete --match ci.* --dry-run", "ci.0 and 24 more", "25 groups to delete; 1 kept", "nothing was changed")
	s.ok("group delete --match ^ci --yes", "no group matches")
	s.fails("group delete --idle 6m --yes", "30min")
	s.fails("group delete city --idle 1d --yes", "either")
	s.fails("group delete --yes", "either")
	s.await("group delete --match ci.* --idle 1ms --dry-run", "25 groups to delete")
	s.ok("group delete --match ci.* --idle 1ms --yes", "deleted 25 groups")
	s.ok("group delete --match * --dry-run", "city", "1 group to delete; 1 kept")
}

func TestShorterExpirationSaysWhatItDeletes(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t")
	s.commit("t")
	s.begin("open", "t=x")
	s.follow(remedy.CountIdleIDs.With(), "", "(7d -> 1d)", "0 transactional ids will be deleted now")
	s.await("cluster config set transactional.id.expiration.ms=1 --dry-run", "1 transactional id will be deleted now")
	s.warnings("cluster config set offsets.retention.minutes=1d", "0 idle groups will lose offsets now")
	s.warnings("cluster config set offsets.eviction.min.idle.ms=1h", "if memory runs short", "0 idle groups may be evicted")
	s.warnings("cluster config set offsets.retention.minutes=30d")
}
