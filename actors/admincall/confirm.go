package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// ConfirmExpiry is the call of `cluster confirm`. It has the effect of a shorter retention, and needs the same permission.
var ConfirmExpiry = &extension.Call[ConfirmExpiryRequest, ConfirmExpiryResponse]{Name: "confirm-expiry",
	Via: extension.Shared, OnCluster: acl.AlterConfigs, Event: "confirm-expiry", Target: confirmTarget, Limit: small}

// ConfirmExpiryRequest names an inherited setting, or "clock".
type ConfirmExpiryRequest struct {
	Subject string `json:"subject"`
}

// ConfirmExpiryResponse says whether a node was waiting for the confirmation.
type ConfirmExpiryResponse struct {
	Changed bool `json:"changed"`
}

func confirmTarget(r *ConfirmExpiryRequest) extension.Target {
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName, Detail: r.Subject}
}
