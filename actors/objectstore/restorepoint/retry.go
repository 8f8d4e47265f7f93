package restorepoint

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"chronik/actors/ask"
	"chronik/actors/objectstore"
)

// Limits on the total backoff of a request. ShortOutage applies before work has begun, and LongOutage when a failure
// would waste work.
const (
	ShortOutage = 10 * time.Second
	LongOutage  = 2 * time.Minute
)

// Retry calls requests until it succeeds or fails permanently, or the total backoff reaches outage.
func Retry(ctx context.Context, c *objectstore.Client, outage time.Duration, requests func() error) error {
	var backoff ask.Backoff
	for {
		err, pause := requests(), backoff.Next(250*time.Millisecond, 4*time.Second)
		lasting := !objectstore.Retriable(err) || errors.Is(err, objectstore.ErrFenced) || errors.Is(err, objectstore.ErrArchived)
		if lasting || outage <= 0 || c.Sleep(ctx, pause) != nil {
			return err
		}
		outage -= pause
	}
}

// FirstRequest runs the first request to a store, and retries it for ShortOutage if the store is unavailable. A wrong
// URL or credential fails at once.
func FirstRequest(ctx context.Context, c *objectstore.Client, request func() error) error {
	if err := request(); !errors.Is(err, objectstore.ErrUnavailable) {
		return err
	}
	return Retry(ctx, c, ShortOutage, request)
}

// Retrying returns a function like c.Open whose stores retry reads during an outage. Only one job may call the function,
// but the job's goroutines may share the stores.
func Retrying(c *objectstore.Client) func(url string) (objectstore.Store, error) {
	stores := map[string]objectstore.Store{}
	return func(url string) (objectstore.Store, error) {
		if stores[url] == nil {
			s, err := c.Open(url)
			if err != nil {
				return nil, err
			}
			stores[url] = &retrying{Store: s, client: c}
		}
		return stores[url], nil
	}
}

type retrying struct {
	objectstore.Store
	client   *objectstore.Client
	answered atomic.Bool
}

func (r *retrying) do(ctx context.Context, request func() error) error {
	if r.answered.Load() {
		return Retry(ctx, r.client, LongOutage, request)
	}
	err := FirstRequest(ctx, r.client, request)
	r.answered.CompareAndSwap(false, !objectstore.Retriable(err))
	return err
}

func (r *retrying) Get(ctx context.Context, key string, limit int64) (data []byte, err error) {
	err = r.do(ctx, func() error {
		data, err = r.Store.Get(ctx, key, limit)
		return err
	})
	return data, err
}

func (r *retrying) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	return r.do(ctx, func() error { return r.Store.ReadAt(ctx, key, p, offset) })
}

func (r *retrying) Stat(ctx context.Context, key string) (o objectstore.Object, err error) {
	err = r.do(ctx, func() error {
		o, err = r.Store.Stat(ctx, key)
		return err
	})
	return o, err
}

func (r *retrying) List(ctx context.Context, prefix, after string) (page objectstore.Page, err error) {
	err = r.do(ctx, func() error {
		page, err = r.Store.List(ctx, prefix, after)
		return err
	})
	return page, err
}
