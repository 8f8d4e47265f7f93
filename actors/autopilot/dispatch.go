package autopilot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/autopilot/placement"
	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

const (
	// maxReorders bounds the changes under way that copy nothing.
	maxReorders = 50
	// A copy is not started, or is cancelled, if it would leave less than 1/reserveParts of a disk free, up to
	// maxReserve. The planner leaves twice as much, but clients keep writing.
	reserveParts, maxReserve = 20, 5 << 30

	// cancel is the kind of a move back to a partition's replicas.
	cancel placement.Kind = "cancel"

	noLeader = "the partition has no leader"
	queued   = "queued behind other moves"
)

// optional reports whether a kind of move only evens out the load.
func optional(k placement.Kind) bool { return k == placement.Balance || k == placement.Leader }

// moveReason returns the value of cluster.Partition.MoveReason.
func moveReason(c *placement.Change) string { return string(c.Kind) + ": " + c.Reason }

func parseReason(p *cluster.Partition) (placement.Kind, string) {
	kind, reason, _ := strings.Cut(p.MoveReason, ": ")
	return placement.Kind(kind), reason
}

// dispatcher applies the limits to one round's moves.
type dispatcher struct {
	*state
	copies, reorders int
	incoming         map[kafka.NodeID]int64 // bytes
}

// dispatch returns the moves to propose now, and removes them from the plan. Each remaining task records why it is waiting.
func dispatch(s *state, p *plan) (start []task) {
	d := &dispatcher{state: s, incoming: map[kafka.NodeID]int64{}}
	cancelled := map[*cluster.Partition]bool{}
	for _, ref := range s.moving {
		x := ref.Partition
		if why := d.cancelReason(x); why != "" {
			cancelled[x] = true
			start = append(start, task{ref: ref,
				Change: placement.Change{From: int32s(x.Target), To: int32s(x.Replicas), Kind: cancel, Reason: why}})
		}
		if s.stalled(x) == "" { // or one outage would hold up all other repairs
			d.count(x, int32s(x.Adding()))
		}
	}
	rest := p.tasks[:0]
	for _, t := range p.tasks {
		if s.im.ByGroup[t.ref.Partition.Group].Partition != t.ref.Partition || cancelled[t.ref.Partition] {
			continue
		}
		t.waiting = d.waitsFor(&t)
		if t.waiting != "" {
			rest = append(rest, t)
			continue
		}
		d.count(t.ref.Partition, t.Adding())
		start = append(start, t)
	}
	p.tasks = rest
	return start
}

func (d *dispatcher) count(p *cluster.Partition, adding []int32) {
	if len(adding) == 0 {
		d.reorders++
		return
	}
	d.copies++
	for _, id := range adding {
		d.incoming[kafka.NodeID(id)] += d.toCopy(p, kafka.NodeID(id))
	}
}

func (d *dispatcher) toCopy(p *cluster.Partition, to kafka.NodeID) int64 {
	l, _ := d.loads.partition(p)
	return max(0, l.bytes-d.loads.of(to).rows[p.Group].bytes)
}

func (d *dispatcher) fits(id kafka.NodeID, bytes int64) bool {
	disk := d.loads.of(id).disk
	return disk.Total <= 0 || disk.Free-bytes >= min(disk.Total/reserveParts, maxReserve)
}

// stalled returns why a move under way does not advance, or "".
func (s *state) stalled(p *cluster.Partition) string {
	if s.leaderOf(p) == kafka.NoNode {
		return noLeader
	}
	for _, id := range p.Adding() {
		if !s.view.Online(id) {
			return fmt.Sprintf("node %d is down", id)
		}
	}
	return ""
}

// cancelReason returns why a move under way is cancelled, so that it can be planned again, or "".
func (d *dispatcher) cancelReason(p *cluster.Partition) string {
	if d.leaderOf(p) == kafka.NoNode {
		return ""
	}
	for _, id := range p.Adding() {
		switch n := d.im.Nodes[id]; {
		case d.loads.fresh(id) && !d.fits(id, 0):
			return fmt.Sprintf("the disk of node %d is nearly full", id)
		case p.Pinned || d.paused != "": // the rest of the target may be an operator's
		case !d.view.Online(id) && (d.outages[id] >= d.cfg.Settle || (n != nil && n.Maintenance)):
			return fmt.Sprintf("node %d is down", id)
		}
	}
	return ""
}

// waitsFor returns why a task does not start now, or "".
func (d *dispatcher) waitsFor(t *task) string {
	limit := d.cfg.MaxMoves
	switch leaving := drained(d.state, t.From, t.To); {
	case leaving != nil: // an operator has asked for it
		limit = cmp.Or(leaving.Removal.Parallel, limit)
	case !d.cfg.Mode.Heals() || (optional(t.Kind) && d.cfg.Mode != config.AutopilotBalance):
		return "autopilot.mode does not allow it"
	case d.paused != "":
		return "paused"
	case t.Kind == placement.Heal || t.Kind == placement.Relieve:
	case !d.settled:
		return "the nodes have changed within autopilot.settle.ms"
	default:
		limit = (limit + 1) / 2
		if why := d.unsteady(t.ref.Partition); why != "" {
			return why
		}
	}
	adding := t.Adding()
	if (len(adding) > 0 && d.copies >= limit) || (len(adding) == 0 && d.reorders >= maxReorders) {
		return queued
	}
	return d.unsafe(t, adding)
}

// unsteady returns why a partition gets only urgent moves for now, or "".
func (d *dispatcher) unsteady(p *cluster.Partition) string {
	if _, recent := d.cooling[p.Group]; recent {
		return "the partition was moved within autopilot.settle.ms"
	}
	if len(d.view.InSync(d.view.Leader(p.Group))) < len(p.Replicas) {
		return "a replica is not in sync"
	}
	return ""
}

// unsafe returns why a task is not safe to start, or "". It checks this round's reports, which may be newer than the plan.
func (d *dispatcher) unsafe(t *task, adding []int32) string {
	p := t.ref.Partition
	if d.leaderOf(p) == kafka.NoNode {
		return noLeader
	}
	for _, id := range p.Replicas {
		// Without a report, the replica being removed may be a diverged one.
		if d.view.Online(id) && d.loads.of(id).freshIn == 0 && !slices.Contains(t.To, int32(id)) {
			return fmt.Sprintf("node %d has not reported its load", id)
		}
	}
	for _, n := range adding {
		switch id := kafka.NodeID(n); {
		case !d.loads.fresh(id):
			return fmt.Sprintf("node %d has not reported its load", id)
		case !d.fits(id, d.incoming[id]+d.toCopy(p, id)):
			return fmt.Sprintf("node %d has too little free disk space", id)
		}
	}
	return d.frozen(t.ref)
}
