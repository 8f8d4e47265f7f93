package admin

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// OpenTransactions returns the transactions that have begun and not ended. If some coordinators are missing, it returns
// those of the others, with an error. The list is nil if nothing could be read.
func (c *Client) OpenTransactions(ctx context.Context) ([]Transaction, error) {
	all, err := c.transactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"})
	if all == nil {
		return nil, err
	}
	open := slices.DeleteFunc(all, func(t Transaction) bool { return t.Started == nil }) // ended since it was listed
	return open, cmp.Or(err, c.checkCoordinators(ctx))
}

// AbortShown aborts the transaction of an id, unless another one has begun since the caller saw it.
func (c *Client) AbortShown(ctx context.Context, id string, started time.Time) error {
	t, err := c.DescribeTransaction(ctx, id)
	if err != nil {
		return err
	}
	if t.Started != nil && !t.Started.Equal(started) {
		return fail(ErrConflict, "that transaction has ended, and %q has begun another one; list them again", id)
	}
	return c.AbortTransaction(ctx, t)
}
