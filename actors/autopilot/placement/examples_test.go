package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const mb, gb = 1 << 20, 1 << 30

var balancing = Options{Balance: true}

// rackNodes returns nodes with empty disks, numbered from 1: one for each letter, which is its rack; - is none.
func rackNodes(racks string) (nodes []Node) {
	for i, r := range racks {
		nodes = append(nodes, Node{ID: int32(i + 1), Rack: strings.Trim(string(r), "-"), Disk: Disk{1000 * gb, 1000 * gb}})
	}
	return nodes
}

// put adds partitions of a topic.
func (c *Cluster) put(topic string, bytes int64, replicas ...[]int32) {
	for i, ids := range replicas {
		c.Partitions = append(c.Partitions, Placed{PartitionID: PartitionID{topic, int32(i)}, Leader: ids[0],
			Replicas: ids, Measured: true, Bytes: bytes})
	}
}

func (c *Cluster) create(topic string, count, factor int, bytes int64) {
	placer := NewPlacer(c.Nodes)
	for _, p := range c.Partitions {
		placer.Count(p.Replicas)
	}
	c.put(topic, bytes, placer.Place(Request{Count: count, Factor: factor, Turn: len(c.Partitions),
		LeaderRacks: c.LeaderRacks[topic]})...)
}

// apply completes changes, and returns the number of copies.
func (c *Cluster) apply(changes []Change) (copies int) {
	byID := map[PartitionID]*Placed{}
	for i := range c.Partitions {
		byID[c.Partitions[i].PartitionID] = &c.Partitions[i]
	}
	for _, x := range changes {
		p := byID[x.PartitionID]
		p.Replicas = x.To
		p.Leader = x.To[0]
		p.Target = nil
		for _, id := range x.Adding() {
			c.Nodes[id-1].Disk.Free -= p.Bytes
			copies++
		}
		for _, id := range x.Removing() {
			c.Nodes[id-1].Disk.Free += p.Bytes
		}
	}
	return copies
}

// sums adds up a value of each replica by node.
func (c *Cluster) sums(value func(p *Placed, leads bool) int64) []int64 {
	out := make([]int64, len(c.Nodes))
	for i := range c.Partitions {
		for k, id := range c.Partitions[i].Replicas {
			out[id-1] += value(&c.Partitions[i], k == 0)
		}
	}
	return out
}

func bytesOf(p *Placed, _ bool) int64       { return p.Bytes }
func replicasOf(*Placed, bool) int64        { return 1 }
func leadersOf(_ *Placed, leads bool) int64 { return one(leads) }

func gapOf(sums []int64) int64 { return slices.Max(sums) - slices.Min(sums) }

// describe prints a plan, with the first words of each obstacle.
func describe(r Result) string {
	var lines []string
	for _, c := range r.Changes {
		lines = append(lines, fmt.Sprint(c.Kind, " ", c.PartitionID, " ", c.To))
	}
	for _, b := range r.Blocked {
		lines = append(lines, fmt.Sprintf("no %s: %s", b.Kind, strings.Split(b.Reason, ";")[0]))
	}
	return strings.Join(lines, "; ")
}

func TestNewPartitionsAvoidUnsuitableNodes(t *testing.T) {
	for name, n := range map[string]Node{
		"0 B free": {Disk: Disk{gb, 0}}, "filling": {Disk: Disk{100 * gb, 12 * gb}}, "no memory": {MaxReplicas: 1},
		"cordoned": {Cordoned: true}, "removing": {Removing: true}, "maintenance": {Maintenance: true}, "down": {State: Down},
	} {
		n.ID = 4
		c := Cluster{Nodes: append(rackNodes("---"), n)}
		c.put("old", 0, []int32{4})
		c.create("t", 8, 3, 0)
		if got := c.sums(replicasOf); got[3] != 1 {
			t.Errorf("%s: replicas %v", name, got)
		}
	}
}

func TestEqualCountsWithUnevenLoad(t *testing.T) {
	for _, traffic := range []bool{false, true} {
		c := Cluster{Nodes: rackNodes("------")}
		c.put("t", 0, slices.Repeat([][]int32{{1, 2, 3}, {4, 5, 6}, {2, 3, 1}, {5, 6, 4}, {3, 1, 2}, {6, 4, 5}}, 2)...)
		for i := 0; i < 12; i += 2 { // 60/60/60/0/0/0 MB
			c.Partitions[i].Bytes, c.Partitions[i].Traffic = 10*mb*one(!traffic), 10*mb*one(traffic)
		}
		copies := c.apply(Plan(c, balancing).Changes)
		loads := c.sums(func(p *Placed, _ bool) int64 { return p.Bytes + p.Traffic })
		led := c.sums(func(p *Placed, leads bool) int64 { return p.Traffic * one(leads) })
		if gapOf(loads) > 0 || slices.Max(led) > 20*mb || gapOf(c.sums(replicasOf)) > 0 || copies != 18 {
			t.Errorf("loads %v, of leaders %v, replicas %v, %d copies", loads, led, c.sums(replicasOf), copies)
		}
	}
}

func TestGrowFromThreeToNine(t *testing.T) {
	c := Cluster{Nodes: rackNodes("abc")}
	c.create("__consumer_offsets", 54, 3, 100)
	c.create("t", 36, 3, 50*mb)
	c.Nodes = rackNodes("abcabcabc")
	copies := c.apply(Plan(c, balancing).Changes)
	replicas, leads := countByTopic(c.Partitions)
	if spread(c.Nodes, replicas["t"]) > 0 || spread(c.Nodes, leads["t"]) > 0 || copies != 180 {
		t.Errorf("replicas %v, leaders %v, %d copies", replicas, leads, copies)
	}
}

func TestFollowersOfALeaderAreScattered(t *testing.T) {
	for racks, others := range map[string]int{"---------": 8, "abcabcabc": 6} {
		for _, topics := range []int{1, 20, 180} {
			c := Cluster{Nodes: rackNodes(racks)}
			for i := range topics {
				c.create(fmt.Sprint(i), 180/topics, 3, 0)
			}
			for _, n := range c.Nodes {
				heirs := c.sums(func(p *Placed, leads bool) int64 { return one(!leads && p.Leader == n.ID) })
				heirs = slices.DeleteFunc(heirs, func(n int64) bool { return n == 0 })
				if len(heirs) != others || slices.Max(heirs) > int64(2*40/others) {
					t.Errorf("%s, %d topics: followers of node %d: %v", racks, topics, n.ID, heirs)
				}
			}
			if r := Plan(c, balancing); len(r.Changes) > 0 {
				t.Errorf("%s, %d topics: new topics are moved: %s", racks, topics, describe(r))
			}
		}
	}
}

func TestFillingDiskIsRelieved(t *testing.T) {
	c := Cluster{Nodes: rackNodes("abcabc")}
	c.create("t", 60, 3, gb)
	c.Nodes[0].Disk = Disk{100 * gb, 14 * gb}
	if copies := c.apply(Plan(c, Options{}).Changes); copies != 6 || c.sums(replicasOf)[3] != 36 {
		t.Errorf("%d copies, replicas %v", copies, c.sums(replicasOf))
	}
	if copies := c.apply(Plan(c, balancing).Changes); copies > 0 {
		t.Errorf("balancing makes %d more copies", copies)
	}
}

func TestOnlyAFullDiskIsRelievedOntoTightOnes(t *testing.T) {
	for free, want := range map[int64]int{12 * gb: 0, 0: 4} {
		c := Cluster{Nodes: []Node{{ID: 1, Disk: Disk{100 * gb, free}}, {ID: 2, Disk: Disk{100 * gb, 19 * gb}}}}
		c.put("t", gb, slices.Repeat([][]int32{{1}}, 30)...)
		if r := Plan(c, Options{}); len(r.Changes) != want || len(r.Blocked) != 1 {
			t.Errorf("%d bytes free: %s", free, describe(r))
		}
	}
}

func TestPreferredLeaderRacks(t *testing.T) {
	c := Cluster{Nodes: rackNodes("abcdabcd")}
	c.create("old", 16, 3, mb)
	c.LeaderRacks = map[string][]string{"old": {"b"}, "new": {"a", "c"}}
	c.create("new", 16, 3, mb)
	if _, leads := countByTopic(c.Partitions); fmt.Sprint(leads["new"]) != "map[1:4 3:4 5:4 7:4]" {
		t.Errorf("leaders of a new topic: %v", leads["new"])
	}
	c.apply(Plan(c, balancing).Changes)
	if _, leads := countByTopic(c.Partitions); fmt.Sprint(leads) != "map[new:map[1:4 3:4 5:4 7:4] old:map[2:8 6:8]]" {
		t.Errorf("leaders: %v", leads)
	}
}

func TestRepairsAndObstacles(t *testing.T) {
	const noRoom = "no heal: no other node has enough free disk space and memory"
	for name, x := range map[string]struct {
		change func(n []Node, p []Placed)
		want   string
	}{
		"dead":                  {func([]Node, []Placed) {}, "heal t-0 [1 2 4]; heal t-1 [2 1 4]"},
		"pinned":                {func(_ []Node, p []Placed) { p[0].Pinned = true }, "heal t-0 [1 2 4]; heal t-1 [2 1 4]"},
		"least redundant first": {func(_ []Node, p []Placed) { p[1].InSync = []int32{2} }, "heal t-1 [2 1 4]; heal t-0 [1 2 4]"},
		"only down":             {func(n []Node, _ []Placed) { n[2].State = Down }, "no balance: balancing waits because node 3 is down"},
		"no leader":             {func(_ []Node, p []Placed) { p[0].Leader = -1 }, "heal t-1 [2 1 4]; no heal: no leader to copy from"},
		"cordoned":              {func(n []Node, _ []Placed) { n[3].Cordoned = true }, "no heal: the other nodes are down or cordoned"},
		"too few":               {func(n []Node, _ []Placed) { n[3].State = Dead }, "no heal: too few nodes for the replication factor"},
		"memory for one":        {func(n []Node, _ []Placed) { n[3].MaxReplicas = 1 }, "heal t-0 [1 2 4]; " + noRoom},
		"a copy in flight takes the room": {func(n []Node, p []Placed) {
			n[3].Disk, p[1].Target = Disk{2 * gb, 2 * gb}, []int32{2, 1, 4}
		}, noRoom},
		"an unknown size is not zero": {func(n []Node, p []Placed) {
			n[3].Disk = Disk{2 * gb, 2 * gb}
			p[1].Measured = false
			p[1].Bytes = 0
		}, "heal t-0 [1 2 4]; " + noRoom + "; no balance: balancing waits for partition sizes to be reported"},
	} {
		c := Cluster{Nodes: rackNodes("----")}
		c.put("t", gb, []int32{1, 2, 3}, []int32{2, 1, 3})
		c.Nodes[2].State = Dead
		x.change(c.Nodes, c.Partitions)
		if got := describe(Plan(c, balancing)); got != x.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, x.want)
		}
	}
}

func TestShrinkIsTheLastResort(t *testing.T) {
	for want, change := range map[string]func(n []Node){
		"drain t-0 [1 2]": func([]Node) {},
		"no drain: the other nodes are down or cordoned":                      func(n []Node) { n[3].State = Down },
		"drain t-0 [1 2]; no drain: too few nodes for the replication factor": func(n []Node) { n[1].Removing = true },
	} {
		c := Cluster{Nodes: rackNodes("----")}
		c.put("t", gb, []int32{1, 2, 3})
		c.Nodes[2].State, c.Nodes[2].Removing, c.Nodes[3].State = Down, true, Dead
		change(c.Nodes)
		if got := describe(Plan(c, Options{Shrink: true})); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDrainSeveralNodes(t *testing.T) {
	c := Cluster{Nodes: rackNodes("abcabcabc")}
	c.create("t", 36, 3, gb)
	for i := range 3 {
		c.Nodes[i].Removing = true
	}
	copies := c.apply(Plan(c, Options{}).Changes)
	if got := fmt.Sprint(c.sums(replicasOf)); got != "[0 0 0 18 18 18 18 18 18]" || copies != 36 {
		t.Errorf("replicas %s after %d copies", got, copies)
	}
}

func TestVoters(t *testing.T) {
	// v votes, - does not; voters: d is down, x dead, r being removed, A always votes, N never; o is down without a vote
	for _, x := range []struct {
		racks, roles string
		want         int
		result       string
	}{
		{"abcabc", "vvv---", 3, "[1 2 3] "},
		{"abcabc", "vrv---", 3, "[1 3 5] node 2 is being removed"},
		{"abcabc", "vvx---", 3, "[1 2 6] node 3 is dead"},
		{"abcabc", "vvx--o", 3, "[1 2 4] node 3 is dead"},
		{"abcabc", "vvd---", 3, "[1 2 3] "},
		{"abcabc", "v-vv--", 3, "[1 2 3] voters share a rack"},
		{"abcabc", "A-vA--", 3, "[1 3 4] "},
		{"abcabc", "Nvv---", 3, "[2 3 4] an operator changed the vote of node 1"},
		{"aaabbc", "v--v-v", 5, "[1 2 4 5 6] the quorum should have 5 voters"},
		{"-----", "dvvvv", 3, "[2 3 4] the quorum should have 3 voters"},
		{"----", "-vvv", 5, "[2 3 4] "},
		{"abc", "vvx", 3, "[1 2 3] "},
		{"a", "r", 3, "[1] "},
	} {
		var nodes []Voter
		for i, n := range rackNodes(x.racks) {
			role := x.roles[i]
			n.State, n.Removing = map[byte]State{'d': Down, 'o': Down, 'x': Dead}[role], role == 'r'
			nodes = append(nodes, Voter{Node: n, Votes: role != '-' && role != 'o', Always: role == 'A', Never: role == 'N'})
		}
		if ids, reason := Voters(nodes, x.want); fmt.Sprint(ids, " ", reason) != x.result {
			t.Errorf("%+v: %v %s", x, ids, reason)
		}
	}
}
