package admincall

import (
	"fmt"

	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// The calls about groups of users. Members are read and changed with the same permissions as ACLs.
var (
	ListMembers = &extension.Call[extension.None, UserGroups]{Name: "list-members", Via: extension.Shared,
		OnCluster: acl.Describe, Limit: small}
	AlterMembers = &extension.Call[AlterMembersRequest, extension.None]{Name: "alter-members", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "alter-members", Target: membersTarget, Limit: membersLimit}
	WhoAmI = &extension.Call[extension.None, Identity]{Name: "who-am-i", Via: extension.Shared, Limit: small}
)

// membersLimit keeps all names of a request within one audit event.
const membersLimit = 8 << 10

// UserGroups lists the stored members of user groups, and describes how OAuth tokens add others.
type UserGroups struct {
	// Supported is false below feature level 6, where an ACL for a group matches nobody.
	Supported bool `json:"supported"`
	// FromTokens is set if OAuth tokens add members, whom the cluster cannot list.
	FromTokens bool `json:"from_tokens"`
	// Claim names the tokens' claim that lists the groups.
	Claim string `json:"claim,omitempty"`
	// DeniesTokens is set if a Deny for a group may apply to a token, also if only a link's source has the claim setting.
	DeniesTokens bool `json:"denies_tokens,omitempty"`
	// Members are the stored ones, in the order of acl.CompareMembers.
	Members []acl.Member `json:"members"`
}

// AlterMembersRequest names users to remove from a group, and users to add after that.
type AlterMembersRequest struct {
	Group  string   `json:"group"`
	Add    []string `json:"add,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

func membersTarget(r *AlterMembersRequest) extension.Target {
	return extension.Target{Name: acl.GroupPrefix + r.Group, Detail: fmt.Sprintf("add=%q remove=%q", r.Add, r.Remove)}
}

// Identity is the caller as the ACLs see it.
type Identity struct {
	Principal string `json:"principal"`
	Host      string `json:"host"`
	// Groups holds the caller's groups, for building an acl.Policy that predicts the caller's permissions.
	Groups acl.Groups `json:"groups"`
}
