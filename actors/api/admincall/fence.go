package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// TakeOverStore makes the cluster the owner of its object store prefix.
var TakeOverStore = &extension.Call[extension.None, extension.None]{Name: "take-over-store", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "take-over-store", Limit: small}

// DetachStore makes the cluster give up its prefix.
var DetachStore = &extension.Call[extension.None, extension.None]{Name: "detach-store", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "detach-store", Limit: small}
