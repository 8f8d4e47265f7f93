package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ConfirmExpiry is the call of `cluster confirm`. It has the effect of a shorter retention, and needs the same permission.
var ConfirmExpiry = &extension.Call[ConfirmExpiryRequest, ConfirmExpiryResponse]{Name: "confirm-expiry",
	Via: extension.Shared, OnCluster: acl.AlterConfigs, Event: "confirm-expiry", Target: confirmTarget, Limit: small}

// ConfirmExpiryRequest names an inherited setting, "clock", or "configs".
type ConfirmExpiryRequest struct {
	Subject string `json:"subject"`
	DryRun  bool   `json:"dry_run,omitempty"`
}

// ConfirmExpiryResponse says whether a node was waiting for the confirmation.
type ConfirmExpiryResponse struct {
	Changed bool `json:"changed"`
	// From and To are the setting's values in force before and after.
	From string `json:"from"`
	To   string `json:"to"`
	Now  int64  `json:"now"` // the current time as used for expiry, in Unix milliseconds
}

func confirmTarget(r *ConfirmExpiryRequest) extension.Target {
	detail := r.Subject
	if r.DryRun {
		detail += " dry-run=true"
	}
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName, Detail: detail}
}
