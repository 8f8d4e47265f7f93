package admincall

import (
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// RecordFile tells whether `apply` has seen a cluster file before, and records it.
var RecordFile = &extension.Call[RecordFileRequest, RecordFileResponse]{Name: "record-file", Via: extension.Shared,
	OnCluster: acl.AlterConfigs, Event: "record-file", Target: fileTarget, Limit: small}

// RecordFileRequest names a file by a SHA-256 digest in lowercase hexadecimal.
type RecordFileRequest struct {
	Digest  string `json:"digest"`
	AtStart bool   `json:"at_start,omitempty"` // a container applies it at every start
	DryRun  bool   `json:"dry_run,omitempty"`
}

// RecordFileResponse describes the file before the call. If neither field is set, the cluster cannot tell.
type RecordFileResponse struct {
	Applied bool `json:"applied"`
	New     bool `json:"new"`
}

func fileTarget(r *RecordFileRequest) extension.Target {
	detail := r.Digest
	if r.DryRun {
		detail += " dry-run=true"
	}
	return extension.Target{Resource: acl.Cluster, Name: acl.ClusterName, Detail: detail}
}
