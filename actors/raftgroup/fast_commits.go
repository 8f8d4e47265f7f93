package raftgroup

import "time"

// In the mode all, a producer whose pipeline is full may be keeping up, or may have a backlog that will time out. A trial tells
// them apart: commits are fast for a moment, and only the latter goes on filling its pipeline.

const (
	// pipelineGap is the longest interval between two reports of a pipeline that stays full.
	pipelineGap = 2 * time.Second
	// Reports in the first trialSettles of a trial do not count, since the routes change only at a tick.
	trialFor, trialSettles = 450 * time.Millisecond, 150 * time.Millisecond
	// backlogReports within trialFor, while commits are fast, prove a backlog.
	backlogReports = 6
	// backlogFor is how long commits stay fast after a backlog, and requestFor after KeepCommitsFast.
	backlogFor, requestFor = 3 * time.Minute, 30 * time.Second
)

// TrialSchedule says when a full pipeline causes a trial: once it has lasted for After, at the next multiple of Every on the
// node's clock. Partitions need the same moment, since a producer's requests wait for all of them.
type TrialSchedule struct{ After, Every time.Duration }

// fastCommits decides when the mode all acts like one. All times are monotonic.
type fastCommits struct {
	until, trialAt   time.Duration
	fullFrom, fullAt time.Duration // the first and the last report of a full pipeline
	reports          int           // since countedFrom
	countedFrom      time.Duration
}

func (f *fastCommits) active(now time.Duration) bool {
	return now < f.until || (f.trialAt > 0 && now >= f.trialAt && now < f.trialAt+trialFor)
}

func (f *fastCommits) pipelineFull(now time.Duration, s TrialSchedule) {
	if now < f.until || now-f.fullAt > pipelineGap {
		f.fullFrom = now
	}
	f.fullAt = now
	if !f.active(now) {
		next := now.Truncate(s.Every) + s.Every
		if now-f.fullFrom >= s.After && (f.trialAt <= now || next < f.trialAt) {
			f.trialAt = next
		}
		return
	}
	settling := now >= f.until && now < f.trialAt+trialSettles
	if settling {
		return
	}
	if now-f.countedFrom > trialFor {
		f.reports, f.countedFrom = 0, now
	}
	f.reports++
	if f.reports >= backlogReports {
		f.until = now + backlogFor
	}
}

// PipelineFull reports that a producer cannot send more until a commit.
func (g *Group) PipelineFull(s TrialSchedule) {
	if g.routes != nil {
		g.routes.fast.pipelineFull(g.c.Node.Env.Clock.Monotonic(), s)
	}
}

// KeepCommitsFast has the mode all act like one for a while.
func (g *Group) KeepCommitsFast() {
	if g.routes != nil {
		g.routes.fast.until = max(g.routes.fast.until, g.c.Node.Env.Clock.Monotonic()+requestFor)
	}
}
