package admincall

import (
	"fmt"
	"time"

	"chronik/actors/access/audit"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ACLFindings returns a principal's denials, or its needs during an observation.
var ACLFindings = &extension.Call[audit.Control, audit.Answer]{Name: "acl-findings", Via: extension.ACLControl,
	OnCluster: acl.Alter, Limit: large}

// ACLObserve starts or ends an observation.
var ACLObserve = &extension.Call[audit.Control, audit.Answer]{Name: "acl-observe", Via: extension.ACLControl,
	OnCluster: acl.Alter, Event: "observe", Target: observationTarget, Limit: large}

func observationTarget(r *audit.Control) extension.Target {
	return extension.Target{Name: r.Principal, Detail: fmt.Sprint("for ", time.Duration(*r.ObserveMs)*time.Millisecond)}
}
