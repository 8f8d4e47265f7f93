//go:build e2e

package actortest

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/suite"
)

func TestMain(m *testing.M) { RunTests(m) }

// simulate is Simulate for a test.
func simulate(t *testing.T, seed uint64, brief bool, tell func(string)) (Figures, uint64) {
	t.Helper()
	x, hash, err := Simulate(t, seed, brief, tell)
	if err != nil {
		t.Fatal(err)
	}
	return x, hash
}

// TestSimulationFindsSkippedSync: the same runs must fail on nodes that skip every fdatasync.
func TestSimulationFindsSkippedSync(t *testing.T) {
	for seed := uint64(1); seed <= 50; seed++ {
		c := NewCluster(seed, 3)
		for _, n := range c.Nodes {
			n.NoSync = true
		}
		if run(t, c); c.Violation != nil {
			t.Logf("found by seed %d: %v", seed, c.Violation)
			return
		}
	}
	t.Fatal("50 seeds did not notice that nothing was synced")
}

// TestSimulation runs every 20th seed twice: the same seed must give the same trace.
func TestSimulation(t *testing.T) {
	var tell func(string)
	if os.Getenv("CHRONIK_SIM_TELL") != "" {
		tell = func(line string) { t.Log(line) }
	}
	var sum Figures
	began, first := time.Now(), suite.Seed(t)
	seeds := suite.Seeds(t, 3, 200, func(t *testing.T, seed uint64) {
		twice := (seed-first)%20 == 0
		x, hash := simulate(t, seed, !twice, tell)
		if twice {
			if _, again := simulate(t, seed, false, nil); again != hash {
				t.Fatalf("the second run of the seed has the trace %x, the first %x", again, hash)
			}
		}
		sum.Add(x)
	})
	if missing := sum.Missing(); seeds >= 20 && len(missing) > 0 {
		t.Errorf("in %d seeds this never happened: %v", seeds, missing)
	}
	t.Logf("%d seeds in %v: %v", seeds, time.Since(began).Round(time.Millisecond), sum)
}

// TestSeedsThatFoundSomething runs the seeds of testdata/seeds.txt. Each of them has failed once, for the
// reason next to it.
func TestSeedsThatFoundSomething(t *testing.T) {
	suite.Require(t, suite.Integration)
	list, err := os.ReadFile("testdata/seeds.txt")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for line := range strings.Lines(string(list)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		number, why, _ := strings.Cut(line, " ")
		seed, err := strconv.ParseUint(number, 10, 64)
		if err != nil || why == "" {
			t.Fatalf("%q is not a seed and a reason", line)
		}
		n++
		t.Run(number, func(t *testing.T) { simulate(t, seed, true, nil) })
	}
	if n == 0 {
		t.Error("no seed was kept")
	}
}

// TestSimulationWipes: nodes lose their disks under load, one after the other, in addition to all other
// faults. Each node is admitted again, and nothing that was acknowledged is lost. Half of the nodes that
// lose their disks are voters of the metadata log.
func TestSimulationWipes(t *testing.T) {
	suite.Require(t, suite.Integration)
	total := 0
	suite.Seeds(t, 4, 12, func(t *testing.T, seed uint64) {
		c := NewCluster(seed, []int{3, 3, 5}[seed%3])
		cryptotest.SetGlobalRandom(t, c.Seed)
		if seed%4 >= 2 {
			c.Tier()
			defer c.EndJobs()
		}
		inv := Watch(c)
		for _, n := range c.Nodes {
			n.Start()
		}
		var w *Workload
		var x *Wiper
		c.NewClient("admin").CreateTopic("t", partitions, 3, func() { w = NewWorkload(c, "t", partitions, 2); w.KeepThree(); x = NewWiper(w) })
		if !c.RunUntil(30*time.Second, func() bool { return w != nil && w.Acked > 20 }) {
			t.Fatal("the cluster did not begin to work")
		}
		var f *Faults
		if seed%2 == 0 { // else nothing but wipes
			f = NewFaults(c)
		}
		if !c.RunUntil(20*time.Minute, func() bool { return x.Wipes >= 6 }) && c.Violation == nil {
			c.Fail("%d wipes; %s", x.Wipes, x.Redundant())
		}
		if f != nil {
			f.Stop()
		}
		w.Stop()
		for _, n := range c.Nodes {
			n.Start()
		}
		if c.Violation == nil && !c.RunUntil(2*time.Minute, func() bool { return w.Settled() && x.Redundant() == "" }) {
			c.Fail("two minutes after everything was repaired: %v; %s", w.Stuck(), x.Redundant())
		}
		w.Verify()
		if c.Violation != nil {
			t.Fatal(c.Violation)
		}
		total += x.Wipes
		_ = inv
	})
	t.Logf("%d disks lost", total)
}
