package autopilot

import (
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/actors/node/replicaload"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// steadyLoad is what each of eight partitions on five nodes gets and keeps.
type steadyLoad struct {
	segment int64
	fill    time.Duration // of a segment
	keep    int64         // whole segments that retention leaves
	hot     int           // partitions that get three times as much
}

// loaded has the real reporters, collector, planner and dispatcher, and a model of the partitions.
type loaded struct {
	steadyLoad
	*state
	plan            plan
	random          *rand.Rand
	reporters       [5]*reporter
	sizes           [8]int64
	now             time.Duration
	written, copied int64
}

func newLoaded(seed uint64, load steadyLoad) *loaded {
	s := &state{survey: &survey{}, view: cluster.NewView(1, nil), loads: newCollector(1), cfg: config.Default().Autopilot,
		settled: true, cooling: map[wal.GroupID]time.Duration{}}
	s.im, s.cfg.Mode = s.view.Image(), config.AutopilotBalance
	s.im.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.Level4)}
	c := &loaded{steadyLoad: load, state: s, random: rand.New(rand.NewPCG(seed, 1))}
	for id := range kafka.NodeID(len(c.reporters)) {
		s.im.Nodes[id], c.reporters[id] = &cluster.Node{ID: id}, newReporter()
	}
	s.nodes = nodeStates(s.im, s.view)
	topic := &cluster.Topic{Name: "t"}
	s.im.Topics["t"] = topic
	for i := range c.sizes { // two nodes have just joined
		p := &cluster.Partition{Index: kafka.PartitionIndex(i), Group: wal.GroupID(i)}
		topic.Partitions = append(topic.Partitions, p)
		s.im.ByGroup[p.Group] = cluster.PartitionRef{Topic: topic, Partition: p}
		c.sizes[i] = c.keep*c.segment + c.random.Int64N(c.segment)
		c.place(p, []int32{int32(i) % 3, int32(i+1) % 3, int32(i+2) % 3})
	}
	return c
}

func (c *loaded) place(p *cluster.Partition, to []int32) {
	for _, id := range placement.Missing(int32s(p.Replicas), to) {
		c.reporters[id].record(p.Group, sized(replicaload.Gone))
		c.copied += c.sizes[p.Index]
	}
	p.Replicas = nil
	for _, id := range to {
		p.Replicas = append(p.Replicas, kafka.NodeID(id))
	}
	c.view.SetLeader(p.Group, &cluster.Leadership{Leader: p.Replicas[0], InSync: p.Replicas, Term: wal.Term(c.loads.round + 1)})
	c.cooling[p.Group] = c.now
}

// run writes some segments to each partition. Long cycles pass in longer ticks.
func (c *loaded) run(segments time.Duration) {
	tick := max(time.Second, c.fill/100)
	for end := c.now + segments*c.fill; c.now < end; c.round() {
		for range idleEvery / time.Second {
			c.write(tick)
		}
	}
}

func (c *loaded) write(tick time.Duration) {
	c.now += tick
	for i, p := range c.im.Topics["t"].Partitions {
		n := c.random.Int64N(2 * c.segment / int64(c.fill/tick))
		if i < c.hot {
			n *= 3
		}
		c.written += n
		c.sizes[i] = c.keep*c.segment + (c.sizes[i]+n)%c.segment
		c.reporters[p.Replicas[0]].record(p.Group, replicaload.Change{Traffic: n / int64(tick/time.Second)})
		for _, id := range p.Replicas {
			c.reporters[id].record(p.Group, sized(c.sizes[i]))
		}
	}
	for _, r := range c.reporters {
		r.tick()
	}
}

func (c *loaded) round() {
	c.loads.round++
	for id, r := range c.reporters {
		answer := r.report(c.loads.poll(kafka.NodeID(id)))
		answer.Disk = replicaload.DiskSpace{Total: 1 << 40, Free: 1 << 40}
		c.loads.add(kafka.NodeID(id), answer)
	}
	maps.DeleteFunc(c.cooling, func(_ wal.GroupID, at time.Duration) bool { return c.now-at >= c.cfg.Settle })
	c.plan.refresh(c.state, c.now)
	for _, t := range dispatch(c.state, &c.plan) {
		c.place(t.ref.Partition, t.To)
	}
}

func TestBalancingComesToRestUnderLoad(t *testing.T) {
	for name, load := range map[string]steadyLoad{
		"one segment":     {16 << 20, time.Minute, 1, 0},
		"two segments":    {16 << 20, time.Minute, 2, 0},
		"no full segment": {64 << 20, time.Minute, 0, 0},
		"heavy traffic":   {1 << 30, time.Minute, 1, 0},
		"uneven traffic":  {1 << 30, time.Minute, 1, 2},
		"cycles of days":  {1 << 30, 3 * peakPeriod, 1, 0},
	} {
		var written, settling, later int64
		for seed := range uint64(5) {
			c := newLoaded(seed, load)
			c.run(10) // the averages of traffic take minutes
			settled := c.copied
			c.run(20)
			written += c.written
			settling += settled
			later += c.copied - settled
			for id := range c.im.Nodes {
				if n := len(c.loads.of(id).rows); n < 4 || n > 5 {
					t.Errorf("%s, seed %d: node %d has %d of 24 replicas", name, seed, id, n)
				}
			}
		}
		t.Logf("%s: %d MiB written; %d copied in the first ten cycles, %d later", name, written>>20, settling>>20, later>>20)
		if later > 0 {
			t.Errorf("%s: replicas keep moving", name)
		}
	}
}

func TestPeakFollowsALastingChange(t *testing.T) {
	for name, c := range map[string]struct{ growth, periods int64 }{"idle": {0, 2}, "growing": {1, 2 + maxRegrowth}} {
		x, periods := peak{recent: 1000}, int64(0)
		for size := int64(10); max(x.recent, x.earlier) == 1000 && periods < 100; size += c.growth {
			x.recent = max(x.recent, size)
			x = x.next(size)
			periods++
		}
		if periods != c.periods {
			t.Errorf("%s: the size before a trim counts for %d periods, expected %d", name, periods, c.periods)
		}
	}
}
