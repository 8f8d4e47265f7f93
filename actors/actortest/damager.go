package actortest

import (
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/verify"
)

// Damager flips bits on the disk of one node, in segments and in the synced part of its log. If other
// replicas have the same data, the node must repair it; if it refuses to start because of its log, it gets
// an empty disk. A node without peers must refuse to serve the data, or to start; then the bits are
// restored.
type Damager struct {
	Flips, Refused int

	w     *Workload
	n     *Node
	alone bool
	back  []flip
	off   bool
}

type flip struct {
	name string
	off  int64
	bits byte
	now  byte
}

// scrubEvery is the interval, in ms, at which segments are verified in a cluster with a Damager.
const scrubEvery = "1500"

// Rots reports whether the cluster's seed has a Damager. If so, it configures the nodes, so it must be
// called before they start.
func (c *Cluster) Rots() bool {
	if c.Seed%3 != 1 {
		return false
	}
	for _, n := range c.Nodes {
		n.Settings.Kafka["log.scrub.interval.ms"] = scrubEvery
	}
	return true
}

// NewDamager starts a Damager. Unless there is only one node, the workload's partitions keep three replicas
// from then on, if there are as many nodes.
func NewDamager(w *Workload) *Damager {
	brokers := w.c.brokers()
	d := &Damager{w: w, n: brokers[w.c.Rand.IntN(len(brokers))], alone: len(w.c.Nodes) == 1}
	if !d.alone {
		w.KeepThree()
	}
	d.plan()
	return d
}

func (d *Damager) plan() {
	c := d.w.c
	c.After(time.Duration(200+c.Rand.IntN(1500))*time.Millisecond, func() {
		if d.off {
			return
		}
		if d.Refused == 0 && d.mayLoseLog() || c.Rand.IntN(5) == 0 { // the first chance may be the only one
			d.log()
		} else {
			d.segments()
		}
		d.plan()
	})
}

// one flips a bit within the first bytes of a random file and returns the change, or nil if there is nothing to flip.
func (d *Damager) one(names []string, within int64) *flip {
	if len(names) == 0 {
		return nil
	}
	r := d.w.c.Rand
	name := names[r.IntN(len(names))]
	size, err := d.n.Disk.Stat(name)
	if err != nil || size == 0 {
		return nil
	}
	f := &flip{name: name, off: r.Int64N(min(size, within)), bits: 1 << r.IntN(8)}
	f.now, _ = d.n.Disk.Flip(f.name, f.off, f.bits)
	return f
}

// segments flips a bit in a segment or its index, of any topic if there are other replicas, else of the
// workload's topic. It may also be in any index of aborted transactions, since that is rebuilt without
// other replicas.
func (d *Damager) segments() {
	groups := map[string]bool{}
	for p := range d.w.partitions {
		g, _ := d.w.committedEnd(int32(p))
		groups[strconv.FormatUint(uint64(g), 10)] = true
	}
	var names []string
	for _, f := range d.n.Disk.Names() {
		ext := path.Ext(f)
		if strings.HasPrefix(f, "data/segments/") && (ext == ".txn" || (!d.alone || groups[path.Base(path.Dir(f))]) && (ext == ".log" || ext == ".idx") || !d.alone && segment.IsManifest(f)) {
			names = append(names, f)
		}
		if !d.alone && (ext == ".ref" || wal.IsKept(f)) { // a drain would take the bit away before it is restored
			names = append(names, f)
		}
	}
	f := d.one(names, math.MaxInt64)
	if f == nil {
		return
	}
	d.Flips++
	d.n.rotten = true
	d.w.c.telling("node %d  ROTS %s at %d", d.n.ID, f.name, f.off)
	if d.alone {
		d.back = append(d.back, *f)
		d.w.c.After(time.Duration(100+d.w.c.Rand.IntN(2000))*time.Millisecond, d.restore)
	}
}

// restore flips back the bits that are still damaged.
func (d *Damager) restore() {
	for i := len(d.back) - 1; i >= 0; i-- {
		b := d.back[i]
		if now, ok := d.n.Disk.Flip(b.name, b.off, 0); ok && now == b.now {
			d.n.Disk.Flip(b.name, b.off, b.bits)
		}
	}
	d.back = nil
}

// mayLoseLog reports whether the node's log can be corrupted without losing acknowledged records.
func (d *Damager) mayLoseLog() bool {
	return d.n.alive && (d.alone && len(d.back) == 0 || !d.alone && (&Wiper{w: d.w}).Redundant() == "")
}

// logHeader is the size of the header of a file of the log.
const logHeader = 4096

// log crashes the node, flips a bit in the synced part of its log, and starts it, which the node must
// refuse.
func (d *Damager) log() {
	c, n := d.w.c, d.n
	if !d.mayLoseLog() {
		return
	}
	n.CrashKeeping(1)
	report, err := verify.Verify(n.Disk.Stable(), "data", nil)
	if err != nil {
		c.Fail("the directory of node %d: %v", n.ID, err)
		return
	}
	before := len(report.Problems)
	ends := map[string]int64{}
	var used []string // the newest too: the witness says how much of it was synced
	for _, f := range report.Files {
		if f.Generation > 0 {
			used, ends[f.Name] = append(used, f.Name), logHeader+f.Bytes
		}
	}
	within := int64(math.MaxInt64)
	if d.Refused == 0 {
		within = 8 << 10 // the rest of a file is often unwritten
	}
	f := d.one(used, within)
	if f != nil {
		report, err = verify.Verify(n.Disk.Stable(), "data", nil)
	}
	// The bit is beyond the end of what was written, where nobody reads. Or it is in a round that a start has written
	// again to the next file, so that it corrupts only a segment that refers to it.
	if f == nil || err != nil || len(report.Problems) == before || f.off >= ends[f.name] {
		if f != nil {
			n.Disk.Flip(f.name, f.off, f.bits)
		}
		n.Start()
		return
	}
	d.Flips++
	n.logRotten = true
	c.telling("node %d  ROTS %s at %d", n.ID, f.name, f.off)
	n.Start()
	if !n.logRotten || n.alive {
		if c.Violation == nil && n.crashIn == 0 {
			c.Fail("node %d starts although its log is damaged: %s at %d", n.ID, f.name, f.off)
		}
		return
	}
	d.Refused++
	n.Disk.Flip(f.name, f.off, f.bits)
	if !d.alone {
		c.Disks.wipe(n)
		n.rotten = false
	}
	n.logRotten = false
	c.After(time.Duration(10+c.Rand.IntN(2000))*time.Millisecond, n.Start)
}

// Stop ends the damage. Without peers, the node gets its bits back; otherwise it must repair them (Verify).
func (d *Damager) Stop() {
	d.off = true
	d.restore()
}

// Verify waits until nothing is damaged any more, and fails the run if that takes longer than a minute.
func (d *Damager) Verify() {
	what := ""
	for range 60 {
		report, err := verify.Verify(d.n.Disk.Stable(), "data", nil)
		if err == nil && !report.Damaged() {
			d.n.rotten = false
			return
		}
		if what = fmt.Sprint(err); err == nil {
			what = fmt.Sprint(report.Problems)
		}
		d.w.c.RunFor(time.Second)
	}
	d.w.c.Fail("node %d has not repaired its disk within a minute: %s", d.n.ID, what)
}

// EnsureRefusal corrupts the log of a node without peers until it has refused to start once, so that every such seed
// covers that. Other faults must have ended.
func (d *Damager) EnsureRefusal() {
	for tries := 0; d.alone && d.Refused == 0 && d.w.c.Violation == nil; tries++ {
		if tries == 100 {
			d.w.c.Fail("no flipped bit has corrupted the log of node %d", d.n.ID)
		}
		d.w.c.RunFor(pause)
		d.log()
	}
}
