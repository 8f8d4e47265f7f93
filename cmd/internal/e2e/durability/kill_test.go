//go:build e2e

package durability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestKillNine kills nodes of a cluster with kill -9 at random moments under load, and restarts them at once.
// At the end it compares everything that was acknowledged, including changes of topics, with what is there.
// CHRONIK_COUNT is the number of cycles (10 or 60): at least a third hit a leader, a sixth two nodes at once, and a
// tenth all.
func TestKillNine(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Alone(t)
	cycles, seed := suite.Count(t, 10, 60), suite.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 1))
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "kills", 6, 3, nil)
	load := e2e.StartLoad(t, c.Addrs(), "kills", 4, 250)
	load.Observe(t, 6)
	load.AddBulk(t, 3)
	load.AwaitMore(t, 500, 20*time.Second)
	topics := startTopicChanges(t, c.Addrs(), rand.New(rand.NewPCG(seed, 2)))
	worst := time.Duration(0)
	led, hit := 0, map[int]int{} // cycles that hit a leader, and by the number of nodes
	began, before := time.Now(), load.Count()
	for i := range cycles {
		load.AwaitMore(t, int64(200+rng.IntN(800)), 30*time.Second)
		leader := c.Leader(t, "kills", int32(rng.IntN(6))).ID - 1
		victims := []int{rng.IntN(3)}
		if i%2 == 0 {
			victims[0] = leader
		}
		switch {
		case i%10 == 9:
			victims = []int{0, 1, 2}
		case i%5 == 2:
			victims = append(victims, (victims[0]+1+rng.IntN(2))%3)
		}
		if hit[len(victims)]++; slices.Contains(victims, leader) {
			led++
		}
		topics.begin()
		for _, v := range victims {
			c.Nodes[v].Kill()
		}
		for _, v := range victims {
			c.Nodes[v].Launch(t)
		}
		took := load.AwaitMore(t, 1, 30*time.Second)
		worst = max(worst, took)
		for _, v := range victims {
			c.Nodes[v].WaitLine(t, e2e.ReadyLine, 30*time.Second)
		}
	}
	rate := float64(load.Count()-before) / time.Since(began).Seconds()
	t.Logf("%d cycles hit a leader, %d two nodes at once, %d all; %.0f acknowledgements a second; longest wait for the next one: %v", led, hit[2], hit[3], rate, worst)
	e2e.Figure(t, "rate while killing", rate)
	if led < cycles/3 || hit[2] < cycles/6 || hit[3] < cycles/10 {
		t.Error("that is too few")
	}
	if rate < 100 && suite.Timed(t) { // the goal is held where nothing else runs: see task figures
		t.Error("there was hardly any load")
	}
	load.Verify(t)
	topics.verify(t, cycles/3)
	c.AwaitInSync(t, "kills") // what nobody acknowledged stays on a node until its leader has told it
	c.StopAll(t)
	for p := range 6 {
		c.SameOnDisk(t, fmt.Sprintf("kills-%d", p))
	}
}

// TestStandaloneKillNine does the same with a single node, where an acknowledgement depends on its fsync
// alone.
func TestStandaloneKillNine(t *testing.T) {
	suite.Require(t, suite.Quick)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "kills", 4, 1, nil)
	load := e2e.StartLoad(t, []string{n.Addr}, "kills", 4, 250)
	rng := rand.New(rand.NewPCG(suite.Seed(t), 2))
	for range 8 {
		load.AwaitMore(t, int64(100+rng.IntN(700)), 30*time.Second)
		n.Kill()
		n.Restart(t)
	}
	load.Verify(t)
}
