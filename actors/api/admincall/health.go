package admincall

import (
	"chronik/actors/node/health"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// Health returns a node's report for `cluster doctor`.
var Health = &extension.Call[extension.None, health.Report]{Name: "health", Via: extension.Health,
	OnCluster: acl.Describe}
