package admincall

import (
	"fmt"
	"time"

	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ACLFindings returns a principal's denied requests, or the permissions that it needed during an observation.
var ACLFindings = &extension.Call[ACLControl, ACLAnswer]{Name: "acl-findings", Via: extension.ACLControl,
	OnCluster: acl.Alter, Limit: large}

// ACLObserve starts or ends an observation: a period in which `acl learn` records the permissions that a principal needs.
var ACLObserve = &extension.Call[ACLControl, ACLAnswer]{Name: "acl-observe", Via: extension.ACLControl,
	OnCluster: acl.Alter, Event: "observe", Target: observationTarget, Limit: large}

func observationTarget(r *ACLControl) extension.Target {
	return extension.Target{Name: r.Principal, Detail: fmt.Sprint("for ", time.Duration(*r.ObserveMs)*time.Millisecond)}
}

// ACLControl is what `acl why` and `acl learn` ask of a node.
type ACLControl struct {
	Principal string `json:"principal"`
	// ObserveMs, if set, starts an observation of that length, or ends it if it is 0.
	ObserveMs *int64 `json:"observeMs,omitempty"`
	// Observation, if set, asks for the permissions needed during that observation instead of the denials.
	Observation int64 `json:"observation,omitempty"`
}

// ACLAnswer answers an ACLControl.
type ACLAnswer struct {
	Error string `json:"error,omitempty"`
	// Observation identifies the observation that was started.
	Observation int64 `json:"observation,omitempty"`
	message.ACLFindings
}
