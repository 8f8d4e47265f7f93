package background

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"
)

// TaskKind is a kind of long-running work. The values appear in JSON and in metrics, and are never renamed.
type TaskKind string

// The kinds of tasks.
const (
	CopyTask         TaskKind = "replica-copy"
	CompactionTask   TaskKind = "compaction"
	ScrubTask        TaskKind = "scrub"
	ErasureTask      TaskKind = "erasure"
	UploadTask       TaskKind = "upload"
	BackupTask       TaskKind = "backup"
	VerificationTask TaskKind = "verification"
	RestoreTask      TaskKind = "restore"

	DefragmentationTask TaskKind = "defragmentation"
)

// Unknown stands for a total, rate or time that is not known yet.
const Unknown = -1

const (
	// stallAfter is how long a task may make no progress before it counts as behind.
	stallAfter = 10 * time.Minute
	// A rate is averaged over the last one to two rateWindows. It is unknown for the first minSample.
	rateWindow, minSample = 30 * time.Second, time.Second
	// maxTimeLeft keeps an estimate within the range of a Duration.
	maxTimeLeft = 100 * 365 * 24 * time.Hour
)

// Progress is an owner's report on all work of one kind on its node.
type Progress struct {
	// Done and Total are bytes. Done includes resumed work; Total may be Unknown, and may grow.
	Done  int64 `json:"done_bytes"`
	Total int64 `json:"total_bytes"`
	// Reused is the part of Done that earlier work has saved. It does not count towards the rate.
	Reused int64 `json:"-"`
	// Detail is a short text for people, such as "4 partitions copying, 180 waiting".
	Detail string `json:"detail,omitempty"`
	// Behind says why the task does not keep up. It is empty if it does.
	Behind string `json:"behind,omitempty"`
}

// Task is the state of a running task.
type Task struct {
	Kind TaskKind `json:"kind"`
	Progress
	// Rate and TimeLeft may be Unknown.
	Rate     int64         `json:"bytes_per_second"`
	TimeLeft time.Duration `json:"time_left_ns"`
}

// Tasks holds the progress of a node's long-running work, one entry per kind. Each kind has one owner. The zero value
// is empty. It is safe for concurrent use. All times are monotonic.
type Tasks struct {
	mu      sync.Mutex
	running map[TaskKind]*tracker
}

type sample struct {
	at   time.Duration
	done int64
}

type tracker struct {
	Progress
	older, newer sample
	advancedAt   time.Duration
}

// Report starts or updates a task.
func (t *Tasks) Report(now time.Duration, kind TaskKind, p Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == nil {
		t.running = map[TaskKind]*tracker{}
	}
	current := sample{now, p.Done - p.Reused}
	task := t.running[kind]
	if task == nil || p.Done < task.Done {
		t.running[kind] = &tracker{Progress: p, older: current, newer: current, advancedAt: now}
		return
	}
	if p.Done > task.Done {
		task.advancedAt = now
	}
	if now-task.newer.at >= rateWindow {
		task.older, task.newer = task.newer, current
	}
	task.Progress = p
}

// End removes a task that has no work left.
func (t *Tasks) End(kind TaskKind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.running, kind)
}

// List returns the running tasks, ordered by kind.
func (t *Tasks) List(now time.Duration) (all []Task) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for kind, task := range t.running {
		all = append(all, task.describe(now, kind))
	}
	slices.SortFunc(all, func(a, b Task) int { return cmp.Compare(a.Kind, b.Kind) })
	return all
}

func (t *tracker) describe(now time.Duration, kind TaskKind) Task {
	out := Task{Kind: kind, Progress: t.Progress, Rate: Unknown, TimeLeft: Unknown}
	idle := now - t.advancedAt
	if elapsed := now - t.older.at; idle >= 2*rateWindow {
		out.Rate = 0
	} else if elapsed >= minSample {
		out.Rate = int64(float64(max(t.Done-t.Reused-t.older.done, 0)) / elapsed.Seconds())
	}
	if out.Rate > 0 && t.Total != Unknown {
		seconds := float64(max(t.Total-t.Done, 0)) / float64(out.Rate)
		out.TimeLeft = time.Duration(min(seconds, maxTimeLeft.Seconds()) * float64(time.Second))
	}
	if out.Behind == "" && idle >= stallAfter {
		out.Behind = fmt.Sprintf("no progress for %v", idle.Truncate(time.Minute))
	}
	return out
}
