package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/extension"
)

// commitOffset commits as a consumer does, which records nothing for an undo.
func (s linkSide) commitOffset(cl *kgo.Client, group, topic string, offset int64) {
	s.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	s.must(kadm.NewClient(cl).CommitAllOffsets(s.Context(), group, offsets))
}

func TestUndoReset(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := startWithLogins(t)
	s.ok("topic create pay.a pay.b secret --partitions 1" + asRoot)
	s.ok("acl add --principal User:team --operation read,write --topic pay.a" + asRoot)
	s.ok("acl add --principal User:team --operation read,write --topic pay.b" + asRoot)
	s.ok("acl add --principal User:team --operation read --group g" + asRoot)
	team := s.teamClient()
	s.send(team, "pay.a=0", "pay.a=1", "pay.a=2", "pay.a=3", "pay.b=0")
	s.commitOffset(team, "g", "pay.a", 3)
	const undo = "group reset g --undo --yes" + asTeam
	s.fails(undo, "no reset to undo")
	s.warnings("group reset g --to-start --topic pay.a,pay.b --yes"+asRoot, "to revert: chronik-server group reset g --undo --")
	s.ok("group reset g --to-start --yes" + asTeam) // moves nothing

	offsets := admin.New(team).Offsets
	outdated, err := offsets.PlanUndo(t.Context(), "g")
	s.must(err)
	s.commitOffset(team, "g", "pay.a", 1)
	if _, err := offsets.ApplyUndo(t.Context(), "g", outdated.Changes); !errors.Is(err, admin.ErrConflict) {
		t.Fatalf("an outdated plan: %v", err)
	}
	s.follow(remedy.UndoReset.With("g"), "--yes"+asTeam, "pay.a 0 1 3 1", "pay.b 0 0 - -", "by User:root")
	s.ok("group describe g"+asTeam, "pay.a 0 3 4 1", "pay.b 0 - 1 -")

	s.ok("topic delete pay.b --yes" + asRoot)
	s.ok("topic create pay.b" + asRoot)
	s.ok("topic trim pay.a --before-offset 2 --yes" + asRoot)
	s.ok(undo, "offset 1 is outside pay.a-0", "skipping pay.b-0: its topic was deleted", "reset 1 offset")

	// Without rights to a topic, a member can neither plant its offsets nor read them.
	_, err = extension.Do(t.Context(), team, admincall.RecordReset, admincall.OffsetReset{Group: "g",
		Topics: []admincall.ResetTopic{{Name: "secret", Partitions: []int32{0}, Offsets: []int64{0}}}})
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("recording a forbidden topic: %v", err)
	}
	s.ok("group reset g --to-end --topic secret --yes" + asRoot)
	s.fails(undo, "last-reset needs")
	s.ok("group delete g --yes" + asRoot)
	s.fails("group reset g --undo --yes"+asRoot, "the group was deleted")
}

func TestResetSources(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.warnings("topic list", "no match: there is no topic")
	s.warnings("topic list -o json")
	s.warnings("group list", "no match: there is no group")
	s.warnings("group config list", "no match")
	s.warnings("group config get typo", "no configs of its own")
	s.ok("topic create a b --partitions 2")
	s.writeOld("a", 8, 2)
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"one": "\ufeffa,0,2\n\n", "many": "h,a,0,9\nh,b,1,0\nother,a,1,1\n", "typo": "a,0,1\na,7,1\n"})
	s.ok("group reset g --from-file one --yes", "a 0 - 2 2", "skipping a-1: no offset is given")
	s.ok("group reset h --from-file many --yes", "offset 9 is outside a-0", "reset 2 offsets")
	s.fails("group reset g --from-file many --yes", "no offsets are given")
	s.fails("group reset g --from-file typo --yes", "no partition 7")
	s.ok("group reset h --to-group g --yes", "a 0 4 2 2", `skipping a-1: group "g" has no offset`, "skipping b-1")
	s.ok("group reset g --shift-by 1 --topic a --dry-run -o json", `"skipped": [ { "topic": "a", "partition": 1`)
	if out := s.expect(true, "group reset h --to-group g --topic a:0 --dry-run"); strings.Contains(out, "skipping") {
		t.Errorf("names a partition that was not selected:\n%s", out)
	}

	s.ok("group reset g --to-end --topic b --yes")
	s.ok("group reset g --undo --yes")
	s.ok("group reset g --to-end --yes", "a 0 2 4 0 a 1 - 4 0", "reset 2 offsets")

	change := admin.OffsetChange{TopicPartition: admin.TopicPartition{Topic: "a"}, Current: -1, New: 2}
	offsets := admin.New(s.client()).Offsets
	s.must(offsets.Reset(t.Context(), &admin.ResetPlan{Group: "queue", Type: "share", Changes: []admin.OffsetChange{change}}))
	s.ok("group reset queue --to-end --topic a --yes")
	s.ok("group reset queue --undo --yes", "skipping a-1: it had no offset")
	s.ok("group describe queue", "a 0 2 4 2")

	huge := &admin.ResetPlan{Group: "g", Changes: slices.Repeat([]admin.OffsetChange{change}, 20_000)}
	s.must(offsets.Reset(t.Context(), huge))
	if huge.Undoable || !strings.Contains(huge.NoUndo, "too many") {
		t.Errorf("undoable: %v, %q", huge.Undoable, huge.NoUndo)
	}
	s.fails("group reset g --undo --yes", "no reset to undo")
}

// spread produces n records to each of a topic's first partitions.
func (s linkSide) spread(topic string, partitions int32, n int) {
	s.Helper()
	var records []*kgo.Record
	for p := range partitions {
		for range n {
			records = append(records, &kgo.Record{Topic: topic, Partition: p})
		}
	}
	s.must(s.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(s.Context(), records...).FirstErr())
}

// receive polls until a client has received n records.
func (s linkSide) receive(who string, cl *kgo.Client, n int) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	got := 0
	for got < n && ctx.Err() == nil {
		got += cl.PollFetches(ctx).NumRecords()
	}
	if got != n {
		s.Errorf("%s received %d records, want %d", who, got, n)
	}
}

func TestResetMovesPartitionsWithoutOffsets(t *testing.T) {
	suite.Require(t, suite.Integration)
	s := linkSide{t, startNode(t)}
	s.ok("topic create t other --partitions 6")
	s.spread("t", 6, 10)
	s.commitOffset(s.client(), "g", "t", 10)
	s.ok("group reset g --to-time 1h --yes", "t 0 10 0 10", "t 5 - 0 10", "reset 6 offsets")
	s.receive("the group", s.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), 60)
}
