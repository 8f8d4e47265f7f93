package segmentio

import (
	"time"

	"chronik/wal"
)

const (
	// moreRoom is how many bytes more must be free before a compaction that ran out of space is tried again.
	moreRoom = 16 << 20
	// tryAnyway is after how long it is tried again in any case: less may be left of the log by then.
	tryAnyway = time.Hour
)

// shortage says when a compaction ran out of space, and how much was free when it began.
type shortage struct {
	at   time.Duration
	free int64
}

// hopeless reports whether a compaction would only run out of space again.
func (c *Cleaner) hopeless(g wal.GroupID) bool {
	s, short := c.short[g]
	c.free, _ = c.node.Env.FS.Free(c.node.DataDir)
	return short && c.free < s.free+moreRoom && c.node.Env.Clock.Monotonic()-s.at < tryAnyway
}

// noRoom records that a compaction ran out of space.
func (c *Cleaner) noRoom(g wal.GroupID) {
	if _, told := c.short[g]; !told {
		c.node.Env.Log.Warn("compaction postponed: not enough disk space",
			"raft_group", uint64(g), "free_bytes", c.free)
	}
	c.short[g] = shortage{c.node.Env.Clock.Monotonic(), c.free}
}
