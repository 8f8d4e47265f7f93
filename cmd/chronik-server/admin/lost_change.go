package admin

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// ErrLostChange is added to an error by ExplainLostChange.
var ErrLostChange = errors.New("a node stopped responding, so a change may have taken effect")

// routineAPIs matches the names of APIs that only read, or whose outcome producers and consumers settle themselves.
var routineAPIs = regexp.MustCompile(`^(List|SASL|ApiVersions|Metadata|FindCoordinator|OffsetForLeaderEpoch|` +
	`Produce|InitProducerID|JoinGroup|SyncGroup)|Describe|Fetch|Heartbeat|Telemetry`)

// mayChange reports whether a request may be a change. The key of an admin call does not tell whether it only reads.
func mayChange(key kmsg.Key) bool {
	return key == extension.Shared.Key || !routineAPIs.MatchString(key.Name())
}

// OnBrokerE2E implements kgo.HookBrokerE2E. It notes a change that was sent, but lost its connection before the response.
func (r *routes) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, exchange kgo.BrokerE2E) {
	err := exchange.Err()
	abandoned := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrClientClosed)
	if err == nil || abandoned || exchange.BytesWritten == 0 || !mayChange(kmsg.Key(key)) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changeLostAt = time.Now()
}

// ExplainLostChange adds ErrLostChange to err if the response to a change was lost at or after since. franz-go then repeats
// the request, and err is only that of the repetition, such as "already exists" or "connection refused".
func (c *Client) ExplainLostChange(err error, since time.Time) error {
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	lost := !c.routes.changeLostAt.IsZero() && !c.routes.changeLostAt.Before(since)
	if err == nil || !lost || errors.Is(err, context.DeadlineExceeded) { // a timeout leaves the outcome open anyway
		return err
	}
	return fmt.Errorf("%w despite this error: %w", ErrLostChange, err)
}
