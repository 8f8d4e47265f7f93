package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/quota"
	"chronik/protocol/sasl"
)

// A standby polls UsersDigest, and makes the audited ExportUsers only after a change.
var (
	UsersDigest = &extension.Call[extension.None, UsersExport]{Name: "users-digest", Via: extension.Shared,
		OnCluster: acl.Alter, Limit: large}
	ExportUsers = &extension.Call[extension.None, UsersExport]{Name: "export-users", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "export-users", Limit: large}
)

// UsersExport has a cluster's SCRAM credentials and quotas. UsersDigest sets only Digest.
type UsersExport struct {
	Digest string                       `json:"digest"`
	Users  map[string][]sasl.Credential `json:"users,omitempty"`
	Quotas []quota.Entry                `json:"quotas,omitempty"`
}
