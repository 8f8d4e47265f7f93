package admincall

import (
	"encoding/json"

	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// Inspect goes from one node's console to another's, which defines query and answer.
var Inspect = &extension.Call[json.RawMessage, json.RawMessage]{Name: "inspect", Via: extension.Inspect,
	OnCluster: acl.Describe, Limit: large}

// GroupWhy takes the names of groups. Their assigned topics need Describe too. Needs only documents this: the access
// rule of ConsumerGroupDescribe in package api enforces it.
var GroupWhy = &extension.Call[[]string, []message.Flight]{Name: "group-why", Via: extension.GroupWhy,
	Needs: []extension.Need[[]string]{
		{Operation: acl.Describe, Resource: acl.Group}, {Operation: acl.Describe, Resource: acl.Topic}}}

// Release returns the name of a node's release.
var Release = &extension.Call[extension.None, string]{Name: "release", Via: extension.Release}
