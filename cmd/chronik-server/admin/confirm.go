package admin

import (
	"context"

	"chronik/actors/admincall"
)

// ConfirmExpiry lets data expire by the nodes' own value of an inherited setting, or by their "clock". It reports
// whether a node was waiting for that.
func (c *Client) ConfirmExpiry(ctx context.Context, subject string) (changed bool, err error) {
	r, err := onAnyNode(ctx, c, admincall.ConfirmExpiry, admincall.ConfirmExpiryRequest{Subject: subject})
	return r.Changed, err
}
