package autopilot

import (
	"maps"

	"chronik/actors/cluster"
	"chronik/actors/node/replicaload"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// reaskRounds is the number of rounds after which an unanswered poll counts as lost.
const reaskRounds = 5

// nodeLoad is what one node has reported.
type nodeLoad struct {
	asked, have replicaload.PollID
	askedIn     uint64 // the round of the newest poll
	freshIn     uint64 // the newest round whose poll it has answered

	rows     map[wal.GroupID]load
	sum      load
	disk     replicaload.DiskSpace
	counted  replicaload.DiskSpace // disk, when it last counted as a change
	diverged map[string]bool
}

// collector is the leader's copy of the nodes' loads.
type collector struct {
	last    replicaload.PollID
	round   uint64
	nodes   map[kafka.NodeID]*nodeLoad
	version uint64 // counts the changes that matter to a plan
	peaks   peaks
}

func newCollector(term wal.Term) *collector {
	return &collector{last: replicaload.PollID{Term: term}, nodes: map[kafka.NodeID]*nodeLoad{},
		peaks: peaks{of: map[wal.GroupID]peak{}}}
}

// of returns a node's load, which is empty until it reports.
func (c *collector) of(id kafka.NodeID) *nodeLoad {
	if c.nodes[id] == nil {
		c.nodes[id] = &nodeLoad{}
	}
	return c.nodes[id]
}

// poll returns the next poll for a node, or nil while its answer to the last may still come.
func (c *collector) poll(id kafka.NodeID) *replicaload.Poll {
	n := c.of(id)
	if n.asked != n.have && c.round < n.askedIn+reaskRounds {
		return nil
	}
	c.last.Seq++
	n.asked, n.askedIn = c.last, c.round
	return &replicaload.Poll{ID: n.asked, Have: n.have}
}

// disconnected abandons a node's outstanding poll, so that the node is polled as soon as it is back.
func (c *collector) disconnected(id kafka.NodeID) { c.of(id).asked = c.of(id).have }

// add merges a report into the node's load. It returns false, and ignores the report, unless it answers the outstanding poll.
func (c *collector) add(id kafka.NodeID, r *replicaload.Report) bool {
	n := c.of(id)
	if r.ID != n.asked || n.asked == n.have {
		return false
	}
	n.have = r.ID
	n.freshIn = n.askedIn
	n.disk = r.Disk
	if r.Reset || n.rows == nil {
		n.rows, n.sum = map[wal.GroupID]load{}, load{}
	}
	for _, x := range r.Rows {
		old := n.rows[x.Group]
		delete(n.rows, x.Group)
		if x.Bytes >= 0 {
			n.rows[x.Group] = load{x.Bytes, x.Traffic}
			c.peaks.note(x.Group, x.Bytes)
		}
		n.sum.bytes += n.rows[x.Group].bytes - old.bytes
		n.sum.traffic += n.rows[x.Group].traffic - old.traffic
	}
	diverged := map[string]bool{}
	for _, name := range r.Diverged {
		diverged[name] = true
	}
	replicasChanged := r.Reset || len(r.Rows) > 0 || !maps.Equal(diverged, n.diverged)
	if replicasChanged || differs(n.counted.Total, n.disk.Total, 64) || differs(n.counted.Free, n.disk.Free, 64) {
		n.counted, n.diverged = n.disk, diverged
		c.version++
	}
	return true
}

// fresh reports whether a node has answered a poll of this round.
func (c *collector) fresh(id kafka.NodeID) bool { return c.round > 0 && c.of(id).freshIn == c.round }

// pending reports whether a poll of this round has no answer yet.
func (c *collector) pending() bool {
	for _, n := range c.nodes {
		if n.askedIn == c.round && n.asked != n.have {
			return true
		}
	}
	return false
}

// partition returns the size of a partition's largest replica, and the clients' traffic on all of them.
func (c *collector) partition(p *cluster.Partition) (most load, measured bool) {
	for _, id := range p.Replicas {
		if l, ok := c.of(id).rows[p.Group]; ok {
			most, measured = load{max(most.bytes, l.bytes), most.traffic + l.traffic}, true
		}
	}
	return most, measured
}

func (c *collector) disks() map[kafka.NodeID]replicaload.DiskSpace {
	all := map[kafka.NodeID]replicaload.DiskSpace{}
	for id, n := range c.nodes {
		all[id] = n.disk
	}
	return all
}
