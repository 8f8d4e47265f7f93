package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// The calls behind `user whoami` and a member's page in the console. They need no right on the cluster, and leave out
// the topics and groups that the caller may not describe.
var (
	OwnAccess  = &extension.Call[extension.None, Access]{Name: "own-access", Via: extension.Shared, Limit: small}
	TopicUsage = &extension.Call[TopicUsageRequest, NodeUsage]{Name: "topic-usage", Via: extension.Shared, Limit: large}
)

// GroupRights tells on which groups the caller may perform an operation, without recording a denial.
var GroupRights = &extension.Call[GroupRightsRequest, DeniedGroups]{Name: "group-rights", Via: extension.Shared, Limit: large}

// GroupRightsRequest names groups, which need not exist.
type GroupRightsRequest struct {
	Operation acl.Operation `json:"operation,omitempty"`
	Groups    []string      `json:"groups"`
}

// DeniedGroups lists the requested groups on which the operation would be refused.
type DeniedGroups struct {
	Denied []string `json:"denied"`
}

// OwnRight tells whether the caller lacks a permission, without recording a denial. Commands ask it before a request that
// they can do without.
var OwnRight = &extension.Call[RightRequest, RightResponse]{Name: "own-right", Via: extension.Shared, Limit: large}

// RightRequest names an operation on a resource, which need not exist.
type RightRequest struct {
	Operation acl.Operation    `json:"operation,omitempty"`
	Resource  acl.ResourceType `json:"resource_type,omitempty"`
	Name      string           `json:"name"`
}

// RightResponse answers OwnRight.
type RightResponse struct {
	Denied bool `json:"denied"`
}

// Access has the rights and limits of the caller.
type Access struct {
	// Notes name the rights that the caller has besides Rights, as those of a super user.
	Notes  []string   `json:"notes"`
	Rights []Right    `json:"rights"`
	Rules  []OwnRule  `json:"rules"`
	Quotas []OwnQuota `json:"quotas"`
	// Queues maps groups to their dead-letter topics.
	Queues map[string]string `json:"dead_letter_topics,omitempty"`
}

// Right stands for ACLs that differ only in their operation. Principal is the caller, one of its groups, or User:*.
type Right struct {
	Permission acl.Permission   `json:"permission"`
	Operations []acl.Operation  `json:"operations"`
	Resource   acl.ResourceType `json:"resource_type"`
	Pattern    acl.PatternType  `json:"pattern_type"`
	Name       string           `json:"name"`
	Principal  string           `json:"principal"`
	Host       string           `json:"host"`
}

// OwnRule is a topic rule that concerns the caller.
type OwnRule struct {
	Config string `json:"config"`
	Prefix string `json:"prefix"` // empty for all topics
	Limit  string `json:"limit"`
	// Used counts the partitions under a limit on them. It is -1 for other rules, and if it would include hidden topics.
	Used int64 `json:"used"`
}

// OwnQuota is a limit that each node applies to the caller. Without ClientID, it holds for ids that have no quota of their own.
type OwnQuota struct {
	Key      string  `json:"key"`
	Limit    float64 `json:"limit"`
	ClientID *string `json:"client_id,omitempty"`
}

// TopicUsageRequest names topics.
type TopicUsageRequest struct {
	Topics []string `json:"topics"`
	// Partitions, if not empty, limits the sizes to these partitions of each topic.
	Partitions []int32 `json:"partitions,omitempty"`
}

// NodeUsage is one node's part of the size and traffic of topics.
type NodeUsage struct {
	TimeMs int64 `json:"time_ms"`
	// Sizes has the bytes of the node's replicas that answered, by topic and partition.
	Sizes map[string]map[int32]int64 `json:"sizes"`
	// Received counts the bytes produced since the node started. It lacks the topics that share a counter.
	Received map[string]int64 `json:"received"`
}
