package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"chronik/actors/node/budget"
	"chronik/cmd/chronik-server/admin"
	"chronik/protocol/config"
)

const (
	pageSize = 50
	// maxGaps bounds the number of missing parts that a response lists.
	maxGaps = 20
)

// call is one API request.
type call struct {
	ctx     context.Context
	console *Console
	route   *route
	r       *http.Request

	session *session
	admin   *admin.Client
	cleanup []func()
	// checkLogin returns an error unless a listener accepts the session's credential.
	checkLogin func() error
	// shares counts the call's shares of the memory for reading records (memory.go). exclusive is set once it has
	// acquired them all.
	shares    int
	exclusive bool

	mu   sync.Mutex
	gaps []string
}

// admit validates and authenticates a request, takes a request slot, and attaches the user's Kafka client.
func (c *call) admit() error {
	if c.route.method != http.MethodGet && !c.route.public && c.console.Settings.Console == config.ConsoleReadOnly {
		return refuse(http.StatusForbidden, "the console is read-only (--console read-only)")
	}
	query, err := url.ParseQuery(c.r.URL.RawQuery)
	if err != nil { // a dropped filter would match everything
		return invalid("invalid query: %v; percent-encode its values", err)
	}
	for name := range query {
		if !slices.Contains(c.route.params, name) {
			return invalid("unknown parameter %q; this endpoint takes %q", name, c.route.params)
		}
	}
	if c.route.public {
		return nil
	}
	if err := c.authenticate(); err != nil {
		return err
	}
	if err := c.checkHostRules(); err != nil {
		return err
	}
	if err := c.take(c.console.requests); err != nil {
		return err
	}
	return c.connect()
}

// take holds a slot until the call ends. It waits only briefly, since a waiting request holds a connection.
func (c *call) take(s slots) error {
	ctx, cancel := c.partContext()
	defer cancel()
	if !c.awaitTurn(ctx, s) || !s.acquire(ctx) {
		return refuse(http.StatusServiceUnavailable, "too many requests at a time; try again")
	}
	c.cleanup = append(c.cleanup, func() { <-s })
	return nil
}

func (c *call) finish() {
	for _, f := range slices.Backward(c.cleanup) {
		f()
	}
}

// partContext returns a context with the short timeout for one part of a request.
func (c *call) partContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.ctx, partTimeout)
}

// optional concurrently runs parts that the response can do without, and lists the failed ones as missing.
func (c *call) optional(parts map[string]func(context.Context) error) {
	ctx, cancel := c.partContext()
	defer cancel()
	var all sync.WaitGroup
	for name, part := range parts {
		all.Go(func() { c.noteMissing(name, part(ctx)) })
	}
	all.Wait()
}

// noteMissing lists a part of the response as missing, if err is not nil.
func (c *call) noteMissing(what string, err error) {
	if err == nil {
		return
	}
	text := fmt.Sprintf("%s: %s", what, describe(err))
	if statusOf(err) == http.StatusForbidden {
		text = what + ": not allowed for this user"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.gaps) < maxGaps && !slices.Contains(c.gaps, text) {
		c.gaps = append(c.gaps, text)
	}
}

// partial is embedded in responses that may be incomplete. Missing lists the parts that could not be read, and why.
type partial struct {
	Missing []string `json:"missing"`
}

func (c *call) partial() partial {
	c.mu.Lock()
	defer c.mu.Unlock()
	slices.Sort(c.gaps)
	return partial{append([]string{}, c.gaps...)}
}

func (c *call) query(name string) string {
	if !slices.Contains(c.route.params, name) {
		panic("BUG: " + c.route.path + " reads the undeclared parameter " + name)
	}
	return c.r.URL.Query().Get(name)
}

// number parses a parameter that is not negative and fits into bits.
func number(name, text string, bits int) (int64, error) {
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil || n < 0 {
		return 0, invalid("invalid %s %q; use a whole number from 0", name, text)
	}
	return n, nil
}

func (c *call) body() ([]byte, error) {
	// An HTML form on another site cannot send this content type, which prevents CSRF.
	if t, _, _ := mime.ParseMediaType(c.r.Header.Get("Content-Type")); t != "application/json" {
		return nil, refuse(http.StatusUnsupportedMediaType, "send the body with Content-Type: application/json")
	}
	data, err := io.ReadAll(c.r.Body)
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, invalid("the body exceeds this endpoint's limit of %s; use a chronik-server command or a Kafka client",
			budget.Size(large.Limit))
	} else if err != nil {
		return nil, invalid("invalid body: %v", err)
	}
	return data, nil
}

// paging locates a response's page within the whole list. Pages count from 0.
type paging struct {
	Page  int `json:"page"`
	Pages int `json:"pages"`
	Total int `json:"total"`
}

// pageOf returns the requested page, or the last if there are fewer. If text is set, it first drops the items whose
// text does not contain the query parameter q.
func pageOf[T any](c *call, all []T, text func(T) string) ([]T, paging, error) {
	if text != nil {
		q := strings.ToLower(c.query("q"))
		all = slices.DeleteFunc(all, func(item T) bool { return !strings.Contains(strings.ToLower(text(item)), q) })
	}
	p := paging{Total: len(all), Pages: max(1, (len(all)+pageSize-1)/pageSize)}
	if given := c.query("page"); given != "" {
		n, err := number("page", given, 32)
		if err != nil {
			return nil, p, err
		}
		p.Page = min(int(n), p.Pages-1)
	}
	return slice(all, p.Page), p, nil
}

func slice[T any](all []T, page int) []T {
	return nonNil(all[min(len(all), page*pageSize):min(len(all), (page+1)*pageSize)])
}
