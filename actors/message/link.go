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

// AlterLink is the body of CmdAlterLink. Its parts are applied in this order, all or none, except that each of Follow
// succeeds or fails by itself. TopicResults answers those.
type AlterLink struct {
	Name   string               `json:"Name"`
	Create *cluster.ClusterLink `json:"Create,omitempty"`
	// SourceID, if set, must be that of the link: its name may have been used again.
	SourceID string      `json:"SourceID,omitempty"`
	Update   *LinkUpdate `json:"Update,omitempty"`
	Forward  *bool       `json:"Forward,omitempty"`
	Passive  *bool       `json:"Passive,omitempty"`
	// Claim and Release add to and remove from ClusterLink.Copied.
	Claim   []uint64 `json:"Claim,omitempty"`
	Release []uint64 `json:"Release,omitempty"`
	// Forget removes from ClusterLink.HandedOver. It needs feature level 6.
	Forget []uint64 `json:"Forget,omitempty"`
	// Mirrors needs no link.
	Mirrors []MirrorChange `json:"Mirrors,omitempty"`
	// Discard deletes topics that a drill has promoted, so that the link copies them anew. Their Revision must be current.
	Discard []MirrorChange `json:"Discard,omitempty"`
	Follow  []SourceTopic  `json:"Follow,omitempty"`
	Delete  bool           `json:"Delete,omitempty"`
}

// LinkUpdate changes the settings that it has, and raises the link's revision.
type LinkUpdate struct {
	Source         *cluster.LinkSource   `json:"Source,omitempty"`
	Registry       *cluster.LinkRegistry `json:"Registry,omitempty"` // without a URL: none
	Topics         *string               `json:"Topics,omitempty"`
	Exclude        *string               `json:"Exclude,omitempty"`
	BytesPerSecond *int64                `json:"BytesPerSecond,omitempty"`
	Paused         *bool                 `json:"Paused,omitempty"`
	AcceptGaps     *string               `json:"AcceptGaps,omitempty"`
	// Chronik is set if the source has turned out to support links, as after its upgrade.
	Chronik bool `json:"Chronik,omitempty"`
}

// MirrorChange replaces a topic's Mirror with a changed copy. It fails with INVALID_UPDATE_VERSION unless the copy has
// the current Revision. Setting DivergedFrom renames the topic.
type MirrorChange struct {
	Topic string `json:"Topic"`
	// StoredAs tells the topic from an earlier one of its name.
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
	// Configs replaces those for which cluster.FollowsSource holds, unless it is nil. Others apply at creation only.
	Configs map[string]string `json:"Configs,omitempty"`
	Term    wal.Term          `json:"Term"`
	// Replaces is set if the new mirror takes the place of a diverged topic; see cluster.Mirror.
	Replaces *cluster.Cutover `json:"Replaces,omitempty"`
}

// GroupBehind answers copied offsets if the group keeps its own, and those are lower or missing.
const GroupBehind = kerror.OffsetOutOfRange

// OffsetCopy describes offsets that come from a link's source. A group that keeps its own refuses them with
// NON_EMPTY_GROUP or GroupBehind, and one that has seen a later pass with STALE_CONTROLLER_EPOCH.
type OffsetCopy struct {
	// Term, of the metadata log, and Began, a monotonic time of its leader, order the passes.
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

// CopySchemasCall is the LinkCall that has the metadata leader copy a link's schemas now. Its body is the link's name.
const CopySchemasCall = "copy-schemas"

// LinkCallTimeout is how long to wait for an admin call about links.
const LinkCallTimeout = 25 * time.Second

// CopiedSchemas is the answer to CopySchemasCall.
type CopiedSchemas struct {
	// Refused lists the subjects with versions that could not be imported, so their ids may stand for other schemas here.
	Refused []string `json:"refused,omitempty"`
}
