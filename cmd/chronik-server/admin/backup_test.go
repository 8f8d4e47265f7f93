//go:build e2e

package admin

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/must"
)

func TestBackupTaskMovesToTheNewLeader(t *testing.T) {
	const goneNode, timeout = 2, time.Minute
	leader := fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.AlterPartitionAssignmentsResponse); ok {
			r.UnknownTags.Set(extension.BackupAlter.Tag, must.JSON(admincall.BackupTask{Finished: true}))
		}
	}}
	for op, moves := range map[message.BackupOp]bool{message.BackupCreate: true, message.BackupDelete: false} {
		leader.run(t, time.Hour, func(ctx context.Context, c *Client) {
			began := time.Now()
			err := c.Backups.FollowTask(ctx, &BackupTask{node: goneNode, request: message.BackupRequest{Op: op}}, timeout, func() {})
			if took := time.Since(began); (err == nil) != moves || (took < 2*leaderCheckInterval) != moves {
				t.Errorf("%s ended after %v: %v", op, took, err)
			}
		})
	}
}
