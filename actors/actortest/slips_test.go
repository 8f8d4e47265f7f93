//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// linked reports whether all nodes reach each other and know a metadata leader.
func (c *Cluster) linked(nodes ...*Node) bool {
	for _, n := range nodes {
		if n.View() == nil || n.View().Leader(wal.MetaGroup).Leader == kafka.NoNode {
			return false
		}
		for _, o := range nodes {
			if id := kafka.NodeID(o.Settings.NodeID); n.View().Image().Nodes[id] == nil || !n.View().Online(id) {
				return false
			}
		}
	}
	return true
}

func TestBootstrapOnEveryNode(t *testing.T) {
	for seed := range uint64(10) {
		c := NewCluster(seed, 3)
		cryptotest.SetGlobalRandom(t, c.Seed)
		Watch(c)
		for _, n := range c.Nodes {
			n.Settings.Bootstrap = seed%2 == 0 || n.ID > 1
			c.After(time.Duration(c.Rand.IntN(int(seed*seed*30+1)))*time.Millisecond, n.Start)
		}
		c.waitFor(t, "one cluster", func() bool { return c.linked(c.Nodes...) })
		for _, n := range c.Nodes {
			if n.View().Image().ClusterID != c.Nodes[0].View().Image().ClusterID {
				t.Fatalf("seed %d: two clusters", seed)
			}
		}
	}
}

// TestAllAddressesChange restarts a cluster that grew by --join on other IP addresses. Only names lead to the nodes:
// those that they advertise to clients, or the one in --join.
func TestAllAddressesChange(t *testing.T) {
	for _, by := range []string{"advertised", "join"} {
		for _, shift := range []int{1, 10} { // by 1, nodes get each other's addresses
			t.Run(fmt.Sprint(by, shift), func(t *testing.T) {
				c := NewCluster(1, 3)
				cryptotest.SetGlobalRandom(t, 1)
				Watch(c)
				start := func(shift int) {
					c.Net.Names = map[string]string{}
					for _, n := range c.Nodes {
						s := &n.Settings
						s.Peers, s.ClusterSecret, s.RaftAddr = nil, "s", fmt.Sprintf("10.0.0.%d:5001", n.ID+shift)
						if by == "advertised" {
							c.Net.Names[s.AdvertisedHost+":5001"] = s.RaftAddr
						}
						if n.ID > 1 {
							s.Join = "seed:5001"
						}
					}
					if by == "join" || shift == 0 {
						c.Net.Names["seed:5001"] = c.Nodes[0].Settings.RaftAddr
					}
					for _, n := range c.Nodes {
						n.Start()
					}
					c.waitFor(t, "all reach all", func() bool { return c.linked(c.Nodes...) })
					c.RunFor(5 * time.Second)
				}
				start(0)
				for _, n := range c.Nodes {
					n.CrashKeeping(1)
				}
				start(shift)
			})
		}
	}
}

// TestIDIsTaken starts an empty node with the id of a running one.
func TestIDIsTaken(t *testing.T) {
	for name, via := range map[string]int{"another member": 2, "the node itself": 3, "a member cut off from it": 2} {
		t.Run(name, func(t *testing.T) {
			c := founded(t, 3, 1)
			owner, twin := c.Nodes[2], c.Nodes[3]
			c.waitFor(t, "the cluster works", func() bool { return c.linked(c.Nodes[:3]...) })
			c.leadMetadata(t, 1)
			if strings.Contains(name, "cut off") {
				c.Net.Cut(2, 3)
				c.Net.Cut(3, 2)
				c.RunFor(3 * time.Second)
			}
			refused := func() {
				t.Helper()
				twin.Start()
				c.RunUntil(6*time.Second, func() bool { return c.Violation != nil })
				if !strings.Contains(fmt.Sprint(c.Violation), "node id 3 is taken") {
					t.Fatalf("%.300v", c.Violation)
				}
				c.Violation = nil
				twin.Crash()
			}
			twin.Settings.NodeID, twin.Settings.Join = 3, c.Nodes[via-1].Settings.RaftAddr
			refused()

			known := owner.Handle.Directory
			owner.CrashKeeping(1)
			refused() // restarted by a supervisor while the real node is down
			owner.Start()

			twin.Settings.NodeID = 4
			twin.Start()
			c.waitFor(t, "it joins with another id", func() bool { return c.linked(c.Nodes[0], owner, twin) })
			if c.Nodes[0].View().Image().Nodes[3].Directory != known {
				t.Error("node 3 was replaced")
			}
		})
	}
}

// TestRolledBackNodeKeepsDataThatIsNeeded rolls back a node that has the only replica of a partition. It must wait
// with its data in place, until the topic is given up.
func TestRolledBackNodeKeepsDataThatIsNeeded(t *testing.T) {
	c := founded(t, 3, 0)
	first, second := c.Nodes[0], c.Nodes[1]
	admin, made := c.NewClient("admin"), 0
	admin.CreateTopic("single", 3, 1, func() { made++ })
	c.waitFor(t, "a topic", func() bool { return made == 1 && c.linked(c.Nodes...) })
	c.leadMetadata(t, 1)
	known, old := second.Handle.Directory, second.CopyDisk()
	admin.CreateTopic("triple", 3, 3, func() { made++ })
	c.waitFor(t, "another topic", func() bool { return made == 2 })
	c.RunFor(time.Second)
	second.Crash()
	second.RollBack(old)
	second.Start()
	c.RunFor(20 * time.Second)
	names, _ := second.Disk.List("data")
	if c.Violation != nil || !second.Alive() || first.View().Image().Nodes[2].Directory != known ||
		!slices.Contains(names, "segments") || !slices.Contains(names, "rejoining") {
		t.Fatalf("%v; the directory has %v", c.Violation, names)
	}

	second.Crash()
	second.Settings.LostDirectory = known.String()
	second.Start()
	c.waitFor(t, "it is a new member", func() bool { return c.linked(c.Nodes...) && second.Handle.Directory != known })
	names, _ = second.Disk.List("data")
	if !slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, "rolled-back-") }) {
		t.Errorf("the directory has %v", names)
	}
}

// TestSimulationRollbacks rolls disks back under load, one after the other. Each node comes back by itself, and
// nothing that was acknowledged is lost.
func TestSimulationRollbacks(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Seeds(t, 1, 12, func(t *testing.T, seed uint64) {
		c := NewCluster(seed, []int{3, 3, 5}[seed%3])
		cryptotest.SetGlobalRandom(t, c.Seed)
		Watch(c)
		for _, n := range c.Nodes {
			n.Start()
		}
		var w *Workload
		c.NewClient("admin").CreateTopic("t", partitions, 3, func() {
			w = NewWorkload(c, "t", partitions, 2)
			w.KeepThree()
		})
		c.waitFor(t, "the cluster works", func() bool { return w != nil && w.Acked > 20 })
		x, redundant := NewRollbacker(w), (&Wiper{w: w}).Redundant
		if !c.RunUntil(10*time.Minute, func() bool { return x.Rollbacks >= 3 }) && c.Violation == nil {
			c.Fail("%d rollbacks; %s", x.Rollbacks, redundant())
		}
		c.RunFor(10 * time.Second)
		w.Stop()
		settled := func() bool { return w.Settled() && redundant() == "" }
		if c.Violation == nil && !c.RunUntil(2*time.Minute, settled) {
			c.Fail("two minutes after the last rollback: %v; %s", w.Stuck(), redundant())
		}
		w.Verify()
		if c.Violation != nil {
			t.Fatal(c.Violation)
		}
		if c.Nodes[0].View().Image().NextReplica <= wal.ReplicaID(len(c.Nodes)+1) {
			t.Error("no node rejoined as a new member")
		}
	})
}
