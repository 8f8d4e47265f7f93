package admincall

import (
	"fmt"

	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/provision"
)

// SecureCall is the type of the calls in Secure.
type SecureCall = extension.Call[provision.Request, provision.Status]

// Secure maps each step of `cluster secure` to its call.
var Secure = map[provision.Step]*SecureCall{
	provision.Describe: {Name: "secure-describe", Via: extension.Provision, OnCluster: acl.Alter, Limit: large},
	provision.Enroll: {Name: "secure-enroll", Via: extension.Provision,
		OnCluster: acl.Alter, Event: "enroll-secret", Target: stepTarget, Limit: large},
	provision.Require: {Name: "secure-require", Via: extension.Provision,
		OnCluster: acl.Alter, Event: "require-secret", Target: stepTarget, Limit: large},
	provision.Enable: {Name: "secure-enable", Via: extension.Provision,
		OnCluster: acl.Alter, Event: string(message.CmdEnableSecurity), Limit: large},
	provision.Close: {Name: "secure-close", Via: extension.Provision,
		OnCluster: acl.Alter, Event: string(message.CmdClosePlaintext), Limit: large},
}

// stepTarget names the controller, if any, since the event is in the audit log of the broker that forwards the step.
func stepTarget(r *provision.Request) extension.Target {
	t := extension.Target{Resource: acl.Cluster, Name: acl.ClusterName}
	if r.Controller != nil {
		t.Detail = fmt.Sprint("controller ", *r.Controller)
	}
	return t
}

// ReplaceCA gives a secured cluster a new CA.
var ReplaceCA = &extension.Call[ReplaceCARequest, provision.Status]{Name: "replace-ca", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "replace-ca", Limit: large}

// ReplaceCARequest has a sealed provision.Setup with only the CA.
type ReplaceCARequest struct {
	Sealed []byte `json:"sealed"`
}
