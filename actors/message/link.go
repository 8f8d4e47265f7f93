package message

import (
	"encoding/json"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// CmdAlterLink changes a cluster link and its topics. It needs feature level 4.
const CmdAlterLink CommandKind = "alter-link"

// AlterLink is the body of CmdAlterLink. Its fields are applied in order and atomically, except that each topic in Follow
// succeeds or fails independently. The reply is a TopicResults for those topics.
type AlterLink struct {
	Name   string               `json:"Name"`
	Create *cluster.ClusterLink `json:"Create,omitempty"`
	// SourceID, if set, must match the link's, since the name may have been reused for another link.
	SourceID string      `json:"SourceID,omitempty"`
	Update   *LinkUpdate `json:"Update,omitempty"`
	Forward  *bool       `json:"Forward,omitempty"`
	Passive  *bool       `json:"Passive,omitempty"`
	// Claim and Release add to and remove from ClusterLink.Copied.
	Claim   []uint64 `json:"Claim,omitempty"`
	Release []uint64 `json:"Release,omitempty"`
	// Forget has items that the source has dropped. They leave ClusterLink.HandedOver, and the source becomes exempt from
	// their revocations. It needs feature level 6.
	Forget []uint64 `json:"Forget,omitempty"`
	// Mirrors changes the mirror state of topics. The link need not exist.
	Mirrors []MirrorChange `json:"Mirrors,omitempty"`
	// Prune deletes orphaned mirrors. Their Revision must be current. It needs feature level 7.
	Prune []MirrorChange `json:"Prune,omitempty"`
	// Discard deletes topics that a drill has promoted, so that the link copies them anew. Their Revision must be current.
	Discard []MirrorChange `json:"Discard,omitempty"`
	Follow  []SourceTopic  `json:"Follow,omitempty"`
	Delete  bool           `json:"Delete,omitempty"`
}

// LinkUpdate changes the settings whose fields are set, and increments the link's revision.
type LinkUpdate struct {
	Source         *cluster.LinkSource   `json:"Source,omitempty"`
	Registry       *cluster.LinkRegistry `json:"Registry,omitempty"` // an empty URL removes the registry
	Topics         *string               `json:"Topics,omitempty"`
	Exclude        *string               `json:"Exclude,omitempty"`
	BytesPerSecond *int64                `json:"BytesPerSecond,omitempty"`
	Paused         *bool                 `json:"Paused,omitempty"`
	AcceptGaps     *string               `json:"AcceptGaps,omitempty"`
	PruneAfterMs   *int64                `json:"PruneAfterMs,omitempty"`
	// Chronik is set if the source has turned out to support links, as after its upgrade.
	Chronik bool `json:"Chronik,omitempty"`
}

// MirrorChange replaces a topic's Mirror with a changed copy. It fails with INVALID_UPDATE_VERSION unless the copy has
// the current Revision. Setting DivergedFrom renames the topic.
type MirrorChange struct {
	Topic string `json:"Topic"`
	// StoredAs distinguishes the topic from an earlier topic with the same name.
	StoredAs kafka.TopicID  `json:"StoredAs"`
	Mirror   cluster.Mirror `json:"Mirror"`
}

// SourceTopic creates a mirror, or updates its partitions, configs and term.
type SourceTopic struct {
	Name       string        `json:"Name"`
	ID         kafka.TopicID `json:"ID"` // zero if the source has no topic ids
	Partitions int32         `json:"Partitions"`
	// ReplicationFactor is the source's. A mirror has at least this cluster's default.
	ReplicationFactor int16 `json:"ReplicationFactor,omitempty"`
	// Configs, unless nil, replaces the configs for which cluster.FollowsSource is true. Other configs apply at creation
	// only.
	Configs map[string]string `json:"Configs,omitempty"`
	Term    wal.Term          `json:"Term"`
	// Replaces is set if the new mirror takes the place of a diverged topic; see cluster.Mirror.
	Replaces *cluster.Cutover `json:"Replaces,omitempty"`
	// FirstGroup is set if it takes the place of a drill's topic. It needs feature level 7.
	FirstGroup wal.GroupID `json:"FirstGroup,omitempty"`
}

// GroupBehind is the error for copied offsets if the group keeps its own offsets, and its own are lower or missing.
const GroupBehind = kerror.OffsetOutOfRange

// OffsetCopy describes group offsets copied from a link's source. A group that keeps its own offsets refuses them with
// NON_EMPTY_GROUP or GroupBehind. A group that has seen a later sync pass refuses them with STALE_CONTROLLER_EPOCH.
type OffsetCopy struct {
	// Term and Began order the sync passes. They are the metadata log's term and a monotonic time on its leader.
	Term  wal.Term `json:"Term"`
	Began int64    `json:"Began"`
	// Reversed is set on a former primary, where every group was once in use.
	Reversed bool `json:"Reversed,omitempty"`
	// Mirrors describes the request's topics, by name, for Mirror.MayBeDiverged.
	Mirrors map[string]*cluster.Mirror `json:"-"`
}

// LinksChanged tells the node's link actor about a new image that has links or mirrors.
type LinksChanged struct{}

// LinkCall is a request to a node's link actor. Name is that of an admin call, or one of package link's own.
type LinkCall struct {
	Name string          `json:"Name"`
	Body json.RawMessage `json:"Body"`
}

// CopySchemasCall is the LinkCall that makes the metadata leader copy a link's schemas now. Its body is the link's name.
const CopySchemasCall = "copy-schemas"

// LinkCallTimeout is how long to wait for an admin call about links.
const LinkCallTimeout = 25 * time.Second

// CopiedSchemas is the answer to CopySchemasCall.
type CopiedSchemas struct {
	// Refused lists the subjects with versions that could not be imported, so their ids may stand for other schemas here.
	Refused []string `json:"refused,omitempty"`
}
