package message

import (
	"time"

	"chronik/protocol/kafka"
)

// Fault is a failure that an operator injects.
type Fault struct {
	ID        int           `json:"id"`
	Kind      string        `json:"kind"`
	Partition string        `json:"partition,omitempty"` // TOPIC-P
	Node      *kafka.NodeID `json:"node,omitempty"`      // at the other end of the link
	Direction string        `json:"direction,omitempty"` // seen from this node: to, from, both
	Delay     Span          `json:"delay,omitempty"`
	Requests  int64         `json:"requests,omitempty"` // per second
	Bytes     int64         `json:"bytes,omitempty"`    // per second
	For       Span          `json:"for"`
	Began     time.Time     `json:"began"`
	Ends      time.Time     `json:"ends"`
}

// Span is a duration that is written as text in JSON: 30s, 5m.
type Span time.Duration

func (s Span) String() string { return time.Duration(s).String() }

// MarshalText implements encoding.TextMarshaler.
func (s Span) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Span) UnmarshalText(b []byte) error {
	d, err := time.ParseDuration(string(b))
	*s = Span(d)
	return err
}

// AddFault asks the fault keeper to begin a fault. The keeper sets ID, Began and Ends.
type AddFault struct {
	ReplyTo
	Fault Fault
}

// RemoveFaults ends a fault, or with ID 0 all of them.
type RemoveFaults struct {
	ReplyTo
	ID int
}

// ListFaults asks for the active faults.
type ListFaults struct{ ReplyTo }

// FaultsReply answers AddFault, RemoveFaults and ListFaults. Why is the reason of a refusal, or "". Unknown
// is for refusals: what the request refers to does not exist. Faults lists the fault that began, those that
// ended, or those that are active.
type FaultsReply struct {
	Answered
	Why     string
	Unknown bool
	Faults  []Fault
}

// FillDisk makes the WAL writer treat the disk as full, or ends that.
type FillDisk struct{ Full bool }
