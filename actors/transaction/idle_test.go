package transaction

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"
	"time"

	"chronik/actors/actortest/stage"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// benchClock shows the time of a bench.
type benchClock struct {
	env.Clock
	b *bench
}

func (c benchClock) Now() time.Time { return c.b.now }

func idleShard(st *stage.Stage) *shard {
	cfg := &config.Broker{}
	cfg.Transactions.AbortCheck, cfg.Transactions.Expiration = time.Hour, time.Hour
	st.Node.Config = func() *config.Broker { return cfg }
	s := newShard(st.Node, &message.CoordinatorElected{Group: 5, Epoch: 7, Leading: true})().(*shard)
	st.Load(s, 7)
	return s
}

// tick also begins the removal of the id if a shard would.
func (b *bench) tick() {
	b.m.tick(b.now)
	if !b.m.idle() {
		return
	}
	st := stage.New(b.t, 5)
	st.Node.Env.Clock = benchClock{st, b}
	s := idleShard(st)
	s.pack(b.m)
	s.tick(st)
	if stage.Sent[message.AppendBatch](st) != nil {
		b.m.remove(func(bool) {})
	}
}

func TestPackingKeepsTheFacts(t *testing.T) {
	s, r := idleShard(stage.New(t, 5)), rand.New(rand.NewPCG(1, 2))
	number := func() int64 { return int64(r.Uint64()) >> r.IntN(64) }
	for range 1000 {
		m := newMachine("t", s.limits)
		m.cur = &facts{kafka.ProducerID(number()), kafka.ProducerID(number()), kafka.ProducerID(number()), kafka.ProducerEpoch(number()),
			kafka.ProducerEpoch(number()), int32(number()), completeAbort, map[part]bool{}, number(), number(), int16(number())}
		m.clock.last, m.footprint.user = number(), "user"
		s.pack(m)
		got := s.wake("t")
		if !reflect.DeepEqual(got.cur, m.cur) || got.clock != m.clock || got.footprint.user != "user" {
			t.Fatalf("%+v became %+v", m.cur, got.cur)
		}
	}
	is(t, "memory", s.node.Usage.TransactionalIDs.Used(), 0)
}

// Three nodes of 1 GiB hold a million idle ids, even while one of them is down.
func TestIdleIDsAreSmall(t *testing.T) {
	const ids = 1_000_000 / 50
	st := stage.New(t, 5)
	st.Node.Budget = budget.Budget{Bytes: 1 << 30}
	s := idleShard(st)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range ids {
		f := facts{producer: 1 << 20, previous: 1 << 20, next: -1, timeout: 900_000, state: completeCommit, updated: 1 << 41}
		b := batch.NewBuilder(batch.Params{})
		b.Add(0, keyOf(fmt.Sprint("orders-enrichment-sink-3-", i)), f.encode())
		raw := b.Build()
		h, _ := batch.ParseHeader(raw)
		is(t, "replay", s.Replay(&h, raw, batch.Records(raw)), nil)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	s.Loaded(st, 0)
	heap, counted := int64(after.HeapAlloc-before.HeapAlloc), st.Node.Usage.TransactionalIDs.Used()
	t.Logf("an id takes %d bytes, and counts %d", heap/ids, counted/ids)
	if heap > counted/4*5 || 25*counted > (memory{st.Node}).idLimit()/100*budget.WarnPercent {
		t.Error("too much")
	}

	st.Passed += time.Hour
	st.Mail = nil
	s.tick(st)
	is(t, "tombstones under way", len(st.Mail), maxRemovals)
	s.wake("orders-enrichment-sink-3-9999").changed = st.Now() // it is used while it waits for its turn
	s.carryOut(st, s.machines["orders-enrichment-sink-3-9999"])
	for len(st.Mail) > 0 {
		st.Hand(s, &message.AppendBatchReply{Answered: message.Answered{Token: st.Last().(*message.AppendBatch).Token}})
	}
	is(t, "ids after they have expired", s.idle.Len()+len(s.machines), 1)
}
