package admincall

import (
	"encoding/json"

	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// Inspect carries a query from one node's console to another's. The console defines the format of the query and the answer.
var Inspect = &extension.Call[json.RawMessage, json.RawMessage]{Name: "inspect", Via: extension.Inspect,
	OnCluster: acl.Describe, Limit: large}

// GroupWhy returns the rebalance history of the named groups. The caller also needs Describe on their assigned topics. Needs
// only documents this: the access rule of ConsumerGroupDescribe in package api enforces it.
var GroupWhy = &extension.Call[[]string, []message.Flight]{Name: "group-why", Via: extension.GroupWhy,
	Needs: []extension.Need[[]string]{
		{Operation: acl.Describe, Resource: acl.Group}, {Operation: acl.Describe, Resource: acl.Topic}}}

// Release returns the name of a node's release.
var Release = &extension.Call[extension.None, string]{Name: "release", Via: extension.Release}
