package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// routes holds what a client and its clones know about addresses.
type routes struct {
	mu     sync.Mutex
	seeds  []string
	failed map[int32]failedAddress // by node; an entry lasts until a connection succeeds
	watch  *silenceWatch           // nil unless the client is from Open

	changes sentChanges // has its own mutex
}

type failedAddress struct {
	address string
	cause   error
}

// Open returns a Client that supports ExplainAddresses and ExplainLostChange, and leaves silent nodes. The caller closes its
// Kafka client.
func Open(opts ...kgo.Opt) (*Client, *kgo.Client, error) {
	r := &routes{failed: map[int32]failedAddress{}}
	kafka, watch, err := openWatched(append(slices.Clip(opts), kgo.WithHooks(r, &r.changes)))
	if err != nil {
		return nil, nil, err
	}
	r.watch = watch
	return wrap(kafka, r), kafka, nil
}

func (r *routes) seedAddresses() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seeds
}

func (r *routes) setSeeds(addrs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seeds = addrs
}

// OnBrokerConnect implements kgo.HookBrokerConnect. err covers the dial, the handshakes and the login.
func (r *routes) OnBrokerConnect(node kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	isSeed := node.NodeID < 0
	if isSeed || errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		delete(r.failed, node.NodeID)
		return
	}
	r.failed[node.NodeID] = failedAddress{net.JoinHostPort(node.Host, strconv.Itoa(int(node.Port))), err}
}

// AddressError is the failure of an operation during which advertised addresses did not work.
type AddressError struct {
	Err error
	// Hint names the nodes and their addresses, and says what to do.
	Hint string
}

func (e *AddressError) Error() string { return e.Err.Error() + "; " + e.Hint }
func (e *AddressError) Unwrap() error { return e.Err }

// ExplainAddresses adds to err the advertised addresses at which connections have failed. It returns nil, and errors that
// have a cause of their own, unchanged.
func (c *Client) ExplainAddresses(err error) error {
	if err == nil {
		return nil
	}
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	var hints []string
	for _, id := range slices.Sorted(maps.Keys(c.routes.failed)) {
		f := c.routes.failed[id]
		hint := fmt.Sprintf("node %d is down, or its advertised address %s cannot be used from here", id, f.address)
		if strings.Contains(err.Error(), f.cause.Error()) { // kadm keeps only the text of some errors
			hints = append(hints, hint)
		} else if !isRefusal(err) {
			hints = append(hints, fmt.Sprintf("%s (%v)", hint, f.cause))
		}
	}
	if len(hints) == 0 {
		return err
	}
	return &AddressError{err, strings.Join(hints, "; ") + "; if the node is running, connect through a listener that is " +
		"meant for this network, or check firewalls, DNS and its --advertised-addr or advertised.listeners"}
}

// isRefusal reports whether err is a definite answer, which a working connection would not change.
func isRefusal(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return !code.Retriable
	}
	return errors.Is(err, ErrNotFound) || errors.Is(err, ErrInvalid) || errors.Is(err, ErrConflict)
}
