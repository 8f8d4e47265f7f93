package admincall

import (
	"fmt"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// Any broker serves the calls about cluster links. After NOT_CONTROLLER or REQUEST_TIMED_OUT they can be repeated. An
// unknown link is RESOURCE_NOT_FOUND.

func linkTarget(name, format string, args ...any) extension.Target {
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName,
		Detail: fmt.Sprintf("link=%.64q ", name) + fmt.Sprintf(format, args...)}
}

// LinkCreateRequest holds the fields of a cluster.ClusterLink that the operator sets.
type LinkCreateRequest struct {
	Name           string                `json:"name"` // optional in a dry run
	Source         cluster.LinkSource    `json:"source"`
	Topics         string                `json:"topics,omitempty"`
	Exclude        string                `json:"exclude,omitempty"`
	Registry       *cluster.LinkRegistry `json:"registry,omitempty"`
	BytesPerSecond int64                 `json:"bytes_per_second,omitempty"`
	DryRun         bool                  `json:"dry_run,omitempty"`
}

// LinkPlan describes the source cluster of a new link, and the topics that the link selects.
type LinkPlan struct {
	SourceID string          `json:"source_id"`
	Chronik  bool            `json:"chronik"`
	Topics   []LinkPlanTopic `json:"topics"`
	// Links names the existing links to the same source. A dry run includes their checklists.
	Links []string `json:"links,omitempty"`
	// Previewed and Checklist are set in a dry run, except by older releases.
	Previewed bool           `json:"previewed,omitempty"`
	Checklist checklist.List `json:"checklist,omitempty"`
}

// LinkPlanTopic is a topic that a link selects.
type LinkPlanTopic struct {
	Name              string `json:"name"`
	Partitions        int32  `json:"partitions"`
	ReplicationFactor int16  `json:"replication_factor"` // in this cluster
	// Existing marks a read-only topic that already exists here, and that the link resumes mirroring.
	Existing bool `json:"existing,omitempty"`
	// Demoted marks a writable topic that becomes read-only, since the source has taken it over.
	Demoted bool `json:"demoted,omitempty"`
	// Problem says why the topic is not mirrored.
	Problem string `json:"problem,omitempty"`
	// OmittedConfigs are set at the source, and not copied: "NAME=VALUE".
	OmittedConfigs []string `json:"omitted_configs,omitempty"`
}

// LinkCreate connects to the source, and creates a link and its mirrors. Repeating it with equal settings succeeds.
var LinkCreate = &extension.Call[LinkCreateRequest, LinkPlan]{Name: "link-create", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-create", Limit: large,
	Target: func(r *LinkCreateRequest) extension.Target {
		return linkTarget(r.Name, "source=%.255q topics=%.255q exclude=%.255q dry-run=%v", fmt.Sprint(r.Source.Servers), r.Topics,
			r.Exclude, r.DryRun)
	}}

// LinkUpdateRequest changes the settings whose fields are not nil. The connection to a new source is tested first. Source
// and Registry replace the credentials too, so that stored credentials are never sent to a new address.
type LinkUpdateRequest struct {
	Name           string                `json:"name"`
	Source         *cluster.LinkSource   `json:"source,omitempty"`
	Registry       *cluster.LinkRegistry `json:"registry,omitempty"` // an empty URL removes the registry
	Topics         *string               `json:"topics,omitempty"`   // existing mirrors stay
	Exclude        *string               `json:"exclude,omitempty"`
	BytesPerSecond *int64                `json:"bytes_per_second,omitempty"`
	// Paused set to false also retries stopped partitions.
	Paused *bool `json:"paused,omitempty"`
	// AcceptGaps replaces cluster.ClusterLink.AcceptGaps.
	AcceptGaps *string `json:"accept_gaps,omitempty"`
	// PruneAfterMs replaces cluster.ClusterLink.PruneAfterMs.
	PruneAfterMs *int64 `json:"prune_after_ms,omitempty"`
}

// LinkUpdate changes, pauses or resumes a link.
var LinkUpdate = &extension.Call[LinkUpdateRequest, extension.None]{Name: "link-update", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-update", Limit: large,
	Target: func(r *LinkUpdateRequest) extension.Target {
		t := linkTarget(r.Name, "new-source=%v new-registry=%v", r.Source != nil, r.Registry != nil)
		if r.Source != nil {
			t.Detail += fmt.Sprintf(" source=%.255q", fmt.Sprint(r.Source.Servers))
		}
		if r.Topics != nil {
			t.Detail += fmt.Sprintf(" topics=%.255q", *r.Topics)
		}
		if r.Exclude != nil {
			t.Detail += fmt.Sprintf(" exclude=%.255q", *r.Exclude)
		}
		if r.BytesPerSecond != nil {
			t.Detail += fmt.Sprint(" rate=", *r.BytesPerSecond)
		}
		if r.AcceptGaps != nil {
			t.Detail += fmt.Sprintf(" accept-gaps=%.200q", *r.AcceptGaps)
		}
		if r.PruneAfterMs != nil {
			t.Detail += fmt.Sprint(" prune-after-ms=", *r.PruneAfterMs)
		}
		if r.Paused != nil {
			t.Detail += fmt.Sprint(" paused=", *r.Paused)
		}
		return t
	}}

// LinkName names a link.
type LinkName struct {
	Name string `json:"name"`
}

// LinkTopics lists the topics that a call applies to.
type LinkTopics struct {
	Topics []string `json:"topics"`
}

// LinkDelete deletes a link, and returns the topics that stay read-only.
var LinkDelete = &extension.Call[LinkName, LinkTopics]{Name: "link-delete", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-delete", Limit: small,
	Target: func(r *LinkName) extension.Target { return linkTarget(r.Name, "deleted") }}

// LinkForwardRequest starts or stops forwarding. Without a pattern in Topics, it applies to future mirrors too.
type LinkForwardRequest struct {
	Name   string `json:"name"`
	Topics string `json:"topics,omitempty"`
	Stop   bool   `json:"stop,omitempty"`
}

// LinkForward makes mirrors pass writes on to the source.
var LinkForward = &extension.Call[LinkForwardRequest, LinkTopics]{Name: "link-forward", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-forward", Limit: large,
	Target: func(r *LinkForwardRequest) extension.Target {
		return linkTarget(r.Name, "topics=%.255q stop=%v", r.Topics, r.Stop)
	}}

// LinkPromoteRequest starts the promotion of the topics that match a pattern, or of all. They are promoted together.
type LinkPromoteRequest struct {
	Name   string `json:"name"`
	Topics string `json:"topics,omitempty"`
	// FenceSource stops writes at the source: on Kafka with an ACL. KeepReadable first lets everyone read the topics
	// that have no ACL there, as allow.everyone.if.no.acl.found did.
	FenceSource  bool `json:"fence_source,omitempty"`
	KeepReadable bool `json:"keep_readable,omitempty"`
	// QuietMs is how long the source's end offsets must stay unchanged; 0 selects the default.
	QuietMs int64 `json:"quiet_ms,omitempty"`
	// Force does not wait for the source. A Chronik source is fenced when it returns, unless NoFence is set.
	Force   bool `json:"force,omitempty"`
	NoFence bool `json:"no_fence,omitempty"`
	// Switchover makes the source the standby. Reverse is how it connects to this cluster; it can be left out if the
	// source has such a link.
	Switchover bool                `json:"switchover,omitempty"`
	Reverse    *cluster.LinkSource `json:"reverse,omitempty"`
	// Accept names the checklist items that may remain unresolved.
	Accept []string `json:"accept,omitempty"`
	// Cancel aborts the promotions that can still be rolled back.
	Cancel bool `json:"cancel,omitempty"`
}

// LinkPromote returns the selected topics, including promoted ones. LinkStatus shows the progress.
var LinkPromote = &extension.Call[LinkPromoteRequest, LinkTopics]{Name: "link-promote", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-promote", Limit: large,
	Target: func(r *LinkPromoteRequest) extension.Target {
		return linkTarget(r.Name, "topics=%.255q fence-source=%v keep-readable=%v force=%v switchover=%v cancel=%v accept=%.255q",
			r.Topics, r.FenceSource, r.KeepReadable, r.Force, r.Switchover, r.Cancel, strings.Join(r.Accept, " "))
	}}

// LinkSelection selects topics of a link by a pattern, or all.
type LinkSelection struct {
	Name   string `json:"name"`
	Topics string `json:"topics,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

func selectionTarget(r *LinkSelection) extension.Target {
	return linkTarget(r.Name, "topics=%.255q dry-run=%v", r.Topics, r.DryRun)
}

// LinkOutcome lists the topics that a call changed, and the topics that it skipped, with the reasons.
type LinkOutcome struct {
	Topics  []string      `json:"topics"`
	Skipped []LinkSkipped `json:"skipped,omitempty"`
	// Orphaned lists the topics of a drill that are kept read-only, since the source has deleted them.
	Orphaned []string `json:"orphaned,omitempty"`
}

// LinkDemote makes topics that are writable in both clusters read-only in this one. The link then mirrors them from the
// source.
var LinkDemote = &extension.Call[LinkSelection, LinkOutcome]{Name: "link-demote", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-demote", Limit: large, Target: selectionTarget}

// LinkEndDrill deletes the topics that a drill has promoted, if the source still has them. The link copies them anew.
var LinkEndDrill = &extension.Call[LinkSelection, LinkOutcome]{Name: "link-end-drill", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-end-drill", Limit: large, Target: selectionTarget}

// LinkPeerOp is what one Chronik cluster asks of another.
type LinkPeerOp string

// The operations. All can be repeated.
const (
	LinkPeerCheck   LinkPeerOp = "check"   // changes nothing: tests the caller's rights
	LinkPeerPrepare LinkPeerOp = "prepare" // store a passive link to the caller
	LinkPeerFence   LinkPeerOp = "fence"
	LinkPeerRelease LinkPeerOp = "release" // undo the fence of an abandoned attempt
)

// LinkPeerRequest is sent to a link's source by the cluster that owns the link. Name is the link's name there.
type LinkPeerRequest struct {
	Op        LinkPeerOp `json:"op"`
	Name      string     `json:"name"`
	ClusterID string     `json:"cluster_id"`
	// Reverse, Pattern and Exclude describe the link to prepare.
	Reverse *cluster.LinkSource `json:"reverse,omitempty"`
	Pattern string              `json:"pattern,omitempty"`
	Exclude string              `json:"exclude,omitempty"`
	// Attempt is cluster.Mirror.Attempt.
	Attempt int64           `json:"attempt,omitempty"`
	Topics  []kafka.TopicID `json:"topics,omitempty"`
}

// LinkPeer changes the source for a promotion or switchover.
var LinkPeer = &extension.Call[LinkPeerRequest, extension.None]{Name: "link-peer", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "link-peer", Limit: large,
	Target: func(r *LinkPeerRequest) extension.Target {
		return linkTarget(r.Name, "op=%.16q cluster=%.64q topics=%d", r.Op, r.ClusterID, len(r.Topics))
	}}

// LinkRolesRequest asks for the state of the topics that are mirrored between this cluster and the calling cluster.
// The response also has all orphaned mirrors.
type LinkRolesRequest struct {
	ClusterID string `json:"cluster_id"`
	Copied    bool   `json:"copied,omitempty"` // asks for LinkRolesResponse.Copied
	// AllLinks changes the response: Copied covers active links too; Upstream, TookOver and Revoked are set; and Topics and
	// Active are omitted. Chronik 0.4.0 ignores it.
	AllLinks bool `json:"all_links,omitempty"`
}

// LinkRole is the mirror state of one topic in a LinkRolesResponse.
type LinkRole struct {
	ID      kafka.TopicID       `json:"id"`
	State   cluster.MirrorState `json:"state"`
	Attempt int64               `json:"attempt"`
	Drill   bool                `json:"drill,omitempty"`
	// Ends holds, by partition, the offsets at which the topic was promoted, or the final end offsets of a fenced topic. It
	// is empty until every partition has logged the fence and ended its transactions.
	Ends []kafka.Offset `json:"ends,omitempty"`
}

// LinkRolesResponse answers LinkRolesRequest. Active is set if this cluster is still the caller's standby.
type LinkRolesResponse struct {
	Topics map[string]LinkRole `json:"topics"`
	Active bool                `json:"active"`
	// Copied combines ClusterLink.Copied of the passive and deleted links to the calling cluster with ClusterLink.HandedOver
	// of all links to it.
	Copied []uint64 `json:"copied,omitempty"`
	// Upstream has the ids of the sources of all present and former links.
	Upstream []string `json:"upstream,omitempty"`
	// TookOver is set if this cluster has promoted mirrors of the caller's topics.
	TookOver bool `json:"took_over,omitempty"`
	// Revoked lists the grants, members and users revoked here, unless the caller is exempt; see
	// cluster.Revocations.Rights.
	Revoked []uint64 `json:"revoked,omitempty"`
}

// LinkRoles tells another Chronik cluster which side of each topic is writable.
var LinkRoles = &extension.Call[LinkRolesRequest, LinkRolesResponse]{Name: "link-roles", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: small}
