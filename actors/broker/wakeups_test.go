package broker

import (
	"math/rand/v2"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/wal"
)

func children(n int) (all []*child) {
	for g := range n {
		all = append(all, &child{scheduled: scheduled{group: wal.GroupID(g)}})
	}
	return all
}

func TestWakeupsArePaced(t *testing.T) {
	var w wakeups
	all := children(2 * maxWaking)
	for _, c := range append(all, all...) {
		w.add(c, routine)
	}
	urgent := all[len(all)-1]
	w.add(urgent, election)
	if w.next(0) != urgent {
		t.Error("an election waits behind routine work")
	}
	wakes := func(want int) {
		t.Helper()
		n := 0
		for w.next(0) != nil {
			n++
		}
		if n != want {
			t.Errorf("%d wake, want %d", n, want)
		}
	}
	wakes(maxWaking - 1)
	w.done(urgent.group)
	w.expire(wakingTicks - 1)
	wakes(1)
	w.expire(wakingTicks)
	w.add(urgent, election)
	wakes(1)
	w.expire(routineTicks)
	wakes(maxWaking - 1)
}

func TestDeadlines(t *testing.T) {
	r, all := rand.New(rand.NewPCG(1, 2)), children(50)
	var d deadlines
	want := map[*child]uint64{}
	for now := range uint64(1100) {
		if c := all[r.IntN(len(all))]; now < 1000 && r.IntN(4) > 0 {
			want[c] = now + r.Uint64N(100)
			d.set(c, want[c])
		} else {
			d.remove(c)
			delete(want, c)
		}
		for c := d.due(now); c != nil; c = d.due(now) {
			if want[c] != now {
				t.Fatalf("due at %d, want %d", now, want[c])
			}
			delete(want, c)
		}
	}
	if len(want) > 0 {
		t.Errorf("%d never woke", len(want))
	}
}

func TestLinkHistoryKeepsTheLastFlap(t *testing.T) {
	var h linkHistory
	for range 10 {
		h.add(&message.PeerChanged{Replica: 2})
		h.add(&message.PeerChanged{Replica: 2, Up: true})
	}
	if e := h.since(0); len(e) != 2 || !e[0].change.Restored || !e[1].change.Up || len(h.since(h.version-1)) != 1 {
		t.Errorf("after flaps: %+v", e)
	}
	h.add(&message.PeerChanged{Replica: 2})
	if e := h.since(0); len(e) != 1 || *e[0].change != (message.PeerChanged{Replica: 2}) {
		t.Errorf("after a loss: %+v", e)
	}
}

func TestPartitionsInUseElectFirst(t *testing.T) {
	st, all := stage.New(t, 1), children(3)
	s := scheduler{node: st.Node}
	s.rest(st, all[1], &message.ReplicaRests{InUse: true})
	s.now += inUseTicks
	s.rest(st, all[2], &message.ReplicaRests{InUse: true})
	for _, c := range all {
		s.rest(st, c, &message.ReplicaRests{For: time.Hour})
	}
	for _, c := range all {
		s.notify(st, c)
	}
	for _, want := range []wal.GroupID{2, 0, 1} {
		if got := s.wakeups.next(s.now).group; got != want {
			t.Errorf("group %d wakes, want %d", got, want)
		}
	}
}
