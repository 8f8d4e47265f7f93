package simtest

import (
	"maps"
	"testing"
	"time"
)

// messagesPerRecord proposes records at an interval, with a tick every 100 ms. It returns the messages that followed the
// last one, by type.
func messagesPerRecord(t *testing.T, interval time.Duration) map[string]int {
	const tick = 100 * time.Millisecond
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
	for range 10 {
		sent = map[string]int{}
		a.send(&propose{"x"})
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
	for interval, want := range map[time.Duration]map[string]int{
		2 * time.Second:        {"MsgApp": 2, "MsgAppResp": 2, "MsgHeartbeat": 2},
		100 * time.Millisecond: {"MsgApp": 2, "MsgAppResp": 2, "MsgHeartbeat": 2, "MsgHeartbeatResp": 2}, // it stays awake
	} {
		if got := messagesPerRecord(t, interval); !maps.Equal(got, want) {
			t.Errorf("a record every %v: got %v, want %v", interval, got, want)
		}
	}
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
