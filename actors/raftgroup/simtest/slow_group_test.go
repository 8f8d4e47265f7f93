//go:build e2e

package simtest

import (
	"maps"
	"slices"
	"testing"
	"time"

	"chronik/actors/message"
)

const tick = 100 * time.Millisecond

// workload is a sequence of records, which is repeated.
type workload struct {
	intervals []time.Duration // after each record
	slowDisks bool            // the first tick after a record comes before it is durable
}

// messagesPerRecord runs a workload with a tick every 100 ms. It returns the messages that followed the last record,
// by type.
func messagesPerRecord(t *testing.T, load workload) map[string]int {
	w, a := lazyWorld(t)
	for _, s := range w.sites {
		s.owner.calm = true
	}
	var sent map[string]int
	exchange := func() {
		for range 4 {
			for _, from := range w.sites {
				from.done(len(from.log))
				for _, to := range w.sites {
					for _, kind := range from.types(to.id) {
						sent[kind]++
					}
					from.deliver(to.id)
				}
			}
		}
	}
	for _, interval := range slices.Repeat(load.intervals, 10) {
		sent = map[string]int{}
		a.send(&propose{"x"})
		if load.slowDisks {
			w.tick(1)
		}
		for range interval / tick {
			exchange()
			w.RunFor(tick)
			w.tick(1)
			exchange()
		}
		for _, s := range w.sites {
			if s.behind(a) {
				t.Errorf("replica %d lacks the commit index", s.id)
			}
		}
	}
	return sent
}

func TestMessagesPerRecord(t *testing.T) {
	slow := map[string]int{"MsgApp": 2, "MsgAppResp": 2, "MsgHeartbeat": 2}
	awake := map[string]int{"MsgApp": 2, "MsgAppResp": 2, "MsgHeartbeat": 2, "MsgHeartbeatResp": 2}
	for _, c := range []struct {
		load workload
		want map[string]int
	}{
		{workload{intervals: []time.Duration{2 * time.Second}}, slow},
		{workload{intervals: []time.Duration{2 * time.Second}, slowDisks: true}, slow},
		{workload{intervals: []time.Duration{tick, tick, 2 * time.Second}}, slow},
		{workload{intervals: []time.Duration{tick, tick, tick, 3 * tick, 3 * tick}}, slow},
		{workload{intervals: []time.Duration{tick}}, awake},
	} {
		if got := messagesPerRecord(t, c.load); !maps.Equal(got, c.want) {
			t.Errorf("%+v: got %v, want %v", c.load, got, c.want)
		}
	}
}

// Heartbeats make Raft repeat a lost append, so a leader skips only one tick.
func TestQuiescedGroupRepeatsLostAppend(t *testing.T) {
	w, a := rest(t)
	w.RunFor(time.Second)
	a.send(&propose{"x"})
	a.take(2)
	a.take(3)
	for range 2 {
		w.tick(1)
		w.stabilize()
	}
	if g := a.owner.g; g.Applied() != g.Node().Last() {
		t.Errorf("%d of %d entries are applied after two ticks", g.Applied(), g.Node().Last())
	}
}

// A leader that wakes skips no tick while its followers lack a commit index.
func TestQuiescedFollowersLearnCommitAtFirstTick(t *testing.T) {
	w, a := appendedWhileQuiesced(t)
	a.send(&propose{"y"})
	a.take(2)
	a.take(3)
	a.send(&message.Tick{N: 1})
	if got := a.types(2); !slices.Equal(got, []string{"MsgHeartbeat"}) {
		t.Errorf("sent %v at the first tick", got)
	}
	w.stabilize()
}

// Only a regular heartbeat repeats a read's context.
func TestUnconfirmedReadKeepsGroupAwake(t *testing.T) {
	w, a := rest(t)
	w.RunFor(time.Second)
	a.send(&readIndex{})
	a.take(2)
	a.take(3)
	w.tick(1)
	w.stabilize()
	a.owner.saw(t, "woken", "asked 1", "read 1 at 2")
	w.tick(1)
	if !a.owner.g.Quiesced() {
		t.Error("the group stays awake after the read")
	}
}

// A follower of an unused group may leave the in-sync set at once.
func TestGroupCountsAsUsedBetweenCloseRecords(t *testing.T) {
	w, a := rest(t)
	w.RunFor(time.Second)
	a.send(&propose{"x"})
	w.stabilize()
	w.tick(1)
	if g := a.owner.g; !g.Quiesced() || g.Unused() {
		t.Errorf("after a record: quiesced %v, unused %v", g.Quiesced(), g.Unused())
	}
	w.RunFor(time.Second)
	if !a.owner.g.Unused() {
		t.Error("the group still counts as used")
	}
}

// appendedWhileQuiesced returns a quiesced group whose leader has committed one more record, and has not ticked since.
func appendedWhileQuiesced(t *testing.T) (*world, *site) {
	w, a := rest(t)
	w.RunFor(time.Second)
	a.send(&propose{"x"})
	w.stabilize()
	for _, s := range w.sites[1:] {
		if !s.owner.g.Quiesced() {
			t.Fatalf("the append woke replica %d", s.id)
		}
	}
	return w, a
}

func TestRegularHeartbeatWakesQuiescedFollowers(t *testing.T) {
	w, a := appendedWhileQuiesced(t)
	a.owner.calm = false
	w.tick(1)
	w.stabilize()
	for _, s := range w.sites {
		if s.owner.g.Quiesced() {
			t.Errorf("replica %d is quiesced", s.id)
		}
	}
}

func TestQuiescedFollowerWakesIfItDisagrees(t *testing.T) {
	w, a := appendedWhileQuiesced(t)
	a.send(&message.Tick{N: 1})
	last := a.sent[2][0]
	last.Msg.Index = new(last.Msg.GetIndex() - 1)
	a.deliver(2)
	if w.sites[1].owner.g.Quiesced() {
		t.Error("the follower stays quiesced with another log than its leader expects")
	}
}
