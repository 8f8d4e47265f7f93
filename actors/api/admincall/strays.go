package admincall

import (
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ListStrays returns one node's stray replicas; see message.Stray.
var ListStrays = &extension.Call[extension.None, StrayList]{Name: "list-strays", Via: extension.Shared,
	OnCluster: acl.Describe, Limit: small}

// StrayList answers ListStrays.
type StrayList struct {
	Strays []message.Stray `json:"strays"`
}

// ResolveStrays is the call of `cluster adopt-strays` and `cluster delete-strays`.
var ResolveStrays = &extension.Call[message.ResolveStrays, extension.None]{Name: "resolve-strays", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "resolve-strays", Target: strayTarget, Limit: large}

func strayTarget(r *message.ResolveStrays) extension.Target {
	t := extension.Target{Resource: acl.Topic, Name: r.Name, Detail: "adopt"}
	if r.Discard {
		t.Detail = "delete"
	}
	if len(r.Strays) > 0 { // the id decides, whatever the name
		t.Detail += " " + r.Strays[0].TopicID.String()
	}
	return t
}
