package admincall

import (
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/lag"
)

// LagFacts returns what one node knows about why groups are behind. It omits the groups and topics that the caller may
// not describe.
var LagFacts = &extension.Call[LagFactsRequest, NodeLagFacts]{Name: "lag-facts", Via: extension.Shared, Limit: large}

// LagFactsRequest names what to report. Every field is optional.
type LagFactsRequest struct {
	Groups     []string           `json:"groups,omitempty"` // for Expired
	Partitions map[string][]int32 `json:"partitions,omitempty"`
	// Explain names the group for Progress and Fetchers, and Clients are its members.
	Explain *string     `json:"explain,omitempty"`
	Clients []LagClient `json:"clients,omitempty"`
}

// LagClient identifies a consumer's connections: a fetch does not name its group or member.
type LagClient struct {
	ID   string `json:"id"`
	Host string `json:"host"`
}

// NodeLagFacts answers LagFactsRequest.
type NodeLagFacts struct {
	// Counts is false below feature level 8, where it is unknown which records have expired.
	Counts     bool             `json:"counts,omitempty"`
	Expired    []ExpiredCount   `json:"expired,omitempty"`
	Partitions []PartitionFacts `json:"partitions,omitempty"` // those that the node leads
	// Fetchers covers only connections that fetch topics which the caller may describe. It omits the clients about which
	// the node cannot tell.
	Fetchers []Fetcher `json:"fetchers,omitempty"`

	// Only the coordinator has these.
	Progress []message.PartitionProgress `json:"progress,omitempty"`
	Consumed map[string]float64          `json:"consumed,omitempty"` // offsets per second, by topic
	History  []LagPoint                  `json:"history,omitempty"`  // empty if it covers a hidden topic
	// CommitIntervalMs is 0 unless consumers keep committing without joining the group.
	CommitIntervalMs int64 `json:"commit_interval_ms,omitempty"`
	// KeepsUp and JoinsWithoutCommit are as in message.DescribeLagReply.
	KeepsUp            []string `json:"keeps_up,omitempty"`
	JoinsWithoutCommit int      `json:"joins_without_commit,omitempty"`
	// OffsetsLeftMs is the time until the offsets expire; 0 unless the group is idle.
	OffsetsLeftMs int64 `json:"offsets_left_ms,omitempty"`
	// AllVisible is set if the caller may describe all topics of the group. Otherwise Fetchers may lack its connections.
	AllVisible bool `json:"all_visible,omitempty"`
}

// ExpiredCount is the number of a topic's records that expired before a group had read them.
type ExpiredCount struct {
	Group   string `json:"group"`
	Topic   string `json:"topic"`
	Records int64  `json:"records"`
	// Discarded counts the records that a share group gave up at its delivery limit.
	Discarded int64 `json:"discarded,omitempty"`
	// LostIn has the partitions of Records.
	LostIn []int32 `json:"lost_in,omitempty"`
	// CountedTo has, by partition, the offset below which records are part of Records, or were acknowledged.
	CountedTo map[int32]int64 `json:"counted_to,omitempty"`
}

// PartitionFacts describes a partition's retention, and its oldest open transaction.
type PartitionFacts struct {
	Topic       string           `json:"topic"`
	Partition   int32            `json:"partition"`
	LogStart    int64            `json:"log_start"`
	Retention   lag.Retention    `json:"retention"`
	RetentionMs int64            `json:"retention_ms"` // -1 if records do not expire by age
	Transaction *OpenTransaction `json:"transaction,omitempty"`
}

// OpenTransaction is the transaction at which read_committed consumers of a partition stop.
type OpenTransaction struct {
	ProducerID int64 `json:"producer_id"`
	Offset     int64 `json:"offset"`
	AgeMs      int64 `json:"age_ms"` // a lower bound
}

// Fetcher sums up the open connections of a client on one node.
type Fetcher struct {
	LagClient
	IdleMs        int64 `json:"idle_ms"` // since the last fetch; -1 if none of them has fetched
	ReadCommitted bool  `json:"read_committed,omitempty"`
	// ThrottledIn has the topics in which a quota throttles the client. Applications may share a client id and a host, so
	// it omits a topic that another principal fetches unthrottled.
	ThrottledIn []string `json:"throttled_in,omitempty"`
}

// LagPoint is a group's lag at the end of a minute.
type LagPoint struct {
	TimeMs int64 `json:"time_ms"`
	Lag    int64 `json:"lag"`
}

// AcknowledgeExpired resets a group's counts of expired records. It also needs Describe on each topic.
var AcknowledgeExpired = &extension.Call[AcknowledgeRequest, extension.None]{Name: "acknowledge-expired", Via: extension.Shared,
	Limit: large, Needs: []extension.Need[AcknowledgeRequest]{
		{Operation: acl.Read, Resource: acl.Group, Name: func(r *AcknowledgeRequest) string { return r.Group }}}}

// AcknowledgeRequest has, by topic and partition, the offsets below which expired records are not to be counted any more.
// An offset counts only up to the log start, so it must be sent to the partition's leader. A topic needs no offsets.
type AcknowledgeRequest struct {
	Group  string                     `json:"group"`
	Topics map[string]map[int32]int64 `json:"topics"`
}
