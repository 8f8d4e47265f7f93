package objectstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
)

// Opener returns the store at a URL, without making a request.
type Opener func(url string) (Store, error)

// Operation is a kind of request.
type Operation int

// The operations. OpGet includes ReadAt.
const (
	OpPut Operation = iota
	OpGet
	OpStat
	OpList
	OpDelete
	Operations // their number
)

func (o Operation) String() string { return [...]string{"put", "get", "stat", "list", "delete"}[o] }

// Outcome is how a call of a Store's method ended.
type Outcome struct {
	Operation Operation
	Own       bool  // on the node's own prefix
	Transit   bool  // for a key in TransitDir
	Bytes     int64 // of the object or range, if it succeeded
	Err       error
}

// Client is a node's access to object stores. Its Store is the cluster's own prefix, whose requests fail with
// ErrUnavailable until SetOwned. It is safe for concurrent use.
type Client struct {
	Store
	*Jobs

	url      string
	own      Store
	open     Opener
	owned    atomic.Bool
	fence    atomic.Pointer[Fence]
	observer atomic.Pointer[func(Outcome)]

	mu     sync.Mutex
	others map[string]Store
}

// ErrUnverified is the ErrUnavailable of requests before SetOwned. The owner check reports it if it lasts.
var ErrUnverified = fmt.Errorf("%w: the prefix is not known to belong to this cluster; see `cluster doctor`",
	ErrUnavailable)

// NewClient returns the client of a node whose own prefix is at url.
func NewClient(url string, open Opener, executor Executor) (*Client, error) {
	own, err := open(url)
	if err != nil {
		return nil, err
	}
	c := &Client{Jobs: newJobs(context.Background(), executor), url: FullURL(own, url), own: own, open: open, others: map[string]Store{}}
	c.Store = &guarded{store: own, client: c, own: true, allow: c.Admit}
	return c, nil
}

// FullURL returns the canonical URL of a store that was opened at url. This form is the one to record and compare. On
// Azure, it names the storage account.
func FullURL(store Store, url string) string {
	if s, ok := store.(interface{ URL() string }); ok {
		return s.URL()
	}
	return url
}

// URL returns the FullURL of the cluster's own prefix. It contains no secret.
func (c *Client) URL() string { return c.url }

// TableURL returns the location of the own prefix as query engines know it. It differs from URL only on Azure.
func (c *Client) TableURL() string {
	if s, ok := c.own.(interface{ TableURL() string }); ok {
		return s.TableURL()
	}
	return c.url
}

// StoreURL converts a location at or below a TableURL into the form of URL.
func StoreURL(location string) string {
	rest, azure := strings.CutPrefix(location, "abfss://")
	if !azure {
		return location
	}
	authority, path, _ := strings.Cut(rest, "/")
	container, _, _ := strings.Cut(authority, ".") // CONTAINER@ACCOUNT
	return strings.TrimSuffix("az://"+container+"/"+path, "/")
}

// Renewer is a Store whose credentials change.
type Renewer interface {
	// RenewalError returns why the credentials in use could not be renewed, or nil. It does not block.
	RenewalError() error
}

// RenewalError returns why the credentials of the cluster's own store could not be renewed, or nil.
func (c *Client) RenewalError() error {
	if r, ok := c.own.(Renewer); ok {
		return r.RenewalError()
	}
	return nil
}

// ErrFull means that a write has failed for lack of space or quota. Such an error also has one of the Retriable kinds.
var ErrFull = errors.New("the store is full")

// Limited is a Store that knows its free space.
type Limited interface {
	// Free returns how many more bytes fit. It blocks.
	Free() (int64, error)
}

// Free returns the free bytes of the cluster's own store, if it can tell. It blocks.
func (c *Client) Free() (bytes int64, known bool) {
	s, ok := c.own.(Limited)
	if !ok {
		return 0, false
	}
	bytes, err := s.Free()
	return bytes, err == nil
}

// Endpoint is how an S3 server is reached. It contains no secret.
type Endpoint struct {
	URL       string // "" for AWS
	Region    string // "" if it is not set
	PathStyle bool
}

// Endpoint returns the endpoint of the cluster's own store, which is zero unless that is S3.
func (c *Client) Endpoint() Endpoint {
	if s, ok := c.own.(interface{ Endpoint() Endpoint }); ok {
		return s.Endpoint()
	}
	return Endpoint{}
}

// Owned reports whether the prefix is known to belong to this cluster.
func (c *Client) Owned() bool { return c.owned.Load() }

// SetOwned records the result of the check of the prefix's owner.
func (c *Client) SetOwned(owned bool) { c.owned.Store(owned) }

// Unverified returns the cluster's own prefix without the ownership and fence checks. Only the owner check may use it.
func (c *Client) Unverified() Store {
	return &guarded{store: c.own, client: c, own: true,
		allow: func(context.Context, Operation, string) error { return nil }}
}

// Observe sets a function that is called after each request, on the request's goroutine.
func (c *Client) Observe(observer func(Outcome)) { c.observer.Store(&observer) }

// Open returns the store at any URL for reading only, with the node's credentials and endpoint. It makes no
// request and does not block. For "" it returns the own prefix.
func (c *Client) Open(url string) (Store, error) {
	if url == "" {
		return &guarded{store: c.Store, allow: onlyReads}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.others[url] == nil {
		s, err := c.open(url)
		if err != nil {
			return nil, err
		}
		c.others[url] = &guarded{store: s, client: c, allow: onlyReads}
	}
	return c.others[url], nil
}

func onlyReads(_ context.Context, op Operation, _ string) error {
	if op == OpPut || op == OpDelete {
		return fmt.Errorf("%w: %v in a store that was opened for reading", ErrInvalid, op)
	}
	return nil
}

// guarded passes on the requests that allow accepts, and reports them to the observer of client, if there is one.
type guarded struct {
	store  Store
	client *Client
	own    bool
	allow  func(ctx context.Context, op Operation, key string) error
}

func (g *guarded) do(ctx context.Context, op Operation, key string, request func() (bytes int64, err error)) error {
	if err := cmp.Or(g.allow(ctx, op, key), Interrupted(ctx)); err != nil {
		return err
	}
	bytes, err := request()
	if err != nil {
		bytes = 0
	}
	if g.client != nil && !errors.Is(err, context.Canceled) {
		if observer := g.client.observer.Load(); observer != nil {
			(*observer)(Outcome{Operation: op, Own: g.own, Transit: IsTransit(key), Bytes: bytes, Err: err})
		}
	}
	return err
}

func (g *guarded) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	return g.do(ctx, OpPut, key, func() (int64, error) {
		counted := &countingReader{body: body}
		err := g.store.Put(ctx, key, size, counted)
		return counted.read, err
	})
}

func (g *guarded) Get(ctx context.Context, key string, limit int64) (data []byte, err error) {
	err = g.do(ctx, OpGet, key, func() (int64, error) {
		data, err = g.store.Get(ctx, key, limit)
		return int64(len(data)), err
	})
	return data, err
}

func (g *guarded) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	if g.client != nil { // otherwise g.store is itself guarded, and paces the read
		if err := PacersOf(ctx).Read.pause(ctx, len(p)); err != nil {
			return err
		}
	}
	return g.do(ctx, OpGet, key, func() (int64, error) { return int64(len(p)), g.store.ReadAt(ctx, key, p, offset) })
}

func (g *guarded) Stat(ctx context.Context, key string) (o Object, err error) {
	err = g.do(ctx, OpStat, key, func() (int64, error) {
		o, err = g.store.Stat(ctx, key)
		return 0, err
	})
	return o, err
}

func (g *guarded) List(ctx context.Context, prefix, after string) (page Page, err error) {
	err = g.do(ctx, OpList, prefix, func() (int64, error) {
		page, err = g.store.List(ctx, prefix, after)
		return 0, err
	})
	return page, err
}

func (g *guarded) Delete(ctx context.Context, key string) error {
	return g.do(ctx, OpDelete, key, func() (int64, error) { return 0, g.store.Delete(ctx, key) })
}

type countingReader struct {
	body io.Reader
	read int64
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	r.read += int64(n)
	return n, err
}
