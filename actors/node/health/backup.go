package health

import "time"

// Backup is the state of restore points, which only the metadata leader knows. It is immutable.
type Backup struct {
	Interval time.Duration `json:"interval_ns"` // 0: none are scheduled
	// Newest is the time of the newest point; Pause and Omitted are from its manifest.
	Newest  time.Time     `json:"newest"`
	Pause   time.Duration `json:"pause_ns"`
	Omitted []string      `json:"omitted,omitempty"`
	// Unknown says that the points could not be listed yet.
	Unknown bool `json:"unknown,omitempty"`
	// Failures is how many scheduled points have failed in a row, and Error the last cause.
	Failures int    `json:"failures"`
	Error    string `json:"error,omitempty"`
}
