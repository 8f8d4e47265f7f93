package replica

import (
	"math/rand/v2"
	"testing"

	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestErasAreBoundedAndNeverAhead(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var es clockSpans
	var clocks []int64
	for o := range kafka.Offset(1000) {
		clocks = append(clocks, 1e12+r.Int64N(1<<r.IntN(20)))
		es.cover(o+1, clocks[o])
	}
	same(t, "eras", len(es), maxClockSpans)
	es.keep(100, 900)
	for o := kafka.Offset(100); o < 900; o++ {
		if got := es.at(o).clock; got > clocks[o]+clockTolerance {
			t.Fatalf("offset %d was stamped by the clock %d, and is judged by %d", o, clocks[o], got)
		}
	}
}

func TestDeliveryLeavesWithItsConfig(t *testing.T) {
	l := newSoleLeader(t, nil)
	l.handle(&message.ConfigChanged{Configs: map[string]string{config.DeliveryDelay: "0"}})
	same(t, "features", l.features, features{})
	l.joinDelivery()
	l.handle(&message.ConfigChanged{})
	same(t, "features", l.features, features{})
}

func TestRepairKeepsTheDelay(t *testing.T) {
	rebuild := func(old []byte) delayState {
		r, err := NewRebuilt(old, nil, 3, 8)
		if err != nil {
			t.Fatal(err)
		}
		r.Delay(1000)
		c, err := decodeCheckpoint(r.Checkpoint(wal.Position{}, 8, nil))
		if err != nil {
			t.Fatal(err)
		}
		return *c.State.Delay
	}
	same(t, "without a checkpoint", rebuild(nil), delayState{Ms: 1000, Released: 3})
	s := newState()
	s.NextOffset, s.Delay = 20, &delayState{Ms: 1000, Released: 15}
	same(t, "after the end was lost", rebuild(newCheckpoint(s, wal.Position{}, confOf(nil)).encode()), delayState{Ms: 1000, Released: 8})
}

func TestMirrorsAreToldTheLongerDelay(t *testing.T) {
	short, long := &delayState{Ms: 1, Released: 5}, &delayState{Ms: 2, Released: 5}
	for _, c := range []struct{ committed, end *delayState }{{nil, long}, {short, long}, {long, short}, {long, nil}} {
		l := newSoleLeader(t, nil)
		v := l.view()
		v.delivery, v.log.end.Delay = c.committed, c.end
		same(t, "the delay", v.delayForMirrors().Ms, long.Ms)
	}
}
