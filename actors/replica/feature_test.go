package replica

import (
	"reflect"
	"slices"
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

// soleLeader is a replica without peers, whose log is durable at once.
type soleLeader struct {
	*stage.Stage
	*Replica
}

func newSoleLeader(t *testing.T, configs map[string]string) soleLeader {
	s := stage.New(t, 2)
	s.Node.Uploader = s.Self()
	produce, err := New(Options{Node: s.Node, Birth: wal.Birth{Group: 2, Name: "t-0", Voters: []wal.ReplicaID{1}},
		Configs: configs, First: true})
	if err != nil {
		t.Fatal(err)
	}
	l := soleLeader{s, produce().(*Replica)}
	l.cfg.MaxMessageBytes, l.cfg.SegmentBytes = 1<<20, 1<<20
	l.handle(&actor.Started{})
	same(t, "leading", l.confirmed, true)
	return l
}

func (l soleLeader) handle(m any) {
	l.Hand(l.Replica, m)
	for i := 0; i < len(l.Mail); i++ {
		if w, ok := l.Mail[i].(*message.WriteLog); ok {
			l.Hand(l.Replica, &message.WriteDone{Token: w.Token})
		} else if reflect.TypeOf(l.Mail[i]).Elem().Name() == "flush" { // the group's message to itself
			l.Hand(l.Replica, l.Mail[i])
		}
	}
	l.Mail = l.Mail[:0]
}

var tieredConfigs = map[string]string{"remote.storage.enable": "true"}

func TestPlainPartitionKeepsNoFeature(t *testing.T) {
	l := newSoleLeader(t, nil)
	for _, m := range []any{&message.DescribeTier{}, &message.SegmentScrubbed{},
		&message.Capture{Stage: message.CaptureRelease}} {
		l.handle(m)
		if l.features != (features{}) {
			t.Errorf("after %T: %v", m, l.features)
		}
	}

	l.handle(&message.ConfigChanged{Configs: tieredConfigs})
	same(t, "tiering has joined", l.view().uploads != nil, true)
	l.handle(&message.ConfigChanged{})
	same(t, "tiering has left", l.features, features{})
}

func TestViewCostsNoAllocation(t *testing.T) {
	suite.CountsAllocations(t)
	l := newSoleLeader(t, tieredConfigs)
	l.log.segments = []segment.SegmentInfo{{}}
	l.handle(&message.SegmentDamaged{Damage: &wal.CorruptionError{File: l.log.segments[0].File()}})
	l.handle(&message.MirrorChanged{Mirror: &cluster.Mirror{}})
	l.handle(&message.Capture{Stage: message.CaptureTake})
	l.joinDelivery()
	l.cfg.Table.Enabled = true
	l.joinFeatures()
	all := l.features.all()
	same(t, "all have joined", !slices.Contains(all[:], nil) && l.view().damage.Any(), true)
	same(t, "allocations", testing.AllocsPerRun(10, func() { l.flush.maybeFlush(l.Stage, l.view()) }), 0)
}

func TestTieringCostsNoAllocation(t *testing.T) {
	suite.CountsAllocations(t)
	plain, tiered := newSoleLeader(t, nil), newSoleLeader(t, tieredConfigs)
	perAppend := func(l soleLeader) float64 {
		raw := batch.Build(batch.Params{}, []batch.Record{{}})
		h, _ := batch.ParseHeader(raw)
		n := testing.AllocsPerRun(100, func() {
			l.handle(&message.AppendBatch{Raw: slices.Clone(raw), Header: h, Acks: -1, LeaderEpoch: kafka.NoLeaderEpoch})
		})
		same(t, "committed", l.log.high, 101)
		return n
	}
	same(t, "allocations of an append", perAppend(tiered), perAppend(plain))
	same(t, "allocations to join", testing.AllocsPerRun(10, func() {
		tiered.features = features{}
		tiered.joinFeatures()
	}), 0)
}

func TestMissingEntryNamesItsPartition(t *testing.T) {
	defer func() {
		same(t, "panic", recover(), "BUG: t-0: entry 9 is neither in segments nor in memory")
	}()
	newSoleLeader(t, nil).log.entry(9)
}
