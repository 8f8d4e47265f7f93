//go:build e2e

package admin

import (
	"cmp"
	"context"
	bin "encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// lossyConn calls instead in place of delivering the response to one request with the key in lose.
type lossyConn struct {
	net.Conn
	lose    *atomic.Int32
	doomed  atomic.Bool
	instead func(net.Conn) error
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if c.lose.CompareAndSwap(int32(bin.BigEndian.Uint16(b[4:])), -1) {
		c.doomed.Store(true)
	}
	return c.Conn.Write(b)
}

func (c *lossyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.doomed.Load() {
		return 0, c.instead(c.Conn)
	}
	return n, err
}

func (r *topicRig) openLossy(lose *atomic.Int32, instead func(net.Conn) error) *Client {
	c, kafka, err := Open(kgo.SeedBrokers(r.cluster.Addrs()...), kgo.MetadataMinAge(retryInterval),
		kgo.RetryBackoffFn(func(int) time.Duration { return time.Millisecond }),
		kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return &lossyConn{Conn: conn, lose: lose, instead: instead}, err
		}))
	r.must(err)
	r.t.Cleanup(kafka.Close)
	return c
}

func TestAbandonedRequestWarnsOfTheChange(t *testing.T) {
	r := newTopicRig(t, 1, nil)
	var lose atomic.Int32
	lose.Store(int32(kmsg.CreateTopics))
	ctx, interrupt := context.WithCancel(r.ctx)
	defer interrupt()
	c := r.openLossy(&lose, func(conn net.Conn) error {
		interrupt()
		_, err := io.Copy(io.Discard, conn) // until the client gives up
		return cmp.Or(err, io.EOF)
	})
	_, err := c.Topics.Create(ctx, NewTopic{Name: "new"})
	if err = c.ExplainLostChange(err, time.Time{}); !errors.Is(err, context.Canceled) || !errors.Is(err, ErrLostChange) {
		t.Error(err)
	}
}

func TestRefusalAfterLostResponseWarnsOfTheChange(t *testing.T) {
	r := newTopicRig(t, 1, nil)
	var lose atomic.Int32
	c := r.openLossy(&lose, func(net.Conn) error { return os.ErrDeadlineExceeded })
	create := func(name string) error {
		_, err := c.Topics.Create(r.ctx, NewTopic{Name: name})
		return err
	}
	for _, step := range []struct {
		what    string
		lose    kmsg.Key
		run     func() error
		refusal error
		warns   bool
	}{
		{"create", kmsg.CreateTopics, func() error { return create("new") }, kerr.TopicAlreadyExists, true},
		{"create again", -1, func() error { return create("new") }, kerr.TopicAlreadyExists, false},
		{"grow", kmsg.CreatePartitions, func() error {
			_, err := c.Topics.AddPartitions(r.ctx, "new", 1)
			return err
		}, kerr.InvalidPartitions, true},
		{"delete", kmsg.DeleteTopics, func() error { return c.Topics.Delete(r.ctx, "new") }, ErrNotFound, true},
		{"lose only a read", kmsg.Metadata, func() error { return c.Topics.Delete(r.ctx, "new") }, ErrNotFound, false},
	} {
		lose.Store(int32(step.lose))
		began := time.Now()
		err := c.ExplainLostChange(step.run(), began)
		if !errors.Is(err, step.refusal) || errors.Is(err, ErrLostChange) != step.warns {
			t.Errorf("%s: %v", step.what, err)
		}
	}
}

func TestWhichRequestsMayChange(t *testing.T) {
	for want, keys := range map[bool][]kmsg.Key{
		true: {kmsg.OffsetCommit, kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs, kmsg.AlterClientQuotas, kmsg.DeleteRecords,
			kmsg.AlterShareGroupOffsets, kmsg.DeleteACLs, kmsg.CreateDelegationToken, kmsg.WriteTxnMarkers, extension.Shared.Key},
		false: {kmsg.Metadata, kmsg.Fetch, kmsg.OffsetFetch, kmsg.ListOffsets, kmsg.DescribeConfigs, kmsg.SASLAuthenticate,
			kmsg.ConsumerGroupHeartbeat, kmsg.InitProducerID, kmsg.Produce},
	} {
		for _, key := range keys {
			if mayChange(key) != want {
				t.Errorf("mayChange(%s) is %v", key.Name(), !want)
			}
		}
	}
}
