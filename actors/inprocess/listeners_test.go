package inprocess

import (
	"context"
	"fmt"
	"maps"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
)

func startWith(t *testing.T, o Options) *Cluster {
	t.Helper()
	o.Dir = t.TempDir()
	c, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	return c
}

func somePorts(t *testing.T, n int) []int {
	t.Helper()
	ports, err := freePorts(n)
	if err != nil {
		t.Fatal(err)
	}
	return ports
}

func clientOf(t *testing.T, addr string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.MetadataMinAge(20*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

func generous(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// askSeed sends a request to the client's bootstrap server.
func askSeed[R kmsg.Response](t *testing.T, cl *kgo.Client, req kmsg.Request) R {
	t.Helper()
	resp, err := cl.SeedBrokers()[0].RetriableRequest(generous(t), req)
	if err != nil {
		t.Fatalf("%s: %v", kmsg.NameForKey(req.Key()), err)
	}
	return resp.(R)
}

// waitUntil polls until ok returns true.
func waitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for ctx := generous(t); !ok(); {
		select {
		case <-ctx.Done():
			t.Fatalf("timed out waiting until %s", what)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// TestAddressesBelongToTheListener: nodes 1 and 2 have a second listener, and node 3 does not.
func TestAddressesBelongToTheListener(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	ports := somePorts(t, 2)
	c := startWith(t, Options{Nodes: 3, NodeConfigs: func(node int) map[string]string {
		if node == 3 {
			return nil
		}
		return map[string]string{
			"listeners":                      fmt.Sprintf("PLAINTEXT://:1,OUT://127.0.0.1:%d", ports[node-1]),
			"advertised.listeners":           fmt.Sprintf("OUT://localhost:%d", ports[node-1]),
			"listener.security.protocol.map": "OUT:PLAINTEXT",
		}
	}})
	for name, want := range map[string]map[int32]string{
		"PLAINTEXT": {1: c.Addrs()[0], 2: c.Addrs()[1], 3: c.Addrs()[2]},
		"OUT":       {1: fmt.Sprint("localhost:", ports[0]), 2: fmt.Sprint("localhost:", ports[1])},
	} {
		cl := clientOf(t, want[1])
		got := map[int32]string{}
		see := func(id int32, host string, port int32) {
			t.Helper()
			got[id] = net.JoinHostPort(host, fmt.Sprint(port))
			if got[id] != want[id] {
				t.Fatalf("listener %s: node %d is at %s, want %q", name, id, got[id], want[id])
			}
		}
		waitUntil(t, "Metadata lists all nodes", func() bool {
			for _, b := range askSeed[*kmsg.MetadataResponse](t, cl, kmsg.NewPtrMetadataRequest()).Brokers {
				see(b.NodeID, b.Host, b.Port)
			}
			return maps.Equal(got, want)
		})
		describe := kmsg.NewPtrDescribeClusterRequest()
		describe.IncludeFencedBrokers = true
		for _, b := range askSeed[*kmsg.DescribeClusterResponse](t, cl, describe).Brokers {
			see(b.NodeID, b.Host, b.Port)
		}
		quorum := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
			{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}
		for _, n := range askSeed[*kmsg.DescribeQuorumResponse](t, cl, quorum).Nodes {
			for _, l := range n.Listeners {
				see(n.NodeID, l.Host, int32(l.Port))
				if l.Name != name {
					t.Errorf("DescribeQuorum names listener %s, want %s", l.Name, name)
				}
			}
		}
		clear(got)
		waitUntil(t, "a coordinator is found", func() bool {
			find := &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"a", "b", "c", "d", "e", "f", "g", "h", "i"}}
			for _, x := range askSeed[*kmsg.FindCoordinatorResponse](t, cl, find).Coordinators {
				if x.ErrorCode == 0 {
					see(x.NodeID, x.Host, x.Port)
				}
			}
			return len(got) > 0
		})
	}
}
