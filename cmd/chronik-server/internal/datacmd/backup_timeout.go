package datacmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"chronik/actors/objectstore"
)

// timedStore bounds each read of a store, including its retries.
type timedStore struct {
	objectstore.Store
	timeout time.Duration
}

func (s timedStore) do(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	err := request(ctx)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("a request to the object store exceeded --timeout %v: %w", s.timeout, err)
	}
	return err
}

func (s timedStore) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	return s.do(ctx, func(ctx context.Context) error { return s.Store.ReadAt(ctx, key, p, offset) })
}

func (s timedStore) Get(ctx context.Context, key string, limit int64) (data []byte, err error) {
	err = s.do(ctx, func(ctx context.Context) error {
		data, err = s.Store.Get(ctx, key, limit)
		return err
	})
	return data, err
}

func (s timedStore) Stat(ctx context.Context, key string) (o objectstore.Object, err error) {
	err = s.do(ctx, func(ctx context.Context) error {
		o, err = s.Store.Stat(ctx, key)
		return err
	})
	return o, err
}

func (s timedStore) List(ctx context.Context, prefix, after string) (page objectstore.Page, err error) {
	err = s.do(ctx, func(ctx context.Context) error {
		page, err = s.Store.List(ctx, prefix, after)
		return err
	})
	return page, err
}
