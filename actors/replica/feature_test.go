package replica

import (
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
)

func TestPlainPartitionKeepsNoFeature(t *testing.T) {
	s := stage.New(t, 2)
	produce, err := New(Options{Node: s.Node, Birth: wal.Birth{Group: 2, Voters: []wal.ReplicaID{1}}})
	if err != nil {
		t.Fatal(err)
	}
	r := produce().(*Replica)
	for _, m := range []any{&actor.Started{}, &message.DescribeTier{}, &message.SegmentScrubbed{},
		&message.Capture{Stage: message.CaptureRelease}} {
		if s.Hand(r, m); r.features != nil {
			t.Errorf("after %T: %v", m, r.features)
		}
	}
	if n := testing.AllocsPerRun(10, func() { r.flush.maybeFlush(s, r.view()) }); n > 0 {
		t.Errorf("a view costs %v allocations", n)
	}

	s.Hand(r, &message.ConfigChanged{Configs: map[string]string{"remote.storage.enable": "true"}})
	same(t, "tiering has joined", r.features != nil, true)
	s.Hand(r, &message.ConfigChanged{})
	same(t, "tiering has left", r.features, nil)
}
