package transit

import (
	"errors"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// steady returns a load of one append for each of two groups at every step.
func (f *fixture) steady(size int) func() {
	return func() {
		f.append(1, message.RouteStore, size)
		f.append(2, message.RouteStore, size)
	}
}

func TestNothingGoesDirectlyWithoutFaults(t *testing.T) {
	f := newFixture(t, 1)
	f.latency = func() time.Duration { return time.Duration(f.random.IntN(400)) * time.Millisecond } // reorders objects
	f.run(5*time.Second, func() {
		f.steady(1024)()
		f.append(1, message.RouteStore, 0)
	})
	f.drain()
	if f.directBytes != 0 || f.duplicates != 0 || f.objects() != 0 {
		t.Errorf("%d bytes went directly, %d appends twice, and %d objects are left", f.directBytes, f.duplicates, f.objects())
	}
}

// TestRandomFaults: whatever the routes and the store do, each append arrives in order and in time.
func TestRandomFaults(t *testing.T) {
	suite.Seeds(t, 30, 3000, func(t *testing.T, seed uint64) {
		f := newFixture(t, seed)
		oneIn := func(n int) bool { return f.random.IntN(n) == 0 }
		f.latency = func() time.Duration {
			if oneIn(30) {
				return 3 * time.Second
			}
			return time.Duration(f.random.IntN(400)) * time.Millisecond
		}
		var previous []byte
		f.store.tamper = func(data []byte) []byte {
			earlier := previous
			previous = data
			switch f.random.IntN(60) {
			case 0:
				return earlier
			case 1:
				return nil
			case 2:
				data[f.random.IntN(len(data))] ^= 1
			}
			return data
		}
		f.run(20*time.Second, func() {
			f.store.failPuts = nil
			if oneIn(60) {
				f.store.failPuts = objectstore.ErrUnavailable
			}
			route := message.RouteStore
			if oneIn(50) {
				route = message.Route(f.random.IntN(int(message.RouteLarge)))
			}
			f.append(wal.GroupID(1+f.random.IntN(4)), route, 256*f.random.IntN(4))
		})
		f.drain()
		if carried := f.packer.service.counters.carried.Get(); f.objects() != 0 || f.store.puts == 0 {
			t.Errorf("%d of %d objects are left; they carried %d bytes", f.objects(), f.store.puts, carried)
		}
	})
}

func TestRecallLeavesOtherGroupsInTheStore(t *testing.T) {
	f := newFixture(t, 1)
	f.run(10*step, f.steady(1024))
	f.append(1, message.RouteStalled, 0)
	f.run(step, nil)
	if f.stored[1] != 10 || f.stored[2] != 0 {
		t.Errorf("after the recall, the groups have %v", f.stored)
	}
	f.drain()
	if f.directBytes != 10*1024 || f.duplicates != 0 || f.fallbacks(message.RouteStalled) != 1 {
		t.Errorf("%d bytes went directly, and %d appends twice", f.directBytes, f.duplicates)
	}
}

func TestFallbacksAndTheirConditions(t *testing.T) {
	suite.Require(t, suite.Integration)
	denied := errors.New("no permission")
	for name, c := range map[string]struct {
		prepare func(*fixture)
		cause   message.Route
		problem string
	}{
		"upload":   {func(f *fixture) { f.store.failPuts = denied }, message.RouteStoreFailed, "no permission"},
		"deletion": {func(f *fixture) { f.store.failDeletes = denied }, message.RouteStoreFailed, "no permission"},
		"download": {func(f *fixture) { f.store.tamper = func([]byte) []byte { return nil } }, message.RouteStoreFailed, "on node 2"},
		"no store": {func(f *fixture) { f.Node.Env.Objects = nil }, message.RouteStoreFailed, "no object store"},
		"slow": {func(f *fixture) { f.latency = func() time.Duration { return time.Second } }, message.RouteStoreSlow,
			"the store is slow"},
		"pressure": {func(f *fixture) { f.Node.Backlog.SetPressure(budget.Shedding) }, message.RouteCapacity, "memory"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1)
			objects, latency, conditions := f.Node.Env.Objects, f.latency, &f.Node.Health.Conditions
			c.prepare(f)
			f.run(time.Minute, f.steady(64))
			if raised := conditions.Of(health.ReplicationDirect); len(raised) > 0 {
				t.Errorf("after a minute: %+v", raised)
			}
			f.run(70*time.Second, f.steady(64))
			raised := conditions.Of(health.ReplicationDirect)
			if len(raised) != 1 || !strings.Contains(raised[0].Problem, c.problem) {
				t.Errorf("conditions %+v", raised)
			}
			if n := f.fallbacks(c.cause); n > 7 {
				t.Errorf("%d fallbacks: the pause does not grow", n)
			}

			f.Node.Env.Objects, f.latency = objects, latency
			f.store.failPuts, f.store.failDeletes, f.store.tamper = nil, nil, nil
			f.Node.Backlog.SetPressure(budget.NoPressure)
			f.run(200*time.Second, f.steady(64))
			if raised := conditions.Of(health.ReplicationDirect); len(raised) > 0 {
				t.Errorf("after the repair: %+v", raised)
			}
			f.drain()
		})
	}
}

func TestNodeWithoutRackSaysSo(t *testing.T) {
	f := newFixture(t, 1)
	for _, c := range []struct {
		rack, mode string
		raised     bool
	}{{"", "one", true}, {"a", "one", false}, {"", "all", true}, {"", "none", false}} {
		f.Node.View.Publish(&cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{1: {ID: 1, Rack: c.rack}},
			ByID: map[kafka.TopicID]*cluster.Topic{{1}: {Configs: map[string]string{config.ObjectStoreReplication: c.mode}}}})
		f.Pass(f.packer, reportEvery)
		if raised := f.Node.Health.Conditions.Of(health.ReplicationDirect); (len(raised) > 0) != c.raised {
			t.Errorf("%+v: %+v", c, raised)
		}
	}
}

func TestLittleTrafficMakesNoRequestsAndNoCondition(t *testing.T) {
	f := newFixture(t, 1)
	f.run(3*time.Minute, func() { f.append(1, message.RouteStore, 16) })
	f.drain()
	if raised := f.Node.Health.Conditions.Of(health.ReplicationDirect); f.store.puts > 0 || len(raised) > 0 {
		t.Errorf("%d uploads, and conditions %+v", f.store.puts, raised)
	}
}

func TestStoreIsUsedSoonAfterAQuietSpell(t *testing.T) {
	f := newFixture(t, 1)
	f.run(3*time.Minute, func() { f.append(1, message.RouteStore, 16) })
	f.run(2*demandOver, f.steady(64))
	direct := f.directBytes
	f.run(time.Second, f.steady(64))
	if f.directBytes > direct || f.fallbacks(message.RouteSmall) != 1 {
		t.Errorf("%d more bytes went directly, after %d fallbacks", f.directBytes-direct, f.fallbacks(message.RouteSmall))
	}
}

// TestThrottledProducerRarelySwitches: its traffic is enough for the store only while it goes directly.
func TestThrottledProducerRarelySwitches(t *testing.T) {
	f := newFixture(t, 1)
	f.run(2*time.Minute, func() {
		if f.stored[1] == f.sent[1] {
			f.append(1, message.RouteStore, 256)
		}
	})
	if n := f.fallbacks(message.RouteSmall); n < 3 || n > 7 {
		t.Errorf("%d fallbacks", n)
	}
}

func TestSmallFirstObjectsAreNoFallback(t *testing.T) {
	f := newFixture(t, 1)
	service := f.packer.service
	service.open.Store(false)
	for !service.open.Load() {
		f.run(step, f.steady(64))
	}
	f.run(time.Second, func() { f.append(1, message.RouteStore, 16) })
	f.run(time.Second, f.steady(64))
	if n := f.fallbacks(message.RouteSmall); n > 0 || f.store.puts == 0 {
		t.Errorf("%d fallbacks and %d uploads", n, f.store.puts)
	}
}

func TestGroupWithLargeAppendsPauses(t *testing.T) {
	f := newFixture(t, 1)
	for range 10 {
		f.run(10*step, f.steady(1024))
		f.append(1, message.RouteStore, config.MaxTransitObject)
	}
	f.drain()
	if n := f.fallbacks(message.RouteLarge); n != 1 {
		t.Errorf("%d recalls", n)
	}
}

func TestOneSmallObjectIsNoFallback(t *testing.T) {
	f := newFixture(t, 1)
	f.run(time.Second, f.steady(1024))
	f.run(time.Second, nil)
	f.append(1, message.RouteStore, 16)
	f.drain()
	if f.directBytes != 0 {
		t.Errorf("%d bytes went directly", f.directBytes)
	}
}

func TestLargeAppendGoesDirectly(t *testing.T) {
	f := newFixture(t, 1)
	f.append(1, message.RouteStore, maxAppend)
	f.append(2, message.RouteStore, maxAppend)
	f.append(2, message.RouteStore, config.MaxTransitObject)
	f.drain()
	if f.directBytes != maxAppend+config.MaxTransitObject {
		t.Errorf("%d bytes went directly", f.directBytes)
	}
}

// TestOverloadStaysInTheBudget: a node that has too little memory for its traffic still saves a part of it.
func TestOverloadStaysInTheBudget(t *testing.T) {
	f := newFixture(t, 1)
	f.Node.Budget.Bytes = 32 << 20
	var offered int64
	f.run(10*time.Second, func() {
		for group := range wal.GroupID(16) {
			f.append(group+1, message.RouteStore, 4096)
			offered += 4096
		}
		if used := f.Node.Usage.Transit.Used(); used > f.Node.Budget.Transit() {
			t.Fatalf("%d bytes are in use", used)
		}
	})
	f.drain()
	if saved := offered - f.directBytes; saved < offered/10 || f.directBytes == 0 {
		t.Errorf("%d of %d bytes went through the store", saved, offered)
	}
}

func TestSectionIsDeliveredInPieces(t *testing.T) {
	f := newFixture(t, 1)
	f.run(config.TransitInterval, f.steady(16<<10))
	f.drain()
	if f.largestPiece > 2*deliveryPiece {
		t.Errorf("%d bytes were delivered at once", f.largestPiece)
	}
}

func TestDisconnectionEndsQueueAndDownloads(t *testing.T) {
	f := newFixture(t, 1)
	f.run(400*time.Millisecond, f.steady(1024))
	if len(f.receiver.downloads) == 0 {
		t.Fatal("nothing is being downloaded")
	}
	f.sender.Reset()
	f.receiver.Reset()
	f.wire = nil
	clear(f.sent)
	f.drain()
	if len(f.stored) > 0 || f.objects() > 0 {
		t.Errorf("%v arrived, and %d objects are left", f.stored, f.objects())
	}
}

func TestInvalidOffers(t *testing.T) {
	for _, s := range []Section{
		{First: 0, Object: "transit/1/a", Size: 100},
		{First: 1, Object: "segments/a", Size: 100},
		{First: 1, Object: "transit/1/a", Size: -1},
		{First: 1, Object: "transit/1/a", Size: 1 << 40},
		{First: 1, Object: "transit/1/a", Size: 100, SpanMs: 1 << 40},
	} {
		if err := newFixture(t, 1).receiver.Offer(&Offer{Stream: 1, Section: &s}); !errors.Is(err, ErrInvalidOffer) {
			t.Errorf("%+v: %v", s, err)
		}
	}
}

func TestSweepDeletesWhatTwoListingsContain(t *testing.T) {
	f := newFixture(t, 1)
	put := func(key string) {
		if err := f.store.Put(t.Context(), key, 1, strings.NewReader("x")); err != nil {
			t.Fatal(err)
		}
	}
	put("segments/kept")
	put("transit/1/old")
	listed := sweep(t.Context(), f.store, nil)
	put("transit/1/new")
	f.store.failDeletes = objectstore.ErrDenied
	listed = sweep(t.Context(), f.store, listed)
	if len(listed) != 2 {
		t.Errorf("after a failed deletion, it remembers %v", listed)
	}
	f.store.failDeletes = nil
	put("transit/1/newest")
	listed = sweep(t.Context(), f.store, listed)
	if f.objects() != 2 || len(listed) != 1 || !listed["transit/1/newest"] {
		t.Errorf("%d objects are left, and it remembers %v", f.objects(), listed)
	}
}
