package admincall

import (
	"cmp"
	"fmt"

	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// PublishTables is the call of `table publish`. Rights on a topic do not suffice, since it overwrites other writers'
// entries with the nodes' credentials.
var PublishTables = &extension.Call[PublishTablesRequest, extension.None]{Name: "publish-tables", Via: extension.Shared,
	Limit: small, OnCluster: acl.Alter, Event: "publish-tables", Target: publishTarget}

// PublishTablesRequest names a topic, or none for all; see message.PublishTables.
type PublishTablesRequest struct {
	Topic   string `json:"topic"`
	Replace bool   `json:"replace"`
}

func publishTarget(r *PublishTablesRequest) extension.Target {
	return extension.Target{Resource: acl.Topic, Name: cmp.Or(r.Topic, "*"), Detail: fmt.Sprint("replace=", r.Replace)}
}

// PendingEntries counts the entries of the outside catalog on which PublishTables has not yet taken effect.
var PendingEntries = &extension.Call[PendingEntriesRequest, EntryCount]{Name: "pending-catalog-entries", Via: extension.Shared,
	Limit: small, OnCluster: acl.Describe}

// PendingEntriesRequest names a topic, or none for all.
type PendingEntriesRequest struct {
	Topic string `json:"topic"`
}

// EntryCount answers PendingEntries.
type EntryCount struct {
	Entries int `json:"entries"`
}
