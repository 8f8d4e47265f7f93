package history

import (
	"cmp"
	"slices"
	"time"
)

// known is an offset that is known to be reached from a time on.
type known struct {
	at, offset int64
}

// byTime calls f for each operation in asks, in the order in which they began, with the highest offset that
// was settled before, or -1.
func byTime(settled []known, asks []*Op, f func(op *Op, highest int64)) {
	slices.SortStableFunc(settled, func(a, b known) int { return cmp.Compare(a.at, b.at) })
	slices.SortStableFunc(asks, func(a, b *Op) int { return cmp.Compare(a.Began, b.Began) })
	highest, n := int64(-1), 0
	for _, op := range asks {
		for ; n < len(settled) && settled[n].at < op.Began; n++ {
			highest = max(highest, settled[n].offset)
		}
		f(op, highest)
	}
}

// unheard is how long after a fault a deposed leader may still not know about the new one: an election
// timeout.
const unheard = int64(time.Second)

// highWatermarks finds responses to ListOffsets (latest) that are below an offset acknowledged before the
// request, or above the final end of the log. As in Apache Kafka, leaders respond without asking a majority.
// So one that is cut off or paused may return where its log ended when that began, but nothing older.
func (c *checker) highWatermarks() {
	acked, asks, end := map[string][]known{}, map[string][]*Op{}, map[string]int64{}
	var faults []*Op
	for i := range c.h {
		op := &c.h[i]
		switch {
		case op.F == Nemesis:
			faults = append(faults, op)
		case op.Type == OK && op.F == Latest && op.Began > 0:
			asks[op.Ops[0].Key] = append(asks[op.Ops[0].Key], op)
		case op.Type == OK && op.Ended > 0:
			sends(op, func(m *Mop) { acked[m.Key] = append(acked[m.Key], known{op.Ended, m.Offset}) })
		}
		if op.F == Final {
			polled(op, func(key string, offset, _ int64) { end[key] = max(end[key], offset+1) })
		}
	}
	for key, ops := range asks {
		byTime(acked[key], ops, func(op *Op, highest int64) {
			if got := op.Ops[0].Offset; got <= highest {
				c.flag("high-watermark", op.Index, "%s: the log ends at %d, offset %d was acknowledged before", key, got, highest)
				c.found[len(c.found)-1].Allowed = slices.ContainsFunc(faults, func(f *Op) bool { return excuses(f, op, acked[key]) })
			} else if c.done && !c.txns && got > end[key] {
				c.flag("high-watermark", op.Index, "%s: the log ends at %d, and finally at %d", key, got, end[key])
			}
		})
	}
}

// excuses reports whether a response during or soon after a fault was correct when the fault began.
func excuses(fault, latest *Op, acked []known) bool {
	during := fault.Began <= latest.Ended && latest.Began <= fault.Ended+unheard
	return during && !slices.ContainsFunc(acked, func(k known) bool { return k.at < fault.Began && k.offset >= latest.Ops[0].Offset })
}

// groupOffsets finds committed offsets that were never committed, or are older than a commit acknowledged
// before. It requires that the offsets committed for a key increase, and that each commit is a single
// request. One without a response may still be under way, and take effect after later ones.
func (c *checker) groupOffsets() {
	acked, asks := map[string][]known{}, map[string][]*Op{}
	tried, unsure := map[string]map[int64]bool{}, map[string]map[int64]bool{}
	for i := range c.h {
		op := &c.h[i]
		if len(op.Ops) == 0 {
			continue
		}
		switch m := &op.Ops[0]; {
		case op.F == Commit:
			if tried[m.Key] == nil {
				tried[m.Key], unsure[m.Key] = map[int64]bool{}, map[int64]bool{}
			}
			if tried[m.Key][m.Offset] = true; op.Type == OK {
				acked[m.Key] = append(acked[m.Key], known{op.Ended, m.Offset})
			} else {
				unsure[m.Key][m.Offset] = true
			}
		case op.F == Fetched && op.Type == OK:
			asks[m.Key] = append(asks[m.Key], op)
		}
	}
	for key, ops := range asks {
		byTime(acked[key], ops, func(op *Op, highest int64) {
			if got := op.Ops[0].Offset; got < highest && !unsure[key][got] {
				c.flag("group-offset", op.Index, "%s: %d is committed, %d was acknowledged before", key, got, highest)
			} else if got >= 0 && !tried[key][got] {
				c.flag("group-offset", op.Index, "%s: %d is committed, which nobody did", key, got)
			}
		})
	}
}
