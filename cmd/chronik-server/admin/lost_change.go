package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// changeKeys are the APIs that may refuse a repeated request because its first copy has taken effect. The key of an
// admin call does not tell whether it only reads.
var changeKeys = []kmsg.Key{kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.DeleteGroups, kmsg.OffsetDelete,
	kmsg.DeleteShareGroupOffsets, kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials, kmsg.ExpireDelegationToken,
	kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.WriteTxnMarkers, kmsg.UpdateFeatures, kmsg.UnregisterBroker,
	kmsg.UnregisterController, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter, extension.Shared.Key}

// OnBrokerE2E implements kgo.HookBrokerE2E. It notes a change that was sent, but lost its connection before the response.
func (r *routes) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, exchange kgo.BrokerE2E) {
	err := exchange.Err()
	abandoned := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrClientClosed)
	if err == nil || abandoned || exchange.BytesWritten == 0 || !slices.Contains(changeKeys, kmsg.Key(key)) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changeLostAt = time.Now()
}

// ExplainLostChange adds a warning to err if the response to a change was lost at or after since. franz-go then repeats
// the request, so a refusal such as "already exists" does not prove that nothing has changed.
func (c *Client) ExplainLostChange(err error, since time.Time) error {
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	lost := !c.routes.changeLostAt.IsZero() && !c.routes.changeLostAt.Before(since)
	if err == nil || !lost || errors.Is(err, context.DeadlineExceeded) { // a timeout leaves the outcome open anyway
		return err
	}
	return fmt.Errorf("%w; a node stopped responding during a request, so a change may still have taken effect; "+
		"check before you repeat it", err)
}
