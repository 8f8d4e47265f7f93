package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ListSurvivors returns one node's replicas of partitions without a leader, for the preview of an unclean election.
// Like DescribeLogDirs, it names partitions of any topic.
var ListSurvivors = &extension.Call[extension.None, SurvivorList]{Name: "list-survivors", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: small}

// SurvivorList answers ListSurvivors.
type SurvivorList struct {
	Survivors []Survivor `json:"survivors"`
}

// Survivor describes the log of a surviving replica. An unclean election compares the Term and Index of the last entry.
type Survivor struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Term      uint64 `json:"term"`
	Index     uint64 `json:"index"`
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
}
