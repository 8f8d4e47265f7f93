package segmentio

import (
	"maps"
	"time"

	"chronik/wal"
)

const (
	// moreRoom is how many bytes more must be free before a compaction that ran out of space is tried again.
	moreRoom = 16 << 20
	// tryAnyway is after how long it is tried again in any case: less may be left of the log by then.
	tryAnyway = time.Hour
)

// shortage says when a compaction ran out of space, how much was free when it began, and when it was last requested.
type shortage struct {
	at, asked time.Duration
	free      int64
}

// hopeless reports whether a compaction would only run out of space again.
func (c *Cleaner) hopeless(g wal.GroupID) bool {
	s, short := c.short[g]
	if !short {
		return false
	}
	s.asked = c.node.Env.Clock.Monotonic()
	c.short[g] = s
	free, _ := c.node.Env.FS.Free(c.node.DataDir)
	return free < s.free+moreRoom && s.asked-s.at < tryAnyway
}

// noRoom records that a compaction ran out of space.
func (c *Cleaner) noRoom(job *compaction) {
	if _, told := c.short[job.Job.Group]; !told {
		c.node.Env.Log.Warn("compaction postponed: not enough disk space",
			"raft_group", uint64(job.Job.Group), "free_bytes", job.free)
	}
	now := c.node.Env.Clock.Monotonic()
	c.short[job.Job.Group] = shortage{now, now, job.free}
}

// forgetShortages drops the logs whose replicas no longer ask for a compaction.
func (c *Cleaner) forgetShortages(now time.Duration) {
	maps.DeleteFunc(c.short, func(_ wal.GroupID, s shortage) bool { return now-s.asked-time.Minute > c.node.Config().CleanerBackoff })
}
