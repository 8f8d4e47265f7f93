package objectstore

import (
	"context"
	"errors"
)

// ErrFenced means that a write was refused to protect another copy of the cluster that uses the same prefix. It lasts
// until an operator acts.
var ErrFenced = errors.New("the prefix is fenced")

// Fence decides whether a node may change its cluster's prefix. Reads need no permission. It is safe for concurrent
// use.
type Fence interface {
	// Admit is called before each Put and Delete. It may make requests.
	Admit(ctx context.Context, op Operation, key string) error
	// MayExpire returns why the node must not start deletions that no user has asked for, or nil. It does not block.
	MayExpire() error
}

// SetFence subjects the own prefix to a fence. It must be called before SetOwned.
func (c *Client) SetFence(f Fence) { c.fence.Store(&f) }

// Admit returns the error with which a request to the own prefix would be refused, or nil. It blocks.
func (c *Client) Admit(ctx context.Context, op Operation, key string) error {
	if !c.Owned() {
		return ErrUnverified
	}
	if f := c.fence.Load(); f != nil && (op == OpPut || op == OpDelete) {
		return (*f).Admit(ctx, op, key)
	}
	return nil
}

// MayExpire returns the result of Fence.MayExpire, or nil if no fence is set.
func (c *Client) MayExpire() error {
	if f := c.fence.Load(); f != nil {
		return (*f).MayExpire()
	}
	return nil
}
