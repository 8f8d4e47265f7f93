package placement

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// part is a partition of topic t in a table.
func part(index int32, leader int32, replicas ...int32) Placed {
	return Placed{PartitionID: PartitionID{"t", index}, Leader: leader, Replicas: replicas}
}

func rebalance(nodes []Node, parts []Placed) []Change {
	return Plan(Cluster{Nodes: nodes, Partitions: parts}, Options{Balance: true, Manual: true}).Changes
}

func drain(nodes []Node, parts []Placed, gone int32, shrink bool) Result {
	nodes = append(slices.Clone(nodes), Node{ID: gone, Removing: true})
	return Plan(Cluster{Nodes: nodes, Partitions: parts}, Options{Shrink: shrink, Manual: true})
}

func setFactor(nodes []Node, parts []Placed, match func(PartitionID) bool, n int) []Change {
	factor := func(id PartitionID) int { return n * int(one(match(id))) }
	return SetFactor(Cluster{Nodes: nodes, Partitions: parts}, factor, false).Changes
}

func plainNodes(ids ...int32) (out []Node) {
	for _, id := range ids {
		out = append(out, Node{ID: id})
	}
	return out
}

func TestPlanTable(t *testing.T) {
	skewed := []Placed{part(0, 1, 1), part(1, 1, 1), part(2, 1, 1)}
	even := []Placed{part(0, 1, 1, 2, 3), part(1, 2, 2, 3, 1), part(2, 3, 3, 1, 2)}
	racks := rackNodes("aab")
	all := func(PartitionID) bool { return true }
	for name, x := range map[string]struct {
		got  []Change
		want string
	}{
		"all on one node":               {rebalance(plainNodes(1, 2, 3), skewed), "t-0 [1] [2]; t-1 [1] [3]; "},
		"even stays":                    {rebalance(plainNodes(1, 2, 3), even), ""},
		"only the order":                {rebalance(plainNodes(1, 2), []Placed{part(0, 1, 1, 2), part(1, 1, 1, 2)}), "t-0 [1 2] [2 1]; "},
		"an empty node":                 {rebalance(plainNodes(1, 2), []Placed{part(0, 1, 1)}), ""},
		"no partitions":                 {rebalance(plainNodes(1), nil), ""},
		"a leader needs a swap":         {rebalance(plainNodes(1, 2, 3), []Placed{part(0, 1, 1), part(1, 1, 1), part(2, 2, 2, 3)}), "t-0 [1] [3]; "},
		"two in one rack":               {rebalance(racks, []Placed{part(0, 1, 1, 2)}), "t-0 [1 2] [1 3]; "},
		"drained":                       {drain(plainNodes(1, 2), []Placed{part(0, 3, 3), part(1, 3, 3), part(2, 1, 1)}, 3, false).Changes, "t-0 [3] [2]; t-1 [3] [1]; "},
		"drained, other leaders":        {drain(plainNodes(1, 2, 3), []Placed{part(0, 4, 4, 1), part(1, 1, 1, 2)}, 4, false).Changes, "t-0 [4 1] [3 1]; "},
		"nowhere to go":                 {drain(plainNodes(1, 2), even, 3, false).Changes, ""},
		"lowered":                       {drain(plainNodes(1, 2), even, 3, true).Changes, "t-0 [1 2 3] [1 2]; t-1 [2 3 1] [2 1]; t-2 [3 1 2] [1 2]; "},
		"raised":                        {setFactor(plainNodes(1, 2, 3), skewed[:1], all, 3), "t-0 [1] [1 2 3]; "},
		"raised to another rack":        {setFactor(racks, skewed[:1], all, 2), "t-0 [1] [1 3]; "},
		"lowered to the leader":         {setFactor(plainNodes(1, 2, 3), []Placed{part(0, 3, 1, 2, 3)}, all, 1), "t-0 [1 2 3] [3]; "},
		"lowered, dead ones go":         {setFactor(plainNodes(1, 3), []Placed{part(0, 3, 1, 2, 3)}, all, 2), "t-0 [1 2 3] [1 3]; "},
		"lowered, also a preferred one": {setFactor(plainNodes(1, 2), []Placed{part(0, 1, 3, 1, 2)}, all, 2), "t-0 [3 1 2] [1 2]; "},
		"lowered, racks are kept":       {setFactor(racks, []Placed{part(0, 1, 1, 2, 3)}, all, 2), "t-0 [1 2 3] [1 3]; "},
		"it has them already":           {setFactor(plainNodes(1, 2, 3), even, all, 3), ""},
	} {
		s := ""
		for _, c := range x.got {
			s += fmt.Sprintf("%s %v %v; ", c.PartitionID, c.From, c.To)
		}
		if s != x.want {
			t.Errorf("%s: %q, wanted %q", name, s, x.want)
		}
	}
}

// randomCluster has nodes with gaps between their ids, some in racks, and topics with all kinds of factors and skews.
func randomCluster(r *rand.Rand) (nodes []Node, parts []Placed) {
	racks := r.IntN(4)
	for i := range 1 + r.IntN(8) {
		n := Node{ID: int32(1 + 3*i)}
		if racks > 0 {
			n.Rack = fmt.Sprint(r.IntN(racks))
		}
		nodes = append(nodes, n)
	}
	for topic := range r.IntN(6) {
		rf := 1 + r.IntN(min(len(nodes), 5))
		among := rf + r.IntN(len(nodes)-rf+1) // few: skewed
		for p := range 1 + r.IntN(30) {
			x := Placed{PartitionID: PartitionID{fmt.Sprint("topic-", topic), int32(p)}}
			for _, i := range r.Perm(among)[:rf] {
				x.Replicas = append(x.Replicas, nodes[i].ID)
			}
			x.Leader = x.Replicas[r.IntN(rf)]
			parts = append(parts, x)
		}
	}
	return nodes, parts
}

// outcome applies a plan and checks what holds for every plan; it counts replicas, preferred leaders, and copies.
func outcome(t *testing.T, parts []Placed, plan []Change) (after []Placed, replicas, leads map[int32]int, copies int) {
	t.Helper()
	replicas, leads = map[int32]int{}, map[int32]int{}
	to := map[PartitionID]*Change{}
	for i := range plan {
		c := &plan[i]
		if to[c.PartitionID] != nil || slices.Equal(c.From, c.To) || len(c.To) == 0 {
			t.Fatalf("a useless change: %+v", c)
		}
		to[c.PartitionID] = c
		copies += len(c.Adding())
	}
	for _, p := range parts {
		if c := to[p.PartitionID]; c != nil {
			if !slices.Equal(c.From, p.Replicas) {
				t.Fatalf("%+v does not begin at %v", c, p.Replicas)
			}
			p.Replicas = c.To
			delete(to, p.PartitionID)
		}
		for i, n := range p.Replicas {
			replicas[n]++
			if slices.Contains(p.Replicas[:i], n) {
				t.Fatalf("%s has two replicas on node %d: %v", p.PartitionID, n, p.Replicas)
			}
		}
		leads[p.Replicas[0]]++
		after = append(after, p)
	}
	if len(to) > 0 {
		t.Fatalf("changes of partitions that there are not: %v", to)
	}
	return after, replicas, leads, copies
}

// spread is the difference between the fullest and the emptiest node.
func spread(nodes []Node, count map[int32]int) int {
	low, high := 1<<30, 0
	for _, n := range nodes {
		low, high = min(low, count[n.ID]), max(high, count[n.ID])
	}
	return high - low
}

// fewest is how many replicas must be copied at least to make the counts even.
func fewest(nodes []Node, count map[int32]int) int {
	total, over, under := 0, 0, 0
	for _, n := range nodes {
		total += count[n.ID]
	}
	floor := total / len(nodes)
	ceil := (total + len(nodes) - 1) / len(nodes)
	for _, n := range nodes {
		over += max(0, count[n.ID]-ceil)
		under += max(0, floor-count[n.ID])
	}
	return max(over, under)
}

// pairs counts the replicas of a partition that share a rack, two by two.
func pairs(nodes []Node, replicas []int32) (n int) {
	racks := map[string]int{}
	for _, x := range nodes {
		if x.Rack != "" && slices.Contains(replicas, x.ID) {
			n += racks[x.Rack]
			racks[x.Rack]++
		}
	}
	return n
}

// instead is a list of replicas with v in the place of u.
func instead(replicas []int32, u, v int32) []int32 {
	out := slices.Clone(replicas)
	out[slices.Index(out, u)] = v
	return out
}

// crowded names a replica that was not there before, in a rack where the partition has others, though another rack had room.
func crowded(nodes []Node, before, after []Placed) string {
	for i := range after {
		for _, u := range Missing(after[i].Replicas, before[i].Replicas) {
			for _, v := range nodes {
				if !slices.Contains(after[i].Replicas, v.ID) && pairs(nodes, instead(after[i].Replicas, u, v.ID)) < pairs(nodes, after[i].Replicas) {
					return fmt.Sprintf("%v shares a rack, and node %d would not: %v", after[i], v.ID, nodes)
				}
			}
		}
	}
	return ""
}

// nearer names a new replica that would be better on a node with fewer replicas, also of its topic, and as good a rack.
func nearer(nodes []Node, before, after []Placed, replicas map[int32]int) string {
	ofTopic, _ := countByTopic(after)
	for i, p := range after {
		for _, u := range Missing(p.Replicas, before[i].Replicas) {
			for _, v := range nodes {
				if !slices.Contains(p.Replicas, v.ID) && replicas[u]-replicas[v.ID] > 1 && ofTopic[p.Topic][u] > ofTopic[p.Topic][v.ID] &&
					pairs(nodes, instead(p.Replicas, u, v.ID)) <= pairs(nodes, p.Replicas) {
					return fmt.Sprintf("%v was put on node %d though node %d has fewer: %v", p, u, v.ID, replicas)
				}
			}
		}
	}
	return ""
}

func countByTopic(parts []Placed) (replicas, leads map[string]map[int32]int) {
	replicas, leads = map[string]map[int32]int{}, map[string]map[int32]int{}
	for _, p := range parts {
		if replicas[p.Topic] == nil {
			replicas[p.Topic], leads[p.Topic] = map[int32]int{}, map[int32]int{}
		}
		leads[p.Topic][p.Replicas[0]]++
		for _, n := range p.Replicas {
			replicas[p.Topic][n]++
		}
	}
	return replicas, leads
}

func TestPlanRebalanceProperties(t *testing.T) {
	extra, most := 0, 0
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 1))
		nodes, parts := randomCluster(r)
		plan := rebalance(nodes, parts)
		_, before, _, _ := outcome(t, parts, nil)
		after, replicas, leads, copies := outcome(t, parts, plan)
		racks := nodes[0].Rack != "" // they may keep it from being even
		if a, b := spread(nodes, replicas), spread(nodes, leads); !racks && (a > 1 || b > 1) {
			t.Fatalf("seed %d: replicas differ by %d, leaders by %d: %v, %v", seed, a, b, replicas, leads)
		}
		for i := range after {
			if len(after[i].Replicas) != len(parts[i].Replicas) {
				t.Fatalf("seed %d: %v became %v", seed, parts[i], after[i])
			}
			if a, b := pairs(nodes, parts[i].Replicas), pairs(nodes, after[i].Replicas); b > a {
				t.Fatalf("seed %d: %v became %v, which share racks more: %v", seed, parts[i], after[i], nodes)
			}
		}
		if better := nearer(nodes, parts, after, replicas); better != "" {
			t.Fatalf("seed %d: %s", seed, better)
		}
		if worse := crowded(nodes, make([]Placed, len(after)), after); worse != "" { // also of those that were where they are
			t.Fatalf("seed %d: %s", seed, worse)
		}
		if !racks {
			least := 0
			had, _ := countByTopic(parts)
			has, leaders := countByTopic(after)
			for topic := range had {
				least += fewest(nodes, had[topic])
				if spread(nodes, has[topic]) > 1 || spread(nodes, leaders[topic]) > 1 {
					t.Fatalf("seed %d: %s has replicas %v, leaders %v", seed, topic, has[topic], leaders[topic])
				}
			}
			least = max(least, fewest(nodes, before))
			extra += copies - least
			most += least
		}
		if again := rebalance(nodes, after); len(again) != 0 {
			t.Fatalf("seed %d: a second plan moves again: %v", seed, again)
		}
		r.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
		r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		if again := rebalance(nodes, parts); !reflect.DeepEqual(plan, again) {
			t.Fatalf("seed %d: another plan for the same cluster", seed)
		}
	}
	t.Logf("%d copies are needed at least, and %d more were made", most, extra)
	if extra*10 > most {
		t.Errorf("%d copies more than the %d that are needed", extra, most)
	}
}

func TestPlanDrainProperties(t *testing.T) {
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 2))
		nodes, parts := randomCluster(r)
		for i := range parts { // from an even cluster evenness can be asked for
			parts[i].Leader = parts[i].Replicas[0]
		}
		parts, _, _, _ = outcome(t, parts, rebalance(nodes, parts))
		at := r.IntN(len(nodes))
		gone := nodes[at].ID
		left := slices.Delete(slices.Clone(nodes), at, at+1)
		lower := r.IntN(2) == 0
		result := drain(left, parts, gone, lower)
		plan := result.Changes
		after, replicas, _, copies := outcome(t, parts, plan)
		_, before, _, _ := outcome(t, parts, nil)
		for i := range after {
			had, has := parts[i].Replicas, after[i].Replicas
			fits := len(had) <= len(left)
			switch {
			case !slices.Contains(had, gone) && !slices.Equal(had, has):
				t.Fatalf("seed %d: %v was touched", seed, parts[i])
			case slices.Contains(has, gone) && (fits || lower && len(had) > 1):
				t.Fatalf("seed %d: %v is still on node %d", seed, after[i], gone)
			case fits && len(had) != len(has), !fits && lower && len(had) > 1 && len(has) != len(left):
				t.Fatalf("seed %d: %v became %v", seed, had, has)
			case len(Missing(has, had)) > 1:
				t.Fatalf("seed %d: more than one copy: %v became %v", seed, had, has)
			case !fits && !lower && slices.Contains(had, gone) && len(result.Blocked) == 0:
				t.Fatalf("seed %d: nobody says that %v does not fit", seed, had)
			}
		}
		if copies > before[gone] {
			t.Fatalf("seed %d: %d copies for %d replicas", seed, copies, before[gone])
		}
		if worse := crowded(left, parts, after); worse != "" {
			t.Fatalf("seed %d: %s", seed, worse)
		}
		if better := nearer(left, parts, after, replicas); better != "" && !lower {
			t.Fatalf("seed %d: %s", seed, better)
		}
	}
}

func TestPlanFactorProperties(t *testing.T) {
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 3))
		nodes, parts := randomCluster(r)
		n := 1 + r.IntN(len(nodes))
		match := func(p PartitionID) bool { return p.Topic != "topic-1" }
		plan := setFactor(nodes, parts, match, n)
		after, replicas, _, _ := outcome(t, parts, plan)
		for i := range after {
			had, has := parts[i].Replicas, after[i].Replicas
			switch {
			case !match(parts[i].PartitionID):
				if !slices.Equal(had, has) {
					t.Fatalf("seed %d: %v was touched", seed, parts[i])
				}
			case len(has) != n:
				t.Fatalf("seed %d: %v became %v, wanted %d", seed, had, has, n)
			case !slices.Contains(has, parts[i].Leader):
				t.Fatalf("seed %d: leader %d of %v is not in %v", seed, parts[i].Leader, had, has)
			case len(Missing(has, had)) > 0 && len(Missing(had, has)) > 0:
				t.Fatalf("seed %d: %v became %v: both added and removed", seed, had, has)
			case n > 1 && has[0] != had[0]:
				t.Fatalf("seed %d: the preferred leader of %v changed: %v", seed, had, has)
			}
		}
		if worse := crowded(nodes, parts, after); worse != "" {
			t.Fatalf("seed %d: %s", seed, worse)
		}
		if better := nearer(nodes, parts, after, replicas); better != "" {
			t.Fatalf("seed %d: %s", seed, better)
		}
	}
}
