package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/protocol"
)

const storePoll = 100 * time.Millisecond

// Store returns the state of the object store on the metadata leader.
func (c *Client) Store(ctx context.Context) (store health.ObjectStore, err error) {
	err = retry(ctx, func() error {
		m, err := c.adm.BrokerMetadata(ctx)
		if err != nil {
			return err
		}
		for _, b := range m.Brokers {
			if b.NodeID != m.Controller {
				continue
			}
			switch n := c.examineNode(ctx, b); {
			case n.unreachable != nil:
				return n.unreachable
			case n.refused != nil:
				return n.refused
			case n.health == nil || n.health.ObjectStore.URL == "":
				return fail(ErrConflict, "node %d has no object store; start every node with --object-store", n.id)
			default:
				store = n.health.ObjectStore
				return nil
			}
		}
		return kerr.NotController
	})
	return store, err
}

// DetachStore makes the cluster give up its prefix.
func (c *Client) DetachStore(ctx context.Context) error {
	return c.alterFence(ctx, message.FenceDetach)
}

// TakeOverStore makes the cluster the owner of its prefix, and waits until the metadata leader may write.
func (c *Client) TakeOverStore(ctx context.Context) error {
	if err := c.alterFence(ctx, message.FenceTakeOver); err != nil {
		return err
	}
	for {
		if store, err := c.Store(ctx); err == nil && store.Writable {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the takeover is recorded, but the cluster cannot write yet (%w); see `cluster doctor`",
				ctx.Err())
		case <-time.After(storePoll):
		}
	}
}

func (c *Client) alterFence(ctx context.Context, op message.FenceOp) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.UnknownTags.Set(message.FenceTag, []byte(op))
	resp, err := req.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return explain(err, deref(resp.ErrorMessage))
	}
	if done, _ := protocol.Tag(&resp.UnknownTags, message.FenceTag); len(done) == 0 {
		return fail(ErrConflict, "nothing was changed: the cluster runs a release without %s; upgrade it", op)
	}
	return nil
}
