//go:build e2e

package actortest

import (
	"fmt"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

// TestSegmentsFallBehind: the log of some nodes goes on, and their segments do not. What waits in their memory is
// bounded. If it is one node, the others take over; and afterwards everything is there.
func TestSegmentsFallBehind(t *testing.T) {
	suite.Require(t, suite.Extended)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("one of ", nodes), func(t *testing.T) {
			c, w := working(t, nodes)
			slow := c.Nodes[nodes-1]
			backlog := &slow.Handle.Node.Backlog
			c.waitFor(t, "a flush", backlog.Writing.Load)
			slow.hold.segments = true
			c.waitFor(t, "a full backlog", backlog.Full)
			acked := w.Acked
			c.RunFor(15 * time.Second)
			if n := backlog.Bytes.Load(); n > 3*backlog.Limit {
				t.Errorf("%d bytes wait, with a limit of %d", n, backlog.Limit)
			}
			if nodes > 1 && (c.ledBy(slow) > 0 || w.Acked < acked+1000) {
				t.Errorf("it leads %d partitions, and %d records were acknowledged", c.ledBy(slow), w.Acked-acked)
			}
			catchesUp(t, slow, w)
		})
	}
}

// TestLogFallsBehind: a follower whose disk stands still does not fill its memory with what leaders send.
func TestLogFallsBehind(t *testing.T) {
	suite.Require(t, suite.Integration)
	c, w := working(t, 3)
	slow := c.Nodes[2]
	backlog := &slow.Handle.Node.Backlog
	usual := backlog.Limit
	backlog.Limit = 16 << 10 // less than Raft has in flight for these few partitions
	slow.Hold(true, time.Hour)
	c.RunFor(15 * time.Second)
	if n := backlog.Unlogged.Load(); n < backlog.Limit || n > 2*backlog.Limit {
		t.Errorf("%d bytes wait, with a limit of %d", n, backlog.Limit)
	}
	backlog.Limit = usual
	catchesUp(t, slow, w)
}

// TestSmallBacklog: a node keeps to its limit also if that is reached before any replica has enough for a flush.
func TestSmallBacklog(t *testing.T) {
	c, _ := working(t, 1)
	backlog := &c.Nodes[0].Handle.Node.Backlog
	backlog.Limit = c.Knobs.FlushBytes // of memory, which is over twice the size of such small batches
	c.RunFor(time.Second)
	if c.RunUntil(5*time.Second, func() bool { return backlog.Bytes.Load() > 2*backlog.Limit }) || c.Violation != nil {
		t.Errorf("%d bytes wait, with a limit of %d: %v", backlog.Bytes.Load(), backlog.Limit, c.Violation)
	}
}

// working returns a cluster with clients at work, whose partitions have a replica on each node.
func working(t *testing.T, nodes int) (c *Cluster, w *Workload) {
	t.Helper()
	c = founded(t, nodes, 0)
	c.NewClient("admin").CreateTopic("t", partitions, int16(nodes), func() {
		w = NewWorkload(c, "t", partitions, 2)
		w.KeepThree()
	})
	c.waitFor(t, "records", func() bool { return w != nil && w.Acked > 100 })
	return c, w
}

// catchesUp lets a node's disk go on. Its backlog must end, and everything acknowledged must be there.
func catchesUp(t *testing.T, slow *Node, w *Workload) {
	t.Helper()
	slow.release()
	w.Stop()
	w.c.waitFor(t, "everything is acknowledged", w.Settled)
	backlog := &slow.Handle.Node.Backlog
	w.c.waitFor(t, "the backlog has ended", func() bool { return backlog.Bytes.Load() < backlog.Limit && backlog.Unlogged.Load() == 0 })
	if w.Verify(); w.c.Violation != nil {
		t.Error(w.c.Violation)
	}
}
