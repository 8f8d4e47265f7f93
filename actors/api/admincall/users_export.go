package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/quota"
	"chronik/protocol/sasl"
)

// A standby polls UsersVersion, and makes the audited ExportUsers only after a change.
var (
	UsersVersion = &extension.Call[extension.None, UsersExport]{Name: "users-version", Via: extension.Shared,
		OnCluster: acl.Describe, Limit: large}
	ExportUsers = &extension.Call[extension.None, UsersExport]{Name: "export-users", Via: extension.Shared,
		OnCluster: acl.Alter, Event: "export-users", Limit: large}
)

// UsersExport has a cluster's SCRAM credentials and quotas. UsersVersion sets only Version.
type UsersExport struct {
	// Version changes with any change of the metadata. It is never 0.
	Version uint64                       `json:"version"`
	Users   map[string][]sasl.Credential `json:"users,omitempty"`
	Quotas  []quota.Entry                `json:"quotas,omitempty"`
	// Revoked lists the deleted and replaced credentials; see cluster.Revocations.Credentials. Like password hashes, these
	// entries allow offline guessing.
	Revoked []uint64 `json:"revoked,omitempty"`
}
