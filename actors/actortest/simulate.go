package actortest

import (
	"slices"
	"testing"
	"testing/cryptotest"
	"time"
)

// A run must reach these minimums, or it proves too little. It goes on until it does.
const (
	floorMessages = 20_000
	floorFaults   = 20
	floorAcked    = 500
	floorLeaders  = 2 // changes of a leader, beyond the first of each group
)

const partitions = 4

// Simulate runs one seed: a cluster of one to five nodes, with producers, consumers and faults. Then
// everything is repaired, and all acknowledged records must be there, once and in order. tell, if not nil,
// gets the story line by line. The returned hash covers every message that was handled, and is the same for
// the same seed; if brief, without the messages' contents, which saves time. t is only used to make the
// system's randomness follow the seed.
func Simulate(t *testing.T, seed uint64, brief bool, tell func(string)) (Figures, uint64, error) {
	c := NewCluster(seed, size(seed))
	c.Brief = brief
	c.Tell(tell)
	c.vary()
	x := run(t, c)
	return x, c.Hash(), c.Violation
}

// vary lets the seed choose the knobs and the features.
func (c *Cluster) vary() {
	c.Turn()
	c.Knobs.Schemas = c.Seed%2 == 1
	if c.Seed%6 == 1 {
		c.Knobs.Delay = time.Duration(1+c.Seed%4) * time.Second
	}
	if c.Seed%4 != 0 {
		c.UseAutopilot(3 * time.Second)
	}
	if c.Seed%7 == 2 || c.Seed%7 == 5 {
		c.Tier()
	}
	if c.Seed%7 == 2 || c.Seed%7 == 3 {
		c.TakeBackups()
	}
	if c.Seed%7 == 6 || c.Seed%14 == 5 {
		c.UseTables()
	}
	if len(c.Nodes) > 1 && slices.Contains([]uint64{0, 2, 5, 6}, c.Seed%11) {
		c.UseRacks()
	}
}

// size returns the number of nodes in a seed's cluster.
func size(seed uint64) int { return []int{3, 3, 5, 3, 1}[seed%5] }

// run is Simulate for a cluster that is prepared. It reports errors in c.Violation.
func run(t *testing.T, c *Cluster) Figures {
	cryptotest.SetGlobalRandom(t, c.Seed)
	defer c.EndJobs()
	inv := Watch(c)
	for _, n := range c.Nodes {
		c.After(time.Duration(c.Rand.Int64N(int64(500*time.Millisecond))), n.Start)
	}
	c.awaitBrokers()
	var w *Workload
	var d *Damager
	var backups *Backups
	var tables *TableChecker
	var delayed *Delayed
	var replication *StoreReplication
	rots := c.Rots()
	c.NewClient("admin").CreateTopic("t", partitions, int16(min(3, len(c.Nodes))), func() {
		w = NewWorkload(c, "t", partitions, 2)
		backups, tables = WatchBackups(w), WatchTables(w)
		delayed = WatchDelay(w)
		replication = VaryReplication(w)
		if rots {
			d = NewDamager(w)
		}
	})
	if !c.RunUntil(30*time.Second, func() bool { return w != nil && w.Acked > 20 }) {
		c.Fail("the cluster did not begin to work")
	}
	f := NewFaults(c)
	enough := func() bool {
		return c.Messages >= floorMessages && f.Count >= floorFaults && c.Lost > 0 && w.Acked >= floorAcked && inv.Elections >= partitions+1+floorLeaders
	}
	if c.Violation == nil && !c.RunUntil(10*time.Minute, enough) {
		c.Fail("the floors were not reached: %d messages, %d faults, %d acknowledged", c.Messages, f.Count, w.Acked)
	}
	if d != nil {
		d.Stop()
	}
	f.Stop()
	if d != nil {
		d.EnsureRefusal()
	}
	if w != nil {
		if c.Violation == nil && len(c.Nodes) > 1 && c.Seed%4 < 2 {
			f.CheckLiveness(w, !rots)
		}
		replication.AwaitFloor()
		w.Stop()
		if c.Violation == nil && !settles(c, w) {
			for _, l := range append(c.Describe(2, 3, 4, 5), w.Stuck()...) {
				c.telling("%s", l)
			}
			c.Fail("two minutes after everything was repaired something is still not acknowledged or not read")
		}
		w.Verify()
		if c.Violation == nil && !c.RunUntil(time.Minute, func() bool { return c.Misplaced() == "" }) {
			c.Fail("a minute after everything else: %s", c.Misplaced())
		}
	}
	if d != nil && c.Violation == nil {
		d.Verify()
	}
	rows, waited := tables.Verify(f.Full > 0), delayed.Verify()
	carried, tampered := replication.Verify()
	if w != nil && c.Violation == nil {
		w.PowerCut()
	}
	x := Figures{Messages: c.Messages, Faults: f.Count, Resets: f.Resets, Jumps: f.Jumps, Full: f.Full, Lost: c.Lost, Elections: inv.Elections, Compactions: inv.Compactions, Checked: c.Disks.Checked, Disks: c.Disks.Read}
	x.Rows, x.Delayed = rows, waited
	x.Carried, x.Tampered = carried, tampered
	x.Slow, x.Outlasted = f.Slow, f.Outlasted
	x.Tiered, x.Points = c.Disks.Tiered, backups.Verify()
	if d != nil {
		x.Flips, x.Refused = d.Flips, d.Refused
	}
	if w != nil {
		x.Nearby = w.Nearby
		x.Reread, x.Transactions = w.again.Reads, w.Transactions()
		if w.sharing != nil {
			x.Delivered, x.Accepted = w.sharing.Delivered, w.sharing.Accepted
		}
		x.Acked, x.Read, x.Commits, x.Moves, x.Rebalances = w.Acked, w.Read, w.Commits(), w.Moves(), w.Rebalances()
	}
	return x
}

// settles reports whether everything is acknowledged and read in the end. A share group may have much left
// to read if producers were fast, so it may take longer than two minutes as long as it makes progress.
func settles(c *Cluster, w *Workload) bool {
	for range 5 {
		before := w.sharing.progress()
		if c.RunUntil(2*time.Minute, w.Settled) {
			return true
		}
		if w.sharing.progress() == before {
			return false
		}
	}
	return false
}
