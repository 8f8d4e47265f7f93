package admincall

import (
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// LinkRead asks a node to read from a link's source, so that the caller needs no credentials there.
var LinkRead = &extension.Call[message.LinkReadRequest, message.LogChunk]{Name: "link-read", Via: extension.Shared,
	OnCluster: acl.Alter, Limit: small, Needs: []extension.Need[message.LinkReadRequest]{
		{Operation: acl.Read, Resource: acl.Topic, Name: func(r *message.LinkReadRequest) string { return r.Topic }}}}
