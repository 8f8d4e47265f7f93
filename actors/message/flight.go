package message

import "time"

// Flight is a group's recent rebalance history, as recorded by its coordinator.
type Flight struct {
	Group    string    `json:"group" yaml:"group"`
	Type     string    `json:"type" yaml:"type"`
	State    string    `json:"state" yaml:"state"`
	Epoch    int32     `json:"epoch" yaml:"epoch"` // or a classic group's generation
	Since    time.Time `json:"since" yaml:"since"` // when this coordinator took the group over
	Waiting  []string  `json:"waiting,omitempty" yaml:"waiting,omitempty"`
	Episodes []Episode `json:"rebalances" yaml:"rebalances"` // oldest first
	Dropped  int       `json:"dropped,omitempty" yaml:"dropped,omitempty"`
}

// Episode is one rebalance.
type Episode struct {
	Began time.Time `json:"began" yaml:"began"`
	// TookMs is -1 while the rebalance is under way, and -2 if the coordinator changed meanwhile, so that
	// the time is unknown.
	TookMs  int64    `json:"took_ms" yaml:"took_ms"`
	Epoch   int32    `json:"epoch" yaml:"epoch"`
	Members int      `json:"members" yaml:"members"`
	Type    string   `json:"type" yaml:"type"`
	Why     string   `json:"why" yaml:"why"`
	Also    []string `json:"also,omitempty" yaml:"also,omitempty"` // what happened meanwhile and prolonged it
	Left    int      `json:"left_out,omitempty" yaml:"left_out,omitempty"`
}
