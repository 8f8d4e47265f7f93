package admin

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// ListOpen returns the transactions that have begun and not ended. If some coordinators are missing, it returns
// those of the others, with an error. The list is nil if nothing could be read.
func (svc *TransactionService) ListOpen(ctx context.Context) ([]Transaction, error) {
	all, err := svc.list(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"})
	if all == nil {
		return nil, err
	}
	open := slices.DeleteFunc(all, func(t Transaction) bool { return t.Started == nil }) // ended since it was listed
	return open, cmp.Or(err, svc.checkCoordinators(ctx))
}

// AbortShown aborts the transaction of an id, unless another one has begun since the caller saw it.
func (svc *TransactionService) AbortShown(ctx context.Context, id string, started time.Time) error {
	t, err := svc.Describe(ctx, id)
	if err != nil {
		return err
	}
	if t.Started != nil && !t.Started.Equal(started) {
		return fail(ErrConflict, "that transaction has ended, and %q has begun another one; list them again", id)
	}
	return svc.Abort(ctx, t)
}
