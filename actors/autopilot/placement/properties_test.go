package placement

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

const seeds = 120

// troubledCluster has skewed loads, small disks, explicit assignments and nodes in all states.
func troubledCluster(r *rand.Rand) (c Cluster) {
	racks := []string{"-", "ab", "abc", "abcd"}[r.IntN(4)]
	var letters []byte
	for range 3 + r.IntN(7) {
		letters = append(letters, racks[r.IntN(len(racks))])
	}
	c.Nodes, c.LeaderRacks = rackNodes(string(letters)), map[string][]string{"2": {"a"}}
	for topic := range 1 + r.IntN(4) {
		factor, size, traffic := 1+r.IntN(3), int64(1)<<(20+r.IntN(12)), int64(1)<<(16+r.IntN(10))
		among := factor + r.IntN(len(c.Nodes)-factor+1)
		for i := range 1 + r.Int32N(20) {
			p := Placed{PartitionID: PartitionID{fmt.Sprint(topic), i}, Pinned: r.IntN(10) == 0, Measured: true,
				Bytes: r.Int64N(size), Traffic: r.Int64N(traffic)}
			for _, n := range r.Perm(among)[:factor] {
				p.Replicas = append(p.Replicas, int32(n+1))
			}
			p.Leader = p.Replicas[0]
			c.Partitions = append(c.Partitions, p)
		}
	}
	for i, used := range c.sums(bytesOf) {
		n, kind := &c.Nodes[i], r.IntN(50)
		n.State = map[int]State{0: Down, 1: Dead, 2: Dead}[kind]
		n.Maintenance = kind == 3
		n.Cordoned = kind == 4
		n.Removing = kind == 5 || kind == 6
		if kind > 40 {
			n.Disk = Disk{used + 2*gb, r.Int64N(2 * gb)}
		} else if kind > 36 {
			n.MaxReplicas = 1 + r.IntN(20)
		}
	}
	return c
}

// violation names a constraint that a plan breaks.
func violation(c Cluster, changes []Change) string {
	held, incoming := c.sums(replicasOf), make([]int64, len(c.Nodes))
	for _, x := range changes {
		p := c.Partitions[slices.IndexFunc(c.Partitions, func(p Placed) bool { return p.PartitionID == x.PartitionID })]
		forced := x.Kind == Heal || x.Kind == Drain
		switch {
		case x.Reason == "" || slices.Equal(x.From, x.To) || (x.Kind == Leader) != (len(x.Adding()) == 0):
			return fmt.Sprint(x.PartitionID, " has a useless or mislabelled change")
		case len(slices.Compact(slices.Sorted(slices.Values(x.To)))) != len(p.Replicas):
			return fmt.Sprint(x.PartitionID, " changes its replication factor")
		case !forced && !slices.ContainsFunc(x.From, func(id int32) bool { return c.Nodes[id-1].leaving() }) &&
			pairs(c.Nodes, x.To) > pairs(c.Nodes, x.From):
			return fmt.Sprint(x.PartitionID, " loses a rack")
		case p.Pinned && (!forced || slices.ContainsFunc(x.Removing(), func(id int32) bool { return !c.Nodes[id-1].leaving() })):
			return fmt.Sprint(x.PartitionID, " is pinned")
		}
		for _, id := range x.Adding() {
			n := c.Nodes[id-1]
			held[id-1]++
			incoming[id-1] += p.Bytes
			if n.State != Up || n.Cordoned || n.Removing || (n.MaxReplicas > 0 && held[id-1] > int64(n.MaxReplicas)) ||
				n.Disk.Free-incoming[id-1] < min(n.Disk.Total/100*10, 10*gb) {
				return fmt.Sprintf("%s goes to %+v", x.PartitionID, n)
			}
		}
	}
	return ""
}

// settle carries out the first changes of each plan, like the autopilot, until there is none.
func settle(t *testing.T, seed uint64, c *Cluster, atOnce int) (copies int) {
	t.Helper()
	moved := map[PartitionID]bool{}
	for range 20 + 10*len(c.Partitions)/atOnce {
		for i := range c.Partitions {
			c.Partitions[i].Resting = moved[c.Partitions[i].PartitionID]
		}
		changes := Plan(*c, balancing).Changes
		if len(changes) == 0 && len(moved) == 0 {
			return copies
		}
		if why := violation(*c, changes); why != "" {
			t.Fatalf("seed %d: %s", seed, why)
		}
		if len(changes) == 0 {
			clear(moved)
		}
		changes = changes[:min(atOnce, len(changes))]
		for _, x := range changes {
			moved[x.PartitionID] = true
		}
		copies += c.apply(changes)
	}
	t.Errorf("seed %d, %d at once: no end: %s", seed, atOnce, describe(Plan(*c, balancing)))
	return copies
}

func TestConstraintsAndConvergence(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(3 * seeds) {
		r := rand.New(rand.NewPCG(seed, 4))
		c := troubledCluster(r)
		mirror := Cluster{slices.Clone(c.Nodes), slices.Clone(c.Partitions), c.LeaderRacks}
		slices.Reverse(mirror.Nodes)
		slices.Reverse(mirror.Partitions)
		if !reflect.DeepEqual(Plan(c, balancing), Plan(mirror, balancing)) {
			t.Fatalf("seed %d: the plan depends on the order of the input", seed)
		}
		settle(t, seed, &c, []int{1, 5, 1000}[seed%3])
		blocked := Plan(c, balancing).Blocked
		for i, left := range c.sums(replicasOf) {
			if n := c.Nodes[i]; n.leaving() && left > 0 && !slices.ContainsFunc(blocked, func(b Blocked) bool { return b.Node == n.ID }) {
				t.Fatalf("seed %d: node %d keeps replicas without a reason", seed, n.ID)
			}
		}
	}
}

func within15Percent(sums []int64) bool {
	var total int64
	for _, s := range sums {
		total += s
	}
	mean := total / int64(len(sums))
	return slices.Max(sums) <= mean*115/100 && slices.Min(sums) >= mean*85/100
}

func TestBytesEndEvenAndNoiseCausesNoChurn(t *testing.T) {
	suite.Require(t, suite.Integration)
	total := 0
	for seed := range uint64(seeds / 2) {
		r := rand.New(rand.NewPCG(seed, 5))
		racks := []string{"abc", "---"}[seed%2]
		c := Cluster{Nodes: rackNodes(racks)}
		for topic := range 1 + r.IntN(3) {
			c.create(fmt.Sprint(topic), 18+r.IntN(12), 3, 20*mb<<r.IntN(6))
		}
		for i := range c.Partitions {
			p := &c.Partitions[i]
			p.Bytes = p.Bytes/2 + r.Int64N(p.Bytes)
		}
		c.Nodes = rackNodes(strings.Repeat(racks, 3))
		if copies := settle(t, seed, &c, 8); !within15Percent(c.sums(bytesOf)) || copies > 3*len(c.Partitions) {
			t.Errorf("seed %d: bytes %v after %d copies of %d partitions", seed, c.sums(bytesOf), copies, len(c.Partitions))
		}
		base, late := slices.Clone(c.Partitions), 0
		for round := range int64(60) { // all grow, and each report is off by up to 3 %
			for i := range c.Partitions {
				c.Partitions[i].Bytes = base[i].Bytes * (100 + round) / 100 * (97 + r.Int64N(7)) / 100
				c.Partitions[i].Traffic = r.Int64N(50_000)
			}
			late += settle(t, seed, &c, 8) * int(one(round >= 30))
		}
		total += late
	}
	if total > seeds/4 {
		t.Errorf("%d copies in %d settled clusters", total, seeds/2)
	}
}

func TestTinySizesMoveNothing(t *testing.T) {
	c := Cluster{Nodes: rackNodes("------")}
	c.create("t", 24, 3, 0)
	for i := range c.Partitions {
		c.Partitions[i].Bytes = 200_000 * one(slices.Contains(c.Partitions[i].Replicas, 1))
	}
	if got := describe(Plan(c, balancing)); got != "" {
		t.Error(got)
	}
}

// largeCluster has 100 nodes in three racks, of which the first hold all replicas.
func largeCluster(partitions, perTopic, used int) Cluster {
	c := Cluster{Nodes: rackNodes(strings.Repeat("abc", 34)[:100])}
	r, placer := rand.New(rand.NewPCG(1, 6)), NewPlacer(c.Nodes[:used])
	for topic := range partitions / perTopic {
		replicas := placer.Place(Request{Count: perTopic, Factor: 3, Turn: topic * perTopic})
		for _, ids := range replicas {
			placer.Count(ids)
		}
		c.put(fmt.Sprint("topic-", topic), mb<<r.IntN(9), replicas...)
	}
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Bytes, p.Traffic = r.Int64N(p.Bytes)*int64(1+p.Leader%4), r.Int64N(1<<r.IntN(20))
	}
	return c
}

func TestPlanAtScale(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	for _, perTopic := range []int{1, 10, 100, 10_000} {
		for _, x := range []struct{ used, dead int }{{100, 0}, {100, 10}, {50, 0}} {
			c := largeCluster(100_000, perTopic, x.used)
			for i := range x.dead {
				c.Nodes[i].State = Dead
			}
			began := time.Now()
			changes := Plan(c, balancing).Changes
			took := time.Since(began)
			t.Logf("%d partitions per topic, %d new and %d dead nodes: %d copies planned in %v", perTopic, 100-x.used, x.dead,
				c.apply(changes), took.Round(time.Millisecond))
			if took > 5*time.Second {
				t.Error("the limit is 5 s")
			}
			if !within15Percent(c.sums(bytesOf)[x.dead:]) || !within15Percent(c.sums(leadersOf)[x.dead:]) {
				t.Error("bytes or leaders are uneven")
			}
		}
	}
}
