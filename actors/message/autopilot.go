package message

import (
	"chronik/protocol/kafka"
	"chronik/wal"
)

// The commands of the autopilot. They need feature level 4.
const (
	CmdAutopilot CommandKind = "autopilot"
	CmdPin       CommandKind = "pin"
)

// AutopilotStep is the body of CmdAutopilot. It is refused unless Term is that of the metadata leader.
type AutopilotStep struct {
	Term wal.Term `json:"Term"`
	// Dead and Alive change cluster.Node.Dead.
	Dead  []kafka.NodeID `json:"Dead,omitempty"`
	Alive []kafka.NodeID `json:"Alive,omitempty"`
	// Retire advances the removal of drained nodes: they are removed from the metadata quorum, and then unregistered.
	Retire []kafka.NodeID  `json:"Retire,omitempty"`
	Moves  []AutopilotMove `json:"Moves,omitempty"`
}

// AutopilotMove reassigns a partition, unless its assignment generation or Pinned has changed since the move was planned.
type AutopilotMove struct {
	Group      wal.GroupID `json:"Group"`
	Generation uint32      `json:"Generation"`
	Pinned     bool        `json:"Pinned"`
	To         []int32     `json:"To"`
	Reason     string      `json:"Reason"`
}

// AutopilotResult answers AutopilotStep with the nodes that changed, and for each move "" or why it was refused.
type AutopilotResult struct {
	Dead    []kafka.NodeID `json:"Dead,omitempty"`
	Alive   []kafka.NodeID `json:"Alive,omitempty"`
	Removed []kafka.NodeID `json:"Removed,omitempty"`
	Refused []string       `json:"Refused,omitempty"`
}

// Pin is the body of CmdPin, which sets cluster.Partition.Pinned.
type Pin struct {
	Topic      string  `json:"Topic"`
	Partitions []int32 `json:"Partitions,omitempty"` // none: all
	Pinned     bool    `json:"Pinned"`
}

// PinResult answers Pin.
type PinResult struct {
	Changed int `json:"Changed"`
}
