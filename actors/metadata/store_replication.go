package metadata

import (
	"fmt"

	"chronik/protocol/config"
)

// checkStoreReplication refuses to turn on replication through an object store that the cluster lacks. A topic that has
// the mode already may keep it. old is nil for a new topic.
func (d *decider) checkStoreReplication(old, next map[string]string) error {
	mode := config.StoreReplicationOf(next)
	hasStore := d.im.ObjectStore != nil || d.broker.Tiering.Store
	if hasStore || mode == config.StoreNone || mode == config.StoreReplicationOf(old) {
		return nil
	}
	return fmt.Errorf("%s=%s needs an object store; start every node with --object-store", config.ObjectStoreReplication, mode)
}
