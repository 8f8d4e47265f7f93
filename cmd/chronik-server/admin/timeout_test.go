//go:build e2e

package admin

import (
	"context"
	bin "encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// fakeNode is a broker in memory, for tests in virtual time. Its responses are mostly empty.
type fakeNode struct {
	delays map[kmsg.Key]time.Duration
	amend  func(kmsg.Response)
	// describe answers DescribeConfigs for one resource.
	describe func(kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource
}

func (f fakeNode) serve(ctx context.Context, conn net.Conn) {
	for {
		var size uint32
		if bin.Read(conn, bin.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		key := kmsg.Key(bin.BigEndian.Uint16(frame))
		select {
		case <-ctx.Done():
			return
		case <-time.After(f.delays[key]):
		}
		resp, out := f.response(key), frame[4:8:8]
		resp.SetVersion(int16(bin.BigEndian.Uint16(frame[2:])))
		if r, ok := resp.(*kmsg.DescribeConfigsResponse); ok && f.describe != nil {
			req := kmsg.DescribeConfigsRequest{Version: r.Version}
			body := 10 + bin.BigEndian.Uint16(frame[8:]) + 1 // after the client id and the header's empty tags
			if req.ReadFrom(frame[body:]) != nil {
				return
			}
			r.Resources = append(r.Resources, f.describe(req.Resources[0]))
		}
		if resp.IsFlexible() && key != kmsg.ApiVersions {
			out = append(out, 0)
		}
		out = resp.AppendTo(out)
		_, _ = conn.Write(append(bin.BigEndian.AppendUint32(nil, uint32(len(out))), out...))
	}
}

func (f fakeNode) response(key kmsg.Key) kmsg.Response {
	resp := key.Response()
	switch r := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		for k := range int16(kmsg.UnregisterBroker) {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: k, MaxVersion: 9})
		}
	case *kmsg.MetadataResponse:
		r.ControllerID, r.Brokers = 1, []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "fake", Port: 1}}
		r.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}}}}
	}
	if f.amend != nil {
		f.amend(resp)
	}
	return resp
}

func (f fakeNode) run(t *testing.T, timeout time.Duration, test func(context.Context, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		kafka, err := kgo.NewClient(kgo.SeedBrokers("fake:1"), kgo.DisableClientMetrics(),
			kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go f.serve(t.Context(), server)
				return client, nil
			}))
		if err != nil {
			t.Fatal(err)
		}
		defer kafka.Close()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		test(ctx, New(kafka))
	})
}

func slowAt(key kmsg.Key, delay time.Duration) fakeNode {
	return fakeNode{delays: map[kmsg.Key]time.Duration{key: delay}}
}

func TestStatusSurvivesHangingNode(t *testing.T) {
	node := slowAt(kmsg.DescribeLogDirs, time.Hour)
	node.delays[kmsg.DescribeQuorum] = time.Hour
	node.run(t, 3*time.Second, func(ctx context.Context, c *Client) {
		if v, err := c.Cluster.Describe(ctx); err != nil || v.Nodes[0].Reachable() || v.Quorum.Err == nil {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

func TestStatusSurvivesHangingController(t *testing.T) {
	var calls atomic.Int32
	fakeNode{amend: func(resp kmsg.Response) {
		if kmsg.Key(resp.Key()) == kmsg.ListPartitionReassignments && calls.Add(1) == 1 {
			<-time.After(4 * time.Second)
		}
	}}.run(t, 3*time.Second, func(ctx context.Context, c *Client) {
		if _, err := c.Cluster.Describe(ctx); err != nil || calls.Load() != 2 {
			t.Errorf("%d calls: %v", calls.Load(), err)
		}
		<-time.After(time.Minute) // the first request must end inside the bubble
	})
}

// With dedicated controllers, Metadata names some broker as the controller.
func TestHangingBrokerIsNoLostQuorum(t *testing.T) {
	var calls atomic.Int32
	fakeNode{amend: func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.MetadataResponse:
			r.Brokers = append(r.Brokers, kmsg.MetadataResponseBroker{NodeID: 2, Host: "fake", Port: 2})
		case *kmsg.DescribeQuorumResponse:
			r.Topics = []kmsg.DescribeQuorumResponseTopic{{Partitions: []quorumState{{LeaderID: 9}}}}
			if calls.Add(1) == 1 {
				<-time.After(30 * time.Second)
			}
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		var v View
		c.Cluster.LookAtQuorum(ctx, &v)
		if v.Quorum.Leader != 9 {
			t.Errorf("got %+v", v.Quorum)
		}
		<-time.After(time.Minute) // the first request must end inside the bubble
	})
}

func TestFirstContactUsesItsWholeTimeout(t *testing.T) {
	slowAt(kmsg.Metadata, time.Hour).run(t, time.Minute, func(ctx context.Context, c *Client) {
		if _, errs := c.SeedClusters(ctx); errs[0] == nil || ctx.Err() == nil {
			t.Errorf("ended early: %v", errs)
		}
	})
}

func TestFindUnregisterNodeHasDeadline(t *testing.T) {
	slowAt(kmsg.ApiVersions, time.Hour).run(t, RequestTimeout+time.Second, func(ctx context.Context, c *Client) {
		if _, _, err := c.Nodes.FindUnregisterNode(ctx, 2); err == nil || ctx.Err() != nil {
			t.Errorf("%v, %v", err, ctx.Err())
		}
	})
}

func TestEachChunkOfACLsHasItsTimeout(t *testing.T) {
	slowAt(kmsg.CreateACLs, 2*time.Second).run(t, time.Hour, func(ctx context.Context, c *Client) {
		for timeout, want := range map[time.Duration]error{time.Second: context.DeadlineExceeded, 5 * time.Second: nil} {
			if err := c.Access.AddACLs(ctx, make([]acl.ACL, 4000), timeout); !errors.Is(err, want) {
				t.Errorf("timeout %v: %v", timeout, err)
			}
		}
	})
}

func TestProducerTimeout(t *testing.T) {
	slowAt(kmsg.Produce, time.Hour).run(t, 5*time.Second, func(ctx context.Context, c *Client) {
		p, err := c.Records.NewProducer(ctx, "t", time.Second)
		if err == nil {
			defer p.Close()
			err = errors.Join(p.Write(Record{}), p.Flush(ctx))
		}
		if err == nil || !strings.Contains(err.Error(), "acknowledged for 1s") {
			t.Error(err)
		}
	})
}

func TestFenceRetriesAfterElection(t *testing.T) {
	var calls atomic.Int32
	fakeNode{amend: func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.DescribeClusterResponse); ok {
			r.UnknownTags.Set(extension.Shared.Tag, []byte("{}"))
			if calls.Add(1) == 1 {
				r.ErrorCode = kerr.NotController.Code
			}
		}
	}}.run(t, time.Minute, func(ctx context.Context, c *Client) {
		if err := c.Backups.DetachStore(ctx); err != nil || calls.Load() != 2 {
			t.Errorf("%d calls: %v", calls.Load(), err)
		}
	})
}
