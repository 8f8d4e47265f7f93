package linksync

import (
	"context"
	"iter"
	"net/http"

	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// coroutine runs the blocking code of package schemaclient inside the actor. The two never run concurrently, so execution is
// deterministic. The coroutine yields the function that starts its next request.
type coroutine struct {
	next    func() (func(), bool)
	yield   func(func()) bool
	done    func()
	cancel  context.CancelFunc
	abandon func() // fails the request to the source that is under way
	outage  error  // the first transport error, 5xx or 429 from either registry
}

func (c *coroutine) start(body func(context.Context), done func()) {
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel, c.done = cancel, done
	c.next, _ = iter.Pull(func(yield func(func()) bool) {
		defer cancel()
		c.yield = yield
		body(ctx)
	})
	c.resume()
}

func (c *coroutine) resume() {
	if request, more := c.next(); more {
		request()
	} else {
		c.done()
	}
}

// stop cancels the body's context. The body keeps running to clean up in the local registry. c may be nil.
func (c *coroutine) stop() {
	if c == nil {
		return
	}
	c.cancel()
	if c.abandon != nil {
		c.abandon()
	}
}

func (c *coroutine) client(t transport, remote bool) *schemaclient.Client {
	return schemaclient.New(func(ctx context.Context, req schemaapi.Request) (resp schemaapi.Response, err error) {
		if ctx.Err() != nil {
			return resp, ctx.Err()
		}
		answered := false
		answer := func(r schemaapi.Response, e error) {
			if !answered {
				resp = r
				err = e
				answered = true
				c.abandon = nil
				c.resume()
			}
		}
		if remote {
			c.abandon = func() { answer(schemaapi.Response{}, context.Canceled) }
		}
		c.yield(func() { t(req, answer) })
		switch {
		case c.outage != nil:
		case err != nil:
			c.outage = err
		case resp.Status >= http.StatusInternalServerError || resp.Status == http.StatusTooManyRequests:
			c.outage = resp.Err()
		}
		return resp, err
	})
}
