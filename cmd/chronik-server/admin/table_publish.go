package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

// Publish overwrites the external catalog's entry for a topic's table, or for all tables if topic is "". It waits until the
// entries are written.
func (svc *TableService) Publish(ctx context.Context, topic string, replace bool) error {
	_, err := extension.Do(ctx, svc.client.toCluster(), admincall.PublishTables,
		admincall.PublishTablesRequest{Topic: topic, Replace: replace})
	if err != nil {
		return fmt.Errorf("cannot publish: %w", err)
	}
	for {
		pending, err := extension.Do(ctx, svc.client.toCluster(), admincall.PendingEntries,
			admincall.PendingEntriesRequest{Topic: topic})
		if err == nil && pending.Entries == 0 {
			return nil
		}
		if !pause(ctx, 200*time.Millisecond) {
			return errors.New("not all tables are published yet, and the cluster keeps trying; see `cluster doctor`")
		}
	}
}
