//go:build e2e

package main

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
)

func TestGroupsReadAddedPartitionsFromTheStart(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t --partitions 1")
	s.spread("t", 1, 5)
	member := func(group string, more ...kgo.Opt) *kgo.Client {
		return s.client(append(more, kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))...)
	}
	s.ok("group reset live --topic t --to-start --yes")
	s.ok("group reset stopped --topic t --to-end --yes")
	live := member("live")
	s.receive("the live group", live, 5)
	s.must(live.CommitUncommittedOffsets(t.Context()))
	sharer := s.client(kgo.ShareGroup("queue"), kgo.ConsumeTopics("t"))
	s.await("group describe queue", "t 0 5 5")
	sharer.Close()

	s.warnings("topic add-partitions t 3", "groups that read the topic or have offsets in it start the new partitions at offset 0")
	s.spread("t", 4, 30)
	live.ForceMetadataRefresh()
	s.receive("the live group", live, 120)
	s.receive("the stopped group", member("stopped"), 120)
	s.receive("the share group", s.client(kgo.ShareGroup("queue"), kgo.ConsumeTopics("t")), 120)
}

func TestWhichGrowthGivesStartOffsets(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t --partitions 1")
	s.ok("group reset g --topic t --to-end --yes")
	adm := kadm.NewClient(s.client())
	growByClient := func() {
		_, err := adm.CreatePartitions(t.Context(), 1, "t")
		s.must(err)
	}
	growByClient()
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"file": `{"topics":[{"name":"t","partitions":3}]}`})
	s.ok("apply -f file --yes")
	s.ok("cluster config set offsets.new.partitions.from.start=true")
	adm = kadm.NewClient(s.client()) // without cached metadata
	growByClient()
	offsets, err := adm.FetchOffsets(t.Context(), "g")
	s.must(err)
	if got := fmt.Sprint(offsets.Partitions().Sorted()); got != "[{t [0 2 3]}]" {
		t.Errorf("the group has offsets in %s", got)
	}
}

func TestGrowthWarnsBelowLevel8(t *testing.T) {
	suite.Require(t, suite.Integration)
	version := cluster.FeatureOf(cluster.ChronikVersion)
	t.Cleanup(func() { version.Max = int16(cluster.MaxLevel) })
	version.Max = int16(cluster.Level7)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t --partitions 1")
	s.ok("group reset g --topic t --to-end --yes")
	s.warnings("topic add-partitions t 1", "auto.offset.reset=latest skip")
	s.ok("group reset g --to-end --dry-run", "t 1 - 0 0")
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"file": `{"topics":[{"name":"t","partitions":3}]}`})
	s.ok("apply -f file --yes", "auto.offset.reset=latest skip")
}

func TestGrowthNamesStreamsApplications(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t u plain-counts-store-changelog plain-changelog other-by-key-repartition --partitions 1")
	for group, topic := range map[string]string{"plain-counts": "t", "plain": "t", "other": "u"} {
		s.ok("group reset " + group + " --topic " + topic + " --to-end --yes")
	}
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"file": `{"topics":[{"name":"t","partitions":3}]}`})
	s.ok("apply -f file --yes", "input grows: plain-counts. ")
	s.warnings("topic add-partitions u 1 --dry-run", "input grows: other. ", "--input-topics")
	s.ok("topic add-partitions u 1", "now has 2 partitions")
}
