package raftgroup

import "time"

// In the mode all, a producer with five batches in flight may be keeping up, or may have a backlog that will time out. Only a
// test tells them apart: while commits are fast, only the latter still fills its pipeline.

const (
	// pipelineGap is the longest interval between two signs of a pipeline that stays full.
	pipelineGap = 2 * time.Second
	// trialFor is the length of the test. It includes up to a tick until the routes change.
	trialFor = 400 * time.Millisecond
	// backlogSigns is how often the pipeline must fill during the test. Some signs come from batches of before it.
	backlogSigns = 8
	// backlogFor is how long commits stay fast after a backlog, and requestFor after KeepCommitsFast.
	backlogFor, requestFor = 3 * time.Minute, 30 * time.Second
)

// fastCommits decides when the mode all acts like one. All times are monotonic.
type fastCommits struct {
	until            time.Duration
	fullFrom, fullAt time.Duration // the first and the last sign of a full pipeline
	signs            int           // since the test began
}

func (f *fastCommits) pipelineFull(now, tolerance time.Duration) {
	if now < f.until || now-f.fullAt > pipelineGap {
		f.fullFrom = now
	}
	f.fullAt = now
	switch {
	case now < f.until:
		f.signs++
		if f.signs >= backlogSigns {
			f.until = now + backlogFor
		}
	case now-f.fullFrom >= tolerance:
		f.until, f.signs = now+trialFor, 0
	}
}

// PipelineFull reports that a producer cannot send more until a commit. If that lasts for tolerance, the mode all acts like
// one: for a moment, or longer if the producer has a backlog.
func (g *Group) PipelineFull(tolerance time.Duration) {
	if g.routes != nil {
		g.routes.fast.pipelineFull(g.c.Node.Env.Clock.Monotonic(), tolerance)
	}
}

// KeepCommitsFast has the mode all act like one for a while.
func (g *Group) KeepCommitsFast() {
	if g.routes != nil {
		g.routes.fast.until = max(g.routes.fast.until, g.c.Node.Env.Clock.Monotonic()+requestFor)
	}
}
