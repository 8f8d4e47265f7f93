package peerlink

import (
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
)

// TableWrite asks a node to put the new records of the partitions that it leads into one file.
type TableWrite struct {
	// Topic, Home, Generation and Version name the state of the table whose positions the node must continue.
	Topic      kafka.TopicID  `json:"Topic"`
	Home       kafka.TopicID  `json:"Home,omitzero"`
	Generation int64          `json:"Generation"`
	Version    int64          `json:"Version"`
	Schema     iceberg.Schema `json:"Schema"`
}

// TableWritten answers TableWrite.
type TableWritten struct {
	// File is nil if there were no rows.
	File *iceberg.DataFile `json:"File,omitempty"`
	// Progress has the positions that have changed, and what to add to the counts.
	Progress cluster.TableProgress `json:"Progress"`
	// Shapes are those of the next records, for which the table lacks columns.
	Shapes []*schema.Shape `json:"Shapes,omitempty"`
	// Backlog says that the node stopped before it had read everything.
	Backlog bool `json:"Backlog,omitempty"`
	// Problem says why a partition could not be read.
	Problem string `json:"Problem,omitempty"`
}

// TableDrain asks a node to wait, at most for Wait, until the tables of some topics have all their records.
type TableDrain struct {
	Topics []kafka.TopicID `json:"Topics"`
	Wait   time.Duration   `json:"Wait"`
}
