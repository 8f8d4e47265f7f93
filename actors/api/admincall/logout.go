package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// LogOut is the call of `user logout`.
var LogOut = &extension.Call[LogOutRequest, LogOutResponse]{Name: "log-out", Via: extension.Shared,
	OnCluster: acl.Alter, Event: "log-out", Target: userTarget, Limit: large}

// LogOutRequest makes one node close a user's connections.
type LogOutRequest struct {
	User string `json:"user"`
}

// LogOutResponse answers LogOutRequest.
type LogOutResponse struct {
	Connections int `json:"connections"`
	// Members are all nodes of the cluster, up or down.
	Members []int32 `json:"members"`
	// Stale is set if the node could not catch up with the metadata leader, and may accept an old password.
	Stale bool `json:"stale"`
}

func userTarget(r *LogOutRequest) extension.Target {
	return extension.Target{Resource: acl.User, Name: "User:" + r.User}
}
