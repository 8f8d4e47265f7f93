package tierleader

import (
	"reflect"
	"strings"
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/wal/remote"
	"chronik/wal/segment"
	"chronik/wal/tier"
)

// fixture leads a log of 25 records, with sealed segments up to offset 20.
type fixture struct {
	*Leader
	Plan
	t   *testing.T
	cfg config.Topic
}

func newFixture(t *testing.T) *fixture {
	s := stage.New(t, 2)
	s.Node.Uploader = s.Self()
	s.Node.Config = func() *config.Broker { return &config.Broker{Tiering: config.Tiering{Store: true, Enabled: true}} }
	f := &fixture{t: t, Leader: New(s.Node, "t-0")}
	f.cfg.Tier = config.TopicTier{Enabled: true, LocalMs: -1, LocalBytes: -1}
	f.Log = Log{End: 25, Flushed: 25, LastStable: 25, Size: 25, FirstOpen: func() int64 { return -1 },
		Image: &cluster.Image{Index: 5, NextProducer: 2, Levels: map[string]int16{cluster.ChronikVersion: 4}},
		Segments: []segment.SegmentInfo{{NextOffset: 10, Bytes: 10, Sealed: true},
			{Base: 10, NextOffset: 20, Bytes: 10, Sealed: true}, {Base: 20, NextOffset: 25, Bytes: 5}}}
	return f
}

// step takes a step, and checks the kinds of all actions since the last one.
func (f *fixture) step(want string) []Action {
	f.t.Helper()
	f.Step(&f.Plan, &f.cfg, tier.Dir{})
	actions := f.Actions
	f.Actions = nil
	var kinds []string
	for _, a := range actions {
		kinds = append(kinds, reflect.TypeOf(a).Name())
	}
	if got := strings.Join(kinds, " "); got != want {
		f.t.Fatalf("planned %q, expected %q: %+v", got, want, actions)
	}
	return actions
}

func (f *fixture) answer(m message.TierTaskDone) { f.Done(&f.Plan, &m) }

func (f *fixture) expectCondition(kind health.Kind, want bool) {
	f.t.Helper()
	if got := f.node.Health.Conditions.Of(kind); (len(got) > 0) != want {
		f.t.Fatalf("conditions: %v", got)
	}
}

func TestUploadWaits(t *testing.T) {
	f := newFixture(t)
	f.LastStable = 9
	f.step("")
	f.LastStable, f.OutOfService = 25, []int64{0}
	f.step("")
	f.OutOfService, f.FirstOpen = nil, func() int64 { return 9 }
	f.step("Flush")
	f.FirstOpen = func() int64 { return 10 }
	f.step("Submit")
	f.step("")
}

func TestLocalStartFollowsVerificationAndRetention(t *testing.T) {
	for later, want := range map[int64]int64{1: 10, -1: 0} {
		f := newFixture(t)
		f.cfg.Tier.LocalBytes = 1
		f.step("Submit")
		f.answer(message.TierTaskDone{Change: tier.Change{Append: &remote.Object{Next: 10}}})
		f.step("Change Submit")
		if f.task.Verify == nil || f.Tier.LocalStart != 0 {
			t.Fatalf("task %+v in %+v", f.task, f.Tier)
		}
		f.cfg.Tier.LocalBytes = later
		f.step("")
		f.answer(message.TierTaskDone{Change: tier.Change{LocalStart: 10}})
		if f.Tier.LocalStart != want {
			t.Errorf("local.retention.bytes=%d: local start %d", later, f.Tier.LocalStart)
		}
	}
}

func TestOutageIsRetriedEachRoundAndThenReported(t *testing.T) {
	f := newFixture(t)
	for i := 1; i <= reportedFailures; i++ {
		f.BeginRound(&f.Plan, &f.cfg)
		f.step("Submit")
		f.answer(message.TierTaskDone{Err: objectstore.ErrUnavailable})
		f.step("")
		f.expectCondition(health.UploadFailing, i == reportedFailures)
	}
	before := f.node.Tiered.LagBytes.Load()
	f.Stop()
	f.expectCondition(health.UploadFailing, false)
	if after := f.node.Tiered.LagBytes.Load(); before != 20 || after != 0 {
		t.Errorf("the lag is %d, and %d after the term", before, after)
	}
}

func TestDisableNeedsNewerMetadata(t *testing.T) {
	for seen, want := range map[uint64]string{4: "AdvanceStart Change", 5: ""} {
		f := newFixture(t)
		f.Tier, f.cfg.Tier = &tier.State{End: 20, LocalStart: 10, MetaIndex: seen}, config.TopicTier{DeleteOnDisable: true}
		f.BeginRound(&f.Plan, &f.cfg)
		f.step(want)
	}
}
