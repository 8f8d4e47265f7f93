package metadata

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// partitions returns the partitions of all topics, by group.
func (l *leader) partitions() (ps []*cluster.Partition) {
	for g := range l.image.NextGroup {
		if ref, ok := l.image.ByGroup[g]; ok {
			ps = append(ps, ref.Partition)
		}
	}
	return ps
}

// counted returns how many partitions each node is the preferred leader of, and how many replicas it has.
func counted(ps []*cluster.Partition) (leads, holds map[kafka.NodeID]int) {
	leads, holds = map[kafka.NodeID]int{}, map[kafka.NodeID]int{}
	for _, p := range ps {
		leads[p.Replicas[0]]++
		for _, n := range p.Replicas {
			holds[n]++
		}
	}
	return leads, holds
}

// TestRacks: with as many racks as replicas, each replica is in another rack.
func TestRacks(t *testing.T) {
	l := newLeader(t, 6, "a", "a", "b", "b", "c", "c")
	l.create(message.CreateTopic{Name: "t", Partitions: 12, ReplicationFactor: 3})
	for _, p := range l.image.Topics["t"].Partitions {
		racks := map[string]bool{}
		for _, r := range p.Replicas {
			racks[l.image.Nodes[r].Rack] = true
		}
		if len(racks) != 3 {
			t.Errorf("partition %d: %v", p.Index, p.Replicas)
		}
	}
}

// TestPlaceTwoRacks: with two nodes in one rack and one in another, two replicas are spread as evenly as the
// racks allow, over one topic and over many.
func TestPlaceTwoRacks(t *testing.T) {
	for name, topics := range map[string][]int32{"one topic": {30}, "thirty topics": slices30(1), "mixed": {7, 1, 1, 11, 10}} {
		l := newLeader(t, 3, "a", "a", "b")
		l.online = true
		for i, n := range topics {
			l.create(message.CreateTopic{Name: fmt.Sprint("t", i), Partitions: n, ReplicationFactor: 2})
		}
		leads, holds := counted(l.partitions())
		for n := kafka.NodeID(1); n <= 3; n++ {
			if leads[n] < 8 || leads[n] > 12 {
				t.Errorf("%s: node %d leads %d", name, n, leads[n])
			}
		}
		if holds[3] != 30 || holds[1] < 13 || holds[1] > 17 {
			t.Errorf("%s: %v", name, holds)
		}
	}
}

// TestPlaceProperties: whatever the racks, none gets a second replica of a partition while another one has a
// node without any. Leaders are spread evenly, and so are the replicas within a rack.
func TestPlaceProperties(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		racks := make([]string, 1+r.IntN(9))
		size := map[string]int{}
		for i, n := 0, 1+r.IntN(4); i < len(racks); i++ {
			racks[i] = string(rune('a' + r.IntN(n)))
			size[racks[i]]++
		}
		l := newLeader(t, len(racks), racks...)
		l.online = true
		rf := 1 + r.IntN(len(racks))
		for i := range 1 + r.IntN(5) {
			l.create(message.CreateTopic{Name: fmt.Sprint("t", i), Partitions: int32(1 + r.IntN(60)), ReplicationFactor: int16(rf)})
		}
		ps := l.partitions()
		for _, p := range ps {
			in := map[string]int{}
			for _, n := range p.Replicas {
				in[racks[n-1]]++
			}
			for a := range size {
				for b := range size {
					if in[a] > in[b]+1 && in[b] < size[b] {
						t.Fatalf("seed %d, racks %v: %v has %d replicas in %s and %d in %s", seed, racks, p.Replicas, in[a], a, in[b], b)
					}
				}
			}
		}
		leads, holds := counted(ps)
		for a := range racks {
			for b := range a {
				x, y := kafka.NodeID(a+1), kafka.NodeID(b+1)
				if d := leads[x] - leads[y]; d < -1 || d > 1 {
					t.Fatalf("seed %d, racks %v, %d replicas: leaders %v", seed, racks, rf, leads)
				}
				if d := holds[x] - holds[y]; racks[a] == racks[b] && (d < -2*rf || d > 2*rf) {
					t.Fatalf("seed %d, racks %v, %d replicas: replicas %v", seed, racks, rf, holds)
				}
			}
		}
	}
}

// TestPlaceAway: an offline node is never the preferred leader, and a majority of the replicas is
// online if there are enough nodes. Beyond that, racks matter more. The online nodes share evenly what
// the others do not get.
func TestPlaceAway(t *testing.T) {
	for name, c := range map[string]struct {
		racks []string
		away  []kafka.NodeID
		rf    int16
		has   []kafka.NodeID // every partition
		hasNo []kafka.NodeID // no partition
	}{
		"one of three, one replica":       {racks: []string{"", "", ""}, away: []kafka.NodeID{2}, rf: 1, hasNo: []kafka.NodeID{2}},
		"one of three, two replicas":      {racks: []string{"", "", ""}, away: []kafka.NodeID{2}, rf: 2, has: []kafka.NodeID{1, 3}},
		"one of three, needed":            {racks: []string{"", "", ""}, away: []kafka.NodeID{2}, rf: 3, has: []kafka.NodeID{1, 2, 3}},
		"one of four":                     {racks: []string{"", "", "", ""}, away: []kafka.NodeID{1}, rf: 3, has: []kafka.NodeID{2, 3, 4}},
		"a rack is away":                  {racks: []string{"a", "a", "b", "c"}, away: []kafka.NodeID{4}, rf: 3, has: []kafka.NodeID{3, 4}},
		"two racks are":                   {racks: []string{"a", "a", "a", "b", "c"}, away: []kafka.NodeID{4, 5}, rf: 3, hasNo: nil},
		"the other rack, two replicas":    {racks: []string{"a", "a", "b"}, away: []kafka.NodeID{3}, rf: 2, has: []kafka.NodeID{1, 2}},
		"all but one, and all are needed": {racks: []string{"", "", ""}, away: []kafka.NodeID{1, 3}, rf: 3, has: []kafka.NodeID{1, 2, 3}},
	} {
		l := newLeader(t, len(c.racks), c.racks...)
		l.online, l.away = true, c.away
		l.create(message.CreateTopic{Name: "t", Partitions: 20, ReplicationFactor: c.rf})
		l.grow(message.GrowTopic{Name: "t", Count: 30})
		ps := l.partitions()
		there := len(c.racks) - len(c.away)
		for _, p := range ps {
			online := 0
			for _, n := range p.Replicas {
				if !slices.Contains(c.away, n) {
					online++
				}
			}
			if slices.Contains(c.away, p.Replicas[0]) || online < min(there, int(c.rf)/2+1) {
				t.Errorf("%s: %v", name, p.Replicas)
			}
			for _, n := range c.has {
				if !slices.Contains(p.Replicas, n) {
					t.Errorf("%s: %v without node %d", name, p.Replicas, n)
				}
			}
			for _, n := range c.hasNo {
				if slices.Contains(p.Replicas, n) {
					t.Errorf("%s: %v with node %d", name, p.Replicas, n)
				}
			}
		}
		leads, _ := counted(ps)
		for n, k := range leads {
			if k < 30/there-1 || k > 30/there+2 {
				t.Errorf("%s: node %d leads %d of 30", name, n, k)
			}
		}
	}
}
