package admin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/api/admincall"
	"chronik/actors/node/health"
	"chronik/protocol/extension"
)

const storePoll = 100 * time.Millisecond

// Store returns the state of the object store on the metadata leader.
func (svc *BackupService) Store(ctx context.Context) (store health.ObjectStore, err error) {
	err = retry(ctx, func() error {
		m, err := svc.client.brokerMetadata(ctx)
		if err != nil {
			return err
		}
		for _, b := range m.Brokers {
			if b.NodeID != m.ControllerID {
				continue
			}
			switch n := svc.client.Cluster.examineNode(ctx, kgo.BrokerMetadata{NodeID: b.NodeID, Host: b.Host, Port: b.Port}); {
			case n.unreachable != nil:
				return n.unreachable
			case errors.Is(n.refused, kerr.ClusterAuthorizationFailed):
				return explain(n.refused, `reading the state of the object store needs DESCRIBE, and changing its owner `+
					`needs ALTER on CLUSTER "kafka-cluster"`)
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

// DetachStore releases the cluster's ownership of its object store prefix.
func (svc *BackupService) DetachStore(ctx context.Context) error {
	return svc.alterFence(ctx, admincall.DetachStore)
}

// TakeOverStore makes the cluster the owner of its prefix, and waits until the metadata leader may write.
func (svc *BackupService) TakeOverStore(ctx context.Context) error {
	if err := svc.alterFence(ctx, admincall.TakeOverStore); err != nil {
		return err
	}
	return Retry(ctx, storePoll, func() (bool, error) {
		if store, err := svc.Store(ctx); err == nil && store.Writable {
			return false, nil
		}
		return true, errors.New("the takeover is recorded, but the cluster cannot write yet; see `cluster doctor`")
	})
}

// alterFence sends a change of the object store's ownership to the metadata leader, which knows the epoch of a competing
// cluster.
func (svc *BackupService) alterFence(ctx context.Context, call *extension.Call[extension.None, extension.None]) error {
	return Retry(ctx, retryInterval, func() (bool, error) {
		node, err := svc.client.controller(ctx)
		if err != nil {
			return kerr.IsRetriable(err), err
		}
		_, err = extension.Do(ctx, svc.client.toNode(node), call, extension.None{})
		return errors.Is(err, kerr.NotController), err
	})
}
