package restore

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"chronik/actors"
	"chronik/actors/node/background"
	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Progress is logged every logEvery, with at most maxErrorLines errors in between.
const (
	logEvery      = 10 * time.Second
	maxErrorLines = 10
)

var (
	errNoStore  = errors.New("this node was started without --object-store")
	errNoSecret = errors.New("the cluster was secured, so its nodes must authenticate each other; give all of them " +
		"the same CHRONIK_CLUSTER_SECRET")
	errUnsecured = fmt.Errorf("the cluster was secured, but this point was taken without a backup key, so the restored "+
		"cluster would be open to everyone; keep clients away, add --restore-unsecured, and run %s again", remedy.Secure.With())
)

// status is what a node has left to download.
type status struct {
	replicas, failed int
	bytes            int64 // of the replicas whose points are loaded
	text             string
}

// Progress shows a node's downloads in its log, its metrics and /readyz. Only Text may be called from outside the restorer.
type Progress struct {
	status atomic.Pointer[status]

	total     int   // replicas since the node last had none to download
	doneBytes int64 // size of the finished downloads
	logged    time.Duration
	errors    int // errors since progress was last logged
}

// Text describes the downloads that are left, or is "".
func (p *Progress) Text() string {
	if s := p.status.Load(); s != nil {
		return s.text
	}
	return ""
}

func (p *Progress) register(node *actors.Node) {
	p.status.Store(&status{})
	m := node.Metrics
	m.NewGauge("chronik_restore_replicas_pending", func() float64 { return float64(p.status.Load().replicas) })
	m.NewGauge("chronik_restore_replicas_failed", func() float64 { return float64(p.status.Load().failed) })
	m.NewGauge("chronik_restore_pending_bytes", func() float64 { return float64(p.status.Load().bytes) })
	m.NewGauge("chronik_restore_partitions_dependent", func() float64 {
		return float64(len(seeded(node.View.Image())))
	})
}

func (p *Progress) added()           { p.total++ }
func (p *Progress) finished(t *task) { p.doneBytes += t.log.bytes() }

// failed logs why a download has failed.
func (p *Progress) failed(node *actors.Node, t *task) {
	p.errors++
	if p.errors > maxErrorLines {
		return
	}
	if objectstore.Retriable(t.err) {
		node.Env.Log.Warn("cannot download from the restore point; will retry",
			"partition", t.birth.Name, "error", t.err)
		return
	}
	node.Env.Log.Error("restore stopped; the partition stays offline until the cause is repaired",
		"partition", t.birth.Name, "point", t.seed.Point, "error", t.err)
}

// maxStopped bounds health.Downloads.Stopped.
const maxStopped = 64

func (p *Progress) publish(node *actors.Node, tasks map[wal.GroupID]*task) {
	if p.total == 0 {
		return
	}
	now := node.Env.Clock.Monotonic()
	if len(tasks) == 0 {
		node.Env.Log.Info("restore downloads ended", "replicas", p.total, "bytes", p.doneBytes)
		p.status.Store(&status{})
		node.Health.Downloads.Store(nil)
		node.Tasks.End(background.RestoreTask)
		node.Health.Conditions.Clear(health.RestoreIncomplete, health.DownloadSubject)
		p.total = 0
		p.doneBytes = 0
		p.logged = 0
		p.errors = 0
		return
	}
	s, done := &status{replicas: len(tasks)}, p.doneBytes
	var problem *task
	sized := true
	stopped := map[string]string{}
	for _, g := range sortedGroups(tasks) {
		t := tasks[g]
		sized = sized && t.log != nil
		if t.log != nil {
			done, s.bytes = done+t.at.Bytes, s.bytes+t.log.bytes()-t.at.Bytes
		}
		if t.err != nil {
			s.failed++
			if problem == nil || objectstore.Retriable(problem.err) {
				problem = t
			}
			if restorepoint.Damaged(t.err) && len(stopped) < maxStopped {
				stopped[kafka.TopicID(t.birth.Topic).String()] = fmt.Sprintf("%s: %v", t.birth.Name, t.err)
			}
		}
	}
	s.text = fmt.Sprintf("%d of %d replicas, %s of %s", p.total-len(tasks), p.total,
		budget.Size(done), budget.Size(done+s.bytes))
	if problem != nil {
		s.text += fmt.Sprintf("; %d failed, such as %s: %v", s.failed, problem.birth.Name, problem.err)
	}
	p.status.Store(s)
	report := background.Progress{Done: done, Total: background.Unknown,
		Detail: fmt.Sprintf("%d of %d replicas restored, %d failing", p.total-len(tasks), p.total, s.failed)}
	if sized {
		report.Total = done + s.bytes
	}
	node.ReportTask(background.RestoreTask, report)
	if problem != nil && (!objectstore.Retriable(problem.err) || problem.retry.Last() == lastRetry) {
		node.Health.Conditions.Raise(health.RestoreIncomplete,
			health.DownloadFailure(fmt.Sprintf("cannot restore %s: %v", problem.birth.Name, problem.err)))
	} else {
		node.Health.Conditions.Clear(health.RestoreIncomplete, health.DownloadSubject)
	}
	node.Health.Downloads.Store(&health.Downloads{Progress: s.text, Stopped: stopped,
		Failed: problem != nil && !objectstore.Retriable(problem.err)})
	if p.logged == 0 || now-p.logged >= logEvery {
		node.Env.Log.Info("restoring", "progress", s.text)
		p.logged, p.errors = now, 0
	}
}
