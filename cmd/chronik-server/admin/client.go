package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/protocol/extension"
)

const (
	// detailTimeout bounds requests whose result is optional, so that one stopped node does not fail a listing.
	detailTimeout = 5 * time.Second
	retryInterval = 100 * time.Millisecond
	// concurrency is the number of requests in flight where each item needs its own.
	concurrency = 8
)

// Kinds of errors, for errors.Is. An error from a broker wraps a *kerr.Error instead.
var (
	ErrNotFound = errors.New("not found")
	ErrInvalid  = errors.New("invalid argument")
	ErrConflict = errors.New("not possible in the current state")
)

type kindError struct {
	kind error
	text string
}

func (e *kindError) Error() string { return e.text }
func (e *kindError) Unwrap() error { return e.kind }

// fail returns an error that matches kind in errors.Is, without including kind's text in its message.
func fail(kind error, format string, args ...any) error {
	return &kindError{kind, fmt.Sprintf(format, args...)}
}

// explain replaces the generic description of an error code by the broker's message, if there is one.
func explain(err error, message string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok && message != "" {
		return fail(err, "%s (%s)", strings.TrimSuffix(message, "."), code.Message)
	}
	return err
}

// responseError returns the error in a response, or nil.
func responseError(code int16, message *string) error {
	return explain(kerr.ErrorForCode(code), deref(message))
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// Client holds the connections to a cluster. Its services group the operations by subject. It is safe for concurrent
// use, and must not be copied, since the services point back to it.
type Client struct {
	Topics       *TopicService
	Records      *RecordService
	Configs      *ConfigService
	Retention    *RetentionService
	Groups       *GroupService
	Offsets      *OffsetService
	DeadLetters  *DeadLetterService
	Transactions *TransactionService
	Schemas      *SchemaService
	Cluster      *ClusterService
	Nodes        *NodeService
	Replicas     *ReplicaService
	Users        *UserService
	Access       *AccessService
	Backups      *BackupService
	Tables       *TableService
	Links        *LinkService

	kafka  *kgo.Client
	adm    *kadm.Client
	routes *routes
	// cutOff is set if PreferQuorum left the client at a node that is cut off from a working quorum.
	cutOff bool
	// replica is the replica id that RecordService sends in listOffsets and FetchAt.
	replica int32
}

// New wraps a client that neither produces nor consumes. The caller closes it. Consumers and producers open clients
// of their own, with the same options.
func New(kafka *kgo.Client) *Client { return wrap(kafka, &routes{}) }

func wrap(kafka *kgo.Client, r *routes) *Client {
	r.setSeeds(kafka.OptValue(kgo.SeedBrokers).([]string))
	return newClient(kafka, kadm.NewClient(kafka), r, -1)
}

func newClient(kafka *kgo.Client, adm *kadm.Client, r *routes, replica int32) *Client {
	c := &Client{kafka: kafka, adm: adm, routes: r, replica: replica}
	c.Topics = &TopicService{c}
	c.Records = &RecordService{c}
	c.Configs = &ConfigService{c}
	c.Retention = &RetentionService{c}
	c.Groups = &GroupService{c}
	c.Offsets = &OffsetService{c}
	c.DeadLetters = &DeadLetterService{c}
	c.Transactions = &TransactionService{c}
	c.Schemas = &SchemaService{c}
	c.Cluster = &ClusterService{c}
	c.Nodes = &NodeService{c}
	c.Replicas = &ReplicaService{c}
	c.Users = &UserService{c}
	c.Access = &AccessService{c}
	c.Backups = &BackupService{c}
	c.Tables = &TableService{c}
	c.Links = &LinkService{c}
	return c
}

// undelayed returns a client that bypasses delivery.delay.ms, and so also sees records that are not due yet.
func (c *Client) undelayed() *Client { return newClient(c.kafka, c.adm, c.routes, extension.Undelayed) }

func (c *Client) clone(opts ...kgo.Opt) (*kgo.Client, error) {
	seeds := []kgo.Opt{kgo.SeedBrokers(c.routes.seedAddresses()...)}
	return kgo.NewClient(slices.Concat(c.kafka.Opts(), seeds, opts)...)
}

// retry calls try until it succeeds, fails with an error that is not a retriable Kafka error, or ctx ends.
func retry(ctx context.Context, try func() error) error {
	return Retry(ctx, retryInterval, func() (bool, error) {
		err := try()
		return kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions), err
	})
}

// parallel calls do for 0 to n-1, with at most limit calls at a time, and waits for all of them.
func parallel(n, limit int, do func(i int)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, limit)
	for i := range n {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			do(i)
		})
	}
	all.Wait()
}

// list returns a copy of items that is never nil, so that JSON encodes an empty one as [] instead of null.
func list[T any](items []T) []T { return append([]T{}, items...) }

func sortedKeys[V any](m map[string]V) []string { return list(slices.Sorted(maps.Keys(m))) }

// Metadata returns the nodes and the given topics, or all topics.
func (c *Client) Metadata(ctx context.Context, topics ...string) (kadm.Metadata, error) {
	m, err := c.adm.Metadata(kadm.WithAuthorizedOps(ctx), topics...) // this also bypasses the client's cache
	if err != nil {
		return m, fmt.Errorf("cannot fetch metadata: %w", err)
	}
	return m, nil
}

// topic returns the metadata of a topic that must exist.
func (c *Client) topic(ctx context.Context, name string) (kadm.TopicDetail, error) {
	if name == "" {
		return kadm.TopicDetail{}, fail(ErrInvalid, "the topic name is empty")
	}
	m, err := c.Metadata(ctx, name)
	t, ok := m.Topics[name]
	switch {
	case err != nil:
		return t, fmt.Errorf("topic %q: %w", name, err)
	case !ok || errors.Is(t.Err, kerr.UnknownTopicOrPartition) || errors.Is(t.Err, kerr.InvalidTopicException):
		return t, fail(ErrNotFound, "topic %q does not exist", name)
	case t.Err != nil && len(t.Partitions) == 0:
		return t, fmt.Errorf("topic %q: %w", name, t.Err)
	}
	return t, nil
}

// awaitNodes waits a while until ready holds for every node, so that the next command sees a change whichever node it asks.
// The change itself is already committed, so running out of time is not an error.
func (c *Client) awaitNodes(ctx context.Context, ready func(context.Context, *kgo.Broker) (bool, error)) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	nodes, _ := c.adm.ListBrokers(ctx)
	parallel(len(nodes), concurrency, func(i int) {
		_ = retry(ctx, func() error {
			ok, err := ready(ctx, c.kafka.Broker(int(nodes[i].NodeID)))
			if err == nil && !ok {
				return kerr.RequestTimedOut
			}
			return err
		})
	})
}
