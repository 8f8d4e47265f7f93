package admincall

import (
	"chronik/actors/node/traffic"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// RackTraffic returns one node's counts of the bytes between racks. It names only the topics that the caller may describe.
var RackTraffic = &extension.Call[extension.None, traffic.Reading]{Name: "rack-traffic", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: small}
