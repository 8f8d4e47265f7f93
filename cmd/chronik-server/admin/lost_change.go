package admin

import (
	"errors"
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// ErrLostChange is added to an error by ExplainLostChange.
var ErrLostChange = errors.New("a request got no response, so a change may have taken effect")

// routineAPIs matches the names of APIs that only read, or whose outcome producers and consumers settle themselves.
var routineAPIs = regexp.MustCompile(`^(List|SASL|ApiVersions|Metadata|FindCoordinator|OffsetForLeaderEpoch|` +
	`Produce|InitProducerID|JoinGroup|SyncGroup)|Describe|Fetch|Heartbeat|Telemetry`)

// mayChange reports whether a request may be a change. The key of an admin call does not tell whether it only reads.
func mayChange(key kmsg.Key) bool {
	return key == extension.Shared.Key || !routineAPIs.MatchString(key.Name())
}

// sentChanges tracks the changes that a client and its clones have sent, and that have no response.
type sentChanges struct {
	mu       sync.Mutex
	inFlight int
	sentAt   time.Time // of the last change
	lostAt   time.Time // when the wait for a response last failed
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (s *sentChanges) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if written == 0 || !mayChange(kmsg.Key(key)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight++
	s.sentAt = time.Now()
}

// OnBrokerE2E implements kgo.HookBrokerE2E. It runs once for each write, with the response or the failure.
func (s *sentChanges) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, exchange kgo.BrokerE2E) {
	if exchange.BytesWritten == 0 || !mayChange(kmsg.Key(key)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight--
	if exchange.Err() != nil {
		s.lostAt = time.Now()
	}
}

// LostChange reports whether a change that was sent after since has no response, given the operation's error. Either the
// caller has stopped waiting, or franz-go has repeated the request, and the result is only that of the repetition, such as
// "already exists".
func (c *Client) LostChange(err error, since time.Time) bool {
	s := &c.routes.changes
	s.mu.Lock()
	defer s.mu.Unlock()
	// A success or a refusal is a response, so a request that is still in flight then belongs to another caller.
	answered := err == nil || isRefusal(err)
	abandoned := !answered && s.inFlight > 0 && s.sentAt.After(since)
	return abandoned || s.lostAt.After(since)
}

// ExplainLostChange adds ErrLostChange to an error for which LostChange holds.
func (c *Client) ExplainLostChange(err error, since time.Time) error {
	if err == nil || errors.Is(err, ErrLostChange) || !c.LostChange(err, since) {
		return err
	}
	return fmt.Errorf("%w despite this error: %w", ErrLostChange, err)
}
