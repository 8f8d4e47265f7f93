package admincall

import (
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// LinkStatusRequest asks about one link, or all. Topics is a pattern.
type LinkStatusRequest struct {
	Name   string `json:"name,omitempty"`
	Topics string `json:"topics,omitempty"`
	// Partitions asks for all partitions, not only those with a problem.
	Partitions bool `json:"partitions,omitempty"`
	// Claims asks for LinkInfo.Claims.
	Claims bool `json:"claims,omitempty"`
}

// LinkStatusResponse lists links by name.
type LinkStatusResponse struct {
	Links []LinkInfo `json:"links"`
}

// LinkStatus describes cluster links. It never returns credentials.
var LinkStatus = &extension.Call[LinkStatusRequest, LinkStatusResponse]{Name: "link-status", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: large}

// LinkState summarizes a link.
type LinkState string

// The states of a link.
const (
	LinkActive  LinkState = "active"
	LinkPaused  LinkState = "paused"
	LinkFailing LinkState = "failing" // the source cannot be used
	LinkPassive LinkState = "passive" // this cluster is the primary; nothing is copied
	LinkDeleted LinkState = "deleted" // only read-only topics are left
)

// LinkLag is how far mirrors are behind. -1 means unknown.
type LinkLag struct {
	Records int64 `json:"records"`
	Ms      int64 `json:"ms"`
}

// LinkInfo describes a link.
type LinkInfo struct {
	Name      string    `json:"name"`
	State     LinkState `json:"state"`
	Problem   string    `json:"problem,omitempty"`
	Servers   []string  `json:"servers"`
	SourceID  string    `json:"source_id"`
	Chronik   bool      `json:"chronik"`
	Pattern   string    `json:"pattern,omitempty"`
	Exclude   string    `json:"exclude,omitempty"`
	Registry  string    `json:"registry,omitempty"`
	RateLimit int64     `json:"rate_limit,omitempty"`
	// AcceptGaps is the pattern of `link update --accept-gaps`.
	AcceptGaps string `json:"accept_gaps,omitempty"`
	Forward    bool   `json:"forward,omitempty"`
	// PruneAfterMs is the age of `link update --prune-after`.
	PruneAfterMs int64 `json:"prune_after_ms,omitempty"`
	// FeatureLevel is this cluster's. Releases up to 0.5.0 omit it.
	FeatureLevel cluster.FeatureLevel `json:"feature_level,omitempty"`

	Lag            LinkLag `json:"lag"`
	BytesPerSecond int64   `json:"bytes_per_second"`
	// RemainingMs estimates the time until the mirrors have caught up; -1 if unknown, or if the lag does not shrink.
	RemainingMs int64 `json:"remaining_ms"`

	Topics []LinkTopicInfo `json:"topics"`
	// Orphans has details of the Topics in the state orphaned.
	Orphans []LinkOrphan `json:"orphans,omitempty"`
	// Skipped lists the source's topics that the link selects, but does not mirror.
	Skipped []LinkSkipped  `json:"skipped,omitempty"`
	Syncs   []LinkSyncInfo `json:"syncs,omitempty"`
	// Checklist lists the items to resolve before the topics are promoted, at most MaxChecklist.
	Checklist checklist.List `json:"checklist,omitempty"`
	// Claims needs no feature level: an older metadata leader omits it, which means unknown.
	Claims *LinkClaims `json:"claims,omitempty"`
}

// LinkOrphan describes an orphaned mirror.
type LinkOrphan struct {
	Name           string        `json:"name"`
	ID             kafka.TopicID `json:"id"`
	PartitionCount int           `json:"partition_count"`
	// AgeMs is the time since the link noticed the deletion; -1 if unknown.
	AgeMs int64 `json:"age_ms"`
	// Protection says why the orphan cannot be deleted. HasTable is set if only an operator may delete it.
	Protection string `json:"protection,omitempty"`
	HasTable   bool   `json:"has_table,omitempty"`
}

// LinkClaims distinguishes the items that a link has copied from the cluster's own. The fields are as in
// cluster.ClusterLink.
type LinkClaims struct {
	Passive bool     `json:"passive,omitempty"`
	Copied  []uint64 `json:"copied,omitempty"`
}

// MaxChecklist bounds LinkInfo.Checklist. A promotion checks all items.
const MaxChecklist = 1000

// LinkSkipped is a topic that was left out.
type LinkSkipped struct {
	Topic   string `json:"topic"`
	Problem string `json:"problem"`
}

// SyncOffsets is the Kind of the LinkSyncInfo for group offsets.
const SyncOffsets = "group offsets"

// LinkSyncInfo describes the copying of group offsets, ACLs, schemas, users or quotas.
type LinkSyncInfo struct {
	Kind    string          `json:"kind"`
	Count   int             `json:"count"`
	Last    kafka.Timestamp `json:"last_ms"` // of the last success, or -1
	Problem string          `json:"problem,omitempty"`
	Notes   []string        `json:"notes,omitempty"`
}

// PromotionCanceled is the Failure that needs no attention.
const PromotionCanceled = "canceled by an operator"

// LinkTopicInfo describes a topic that is or was a mirror.
type LinkTopicInfo struct {
	Name           string              `json:"name"`
	State          cluster.MirrorState `json:"state"`
	PartitionCount int                 `json:"partition_count"`
	Lag            LinkLag             `json:"lag"`
	Stopped        int                 `json:"stopped,omitempty"` // partitions
	Problem        string              `json:"problem,omitempty"`
	OmittedConfigs []string            `json:"omitted_configs,omitempty"`
	// SourceDeleted says that the source has deleted the topic, whether or not it has reused the name.
	SourceDeleted bool `json:"source_deleted,omitempty"`
	// StorageID tells the topic from an earlier copy of the same source topic.
	StorageID kafka.TopicID `json:"storage_id,omitzero"`
	// Expired counts the offsets that the first copy skipped, because the source had deleted them.
	Expired int64 `json:"expired,omitempty"`

	// Waiting says what a promotion or switchover waits for; it is empty unless one is under way. Failure says why the
	// last one fell back.
	Waiting string `json:"waiting,omitempty"`
	Failure string `json:"failure,omitempty"`
	Forced  bool   `json:"forced,omitempty"`
	Drill   bool   `json:"drill,omitempty"`
	// FencePending is set after a forced promotion until the old primary is fenced.
	FencePending bool `json:"fence_pending,omitempty"`
	// Stranded counts the source's offsets beyond the point of promotion, which were not mirrored.
	Stranded int64 `json:"stranded,omitempty"`
	// DivergedFrom is the former name of a topic that was renamed because it diverged from the source.
	DivergedFrom string `json:"diverged_from,omitempty"`

	Partitions []LinkPartitionInfo `json:"partitions,omitempty"`
}

// LinkPartitionInfo describes a partition; -1 means unknown. For a promoted or diverged topic, the values are those at
// the promotion.
type LinkPartitionInfo struct {
	Partition int32           `json:"partition"`
	Leader    kafka.NodeID    `json:"leader"`
	End       kafka.Offset    `json:"end"`
	SourceEnd kafka.Offset    `json:"source_end"`
	Contact   kafka.Timestamp `json:"contact_ms"`
	Lag       LinkLag         `json:"lag"`
	Problem   string          `json:"problem,omitempty"`
	Stopped   bool            `json:"stopped,omitempty"`
	// FirstCopy is set until the partition has caught up once. Until then it restarts when records expire at the source.
	FirstCopy bool `json:"first_copy,omitempty"`

	Aborted []cluster.AbortedTransaction `json:"aborted,omitempty"`
}
