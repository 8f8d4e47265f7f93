package inprocess_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
)

// limited is a cluster whose nodes have a memory budget, and a client of it.
type limited struct {
	*inprocess.Cluster
	*kgo.Client
	admin *kadm.Client
	ctx   context.Context
}

func startLimited(t *testing.T, dir string, nodes, mebibytes int) limited {
	t.Helper()
	c, err := inprocess.Start(inprocess.Options{Dir: dir, Nodes: nodes, Configs: map[string]string{
		"node.memory.bytes": fmt.Sprint(mebibytes << 20), "offsets.topic.num.partitions": "2",
		"transaction.state.log.num.partitions": "2"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RetryTimeout(time.Minute), kgo.RequestRetries(1000))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return limited{c, client, kadm.NewClient(client), ctx}
}

func (l limited) create(topic string, partitions int32) error {
	r, err := l.admin.CreateTopic(l.ctx, partitions, -1, nil, topic)
	if err != nil {
		return fmt.Errorf("%w: %s", err, r.ErrMessage)
	}
	return nil
}

// commit commits an offset with 4 KB of metadata for ten partitions of t.
func (l limited) commit(group string) error {
	offsets := kadm.Offsets{}
	for p := range int32(10) {
		offsets.Add(kadm.Offset{Topic: "t", Partition: p, At: 1, LeaderEpoch: -1, Metadata: strings.Repeat(fmt.Sprint(p), 4000)})
	}
	return l.admin.CommitAllOffsets(l.ctx, group, offsets)
}

func (l limited) initProducer(id string) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = kmsg.StringPtr(id+"-"+strings.Repeat("x", 30_000)), 1000
	r, err := req.RequestWith(l.ctx, l.Client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.ErrorCode)
}

// until repeats f until it succeeds.
func (l limited) until(t *testing.T, f func() error) {
	t.Helper()
	for err := f(); err != nil; err = f() {
		select {
		case <-l.ctx.Done():
			t.Fatal(err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func expectError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// fill creates things until one is refused with an error, and returns their number.
func fill(t *testing.T, create func(string) error, want error) int {
	t.Helper()
	for n := range 500 {
		if err := create(fmt.Sprint(n)); err != nil {
			expectError(t, fmt.Sprint("number ", n), err, want)
			return n
		}
	}
	t.Fatal("nothing is refused")
	return 0
}

func TestGroupsAndTransactionalIDsAreLimited(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	dir := t.TempDir()
	l := startLimited(t, dir, 1, 48)
	expectError(t, "a small topic", l.create("t", 10), nil)
	err := l.create("large", 1020)
	expectError(t, "a large topic", err, kerr.PolicyViolation)
	if !strings.Contains(err.Error(), "limit of 1024") {
		t.Error(err)
	}
	groups, ids := fill(t, l.commit, kerr.InvalidCommitOffsetSize), fill(t, l.initProducer, kerr.PolicyViolation)
	if groups < 130 || groups > 160 || ids < 85 || ids > 105 {
		t.Errorf("%d groups of 40 to 47 KB in 6 MiB, %d transactional ids of 30 KB in 2.6 to 3 MiB", groups, ids)
	}
	_, err = l.admin.DeleteGroup(l.ctx, "1")
	expectError(t, "deleting a group", err, nil)
	l.until(t, func() error { return l.commit("in its place") })
	l.Stop()

	// With less memory everything still loads, and works.
	l = startLimited(t, dir, 1, 32)
	for _, name := range []string{"0", "2", "3"} { // on both partitions
		expectError(t, "a known group", l.commit(name), nil)
		expectError(t, "a known transactional id", l.initProducer(name), nil)
	}
	expectError(t, "a new group", l.commit("1000"), kerr.InvalidCommitOffsetSize)
	expectError(t, "a new transactional id", l.initProducer("1000"), kerr.PolicyViolation)
	if listed, err := l.admin.ListGroups(l.ctx); err != nil || len(listed) != groups {
		t.Errorf("%d of %d groups: %v", len(listed), groups, err)
	}
}

func TestOverfullNodeStartsAndRecovers(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	dir := t.TempDir()
	l := startLimited(t, dir, 1, 256)
	produce := func(topic string) (int64, error) {
		r, err := l.ProduceSync(l.ctx, &kgo.Record{Topic: topic, Partition: 99}).First()
		return r.Offset, err
	}
	expectError(t, "a topic", l.create("old", 2750), nil)
	expectError(t, "a topic", l.create("new", 100), nil)
	_, err := produce("new")
	expectError(t, "a record", err, nil)
	l.Stop()

	l = startLimited(t, dir, 1, 32) // runs 2,728 replicas
	_, err = produce("old")
	expectError(t, "a record for a replica that runs", err, nil)
	if m, err := l.admin.Metadata(l.ctx, "new"); err != nil || m.Topics["new"].Partitions[99].Leader != -1 {
		t.Fatalf("a replica for which there is no memory: %+v, %v", m.Topics["new"].Partitions[99], err)
	}
	_, err = l.admin.DeleteTopic(l.ctx, "old")
	expectError(t, "deleting a topic", err, nil)
	if offset, err := produce("new"); offset != 1 || err != nil {
		t.Errorf("the second record of the replica that waited: offset %d, %v", offset, err)
	}
}

func TestDefaultPartitionsBeyondTheNodeAreRefused(t *testing.T) {
	t.Parallel()
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(),
		Configs: map[string]string{"node.memory.bytes": fmt.Sprint(48 << 20), "num.partitions": "1025"}})
	if err == nil {
		c.Stop()
	}
	if err == nil || !strings.Contains(err.Error(), "num.partitions=1025 is above the limit of 1024") {
		t.Error(err)
	}
}
