package copyqueue

import (
	"fmt"
	"time"

	"chronik/actors"
	"chronik/actors/node/background"
	"chronik/actors/node/budget"
	"chronik/wal"
)

const (
	// growthWindow is the time over which the growth of waiting copies is measured. Leaders report it every 15 s.
	growthWindow = 30 * time.Second
	// behindAfter is how long partitions may grow faster than they are copied before the task is behind.
	behindAfter = 10 * time.Minute
	losingText  = "partitions grow faster than they are copied"
)

// progress sums up the node's copies since the queue was last empty.
type progress struct {
	done int64
	// grown is what producers have added to known copies in the current window, at whose start done was doneBefore.
	grown, doneBefore int64
	elapsed           time.Duration // of the window
	losing            time.Duration // the length of the latest windows in which more was added than copied
}

// count adds a copy's bytes that have not counted yet.
func (p *progress) count(e *entry) {
	p.done += max(e.Done-e.counted, 0)
	e.counted = max(e.counted, e.Done)
}

// report publishes the task. It is called every tickEvery.
func (p *progress) report(node *actors.Node, copies map[wal.GroupID]*entry) {
	p.elapsed += tickEvery
	if p.elapsed >= growthWindow {
		p.closeWindow(node)
	}
	out := background.Progress{Done: p.done, Total: p.done}
	running, retried := 0, 0
	guessed, planned := false, false
	for _, e := range copies {
		out.Total += e.Left
		guessed = guessed || e.Guessed
		planned = planned || e.planned
		if e.reserved > 0 {
			running++
		}
		if e.failures > 0 {
			retried++
		}
	}
	if guessed {
		out.Total = background.Unknown
	}
	out.Detail = fmt.Sprintf("partitions: %d copying, %d waiting", running, len(copies)-running)
	if retried > 0 {
		out.Detail += fmt.Sprintf("; %d of them after a failure", retried)
	}
	if planned {
		out.Detail += fmt.Sprintf("; autopilot.move.bytes.per.second allows %s/s", budget.Size(node.Config().Autopilot.MoveRate))
	}
	if p.losing >= behindAfter {
		out.Behind = losingText
	} else if p.losing > 0 {
		out.Detail += "; " + losingText
	}
	node.ReportTask(background.CopyTask, out)
}

func (p *progress) closeWindow(node *actors.Node) {
	node.Background.Need(background.CopyIn, 2*p.grown/int64(growthWindow/time.Second))
	p.losing += growthWindow
	if p.grown <= p.done-p.doneBefore {
		p.losing = 0
	}
	*p = progress{done: p.done, doneBefore: p.done, losing: p.losing}
}

func (p *progress) end(node *actors.Node) {
	*p = progress{}
	node.Background.Need(background.CopyIn, 0)
	node.Tasks.End(background.CopyTask)
}
