package health

import (
	"fmt"
	"time"

	"chronik/actors/node/health/remedy"
)

// Backup is the state of restore points, which only the metadata leader knows. It is immutable.
type Backup struct {
	Interval time.Duration `json:"interval_ns"` // 0: none are scheduled
	// Newest is the time of the newest point; Pause and Omitted are from its manifest.
	Newest  time.Time     `json:"newest"`
	Pause   time.Duration `json:"pause_ns"`
	Omitted []string      `json:"omitted,omitempty"`
	// Unknown is set if the points could not be listed yet.
	Unknown bool `json:"unknown,omitempty"`
	// Failures is how many scheduled points have failed in a row, and Error the last cause.
	Failures int    `json:"failures"`
	Error    string `json:"error,omitempty"`
	// Verifications lists the points with a known result, oldest first. A new leader knows only the failures.
	Verifications []Verification `json:"verifications,omitempty"`
}

// Verification is the latest result for a restore point. It has either Passed or Problem.
type Verification struct {
	Point   string    `json:"point"`
	Taken   time.Time `json:"taken"`
	Partial bool      `json:"partial,omitempty"`
	Passed  time.Time `json:"passed,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// Overdue returns the BackupOverdue condition of a schedule that fails, or is two intervals behind. waited stands for
// the age of the newest point if there is none.
func (b *Backup) Overdue(now time.Time, waited time.Duration) []Condition {
	age, problem := waited, "there is none yet"
	if b.Unknown {
		problem = "the store cannot be listed"
	} else if !b.Newest.IsZero() {
		age = now.Sub(b.Newest)
		problem = fmt.Sprintf("the newest is %v old", age.Round(time.Second))
	}
	late := age/2 > max(b.Interval, time.Minute) || b.Failures > 0
	if b.Interval == 0 || !late {
		return nil
	}
	if b.Failures > 0 {
		problem += fmt.Sprintf("; attempts fail (%d in a row): %s", b.Failures, b.Error)
	}
	c := Condition{Problem: fmt.Sprintf("a restore point is due every %v, but %s", b.Interval, problem)}
	return []Condition{c.Advise("run %s, which names the cause", remedy.CreateBackup.With())}
}
