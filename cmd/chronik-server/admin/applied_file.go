package admin

import (
	"context"

	"chronik/actors/api/admincall"
)

// RecordFile returns whether the cluster has seen a file of `apply` before, and records it. Of several callers with
// the same file, at most one is told that it is new.
func (svc *ClusterService) RecordFile(ctx context.Context, r admincall.RecordFileRequest) (admincall.RecordFileResponse, error) {
	return onAnyNode(ctx, svc.client, admincall.RecordFile, r)
}
