package inprocess

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// TestRestoreTopicNeedsCreate: it needs Alter on the cluster, and the right to create the new topic.
func TestRestoreTopicNeedsCreate(t *testing.T) {
	t.Parallel()
	a := startAuthorizing(t)
	restore := func(as string, want kerror.Code) {
		t.Helper()
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.UnknownTags.Set(extension.BackupAlter.Tag, []byte(`{"Op":"restore-topic","Topic":"t-mine","As":"`+as+`"}`))
		resp := askSeed[*kmsg.AlterPartitionAssignmentsResponse](t, a.user, req)
		if got := kerror.Code(resp.ErrorCode); got != want {
			t.Errorf("as %s: got %v, expected %v", as, got, want)
		}
	}
	a.grant(kadm.NewACLs().Topics("copy").Operations(kadm.OpCreate))
	restore("copy", kerror.ClusterAuthorizationFailed)
	a.grant(kadm.NewACLs().Clusters().Operations(kadm.OpAlter))
	restore("other", kerror.TopicAuthorizationFailed)
	restore("copy", kerror.InvalidRequest) // allowed, but the node has no object store
}
