//go:build e2e

package admin

import (
	"cmp"
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// silentPair is a cluster of the nodes n:1 and n:2. Node 2 also has the address alias:2.
type silentPair struct {
	second   atomic.Pointer[fakeNode] // serves new connections
	unlisted atomic.Bool              // node 2 is missing from the metadata
	noRoute  atomic.Bool              // dials of node 2 fail at once
}

func (p *silentPair) setDelays(ping, request time.Duration) {
	p.second.Store(&fakeNode{amend: p.list, delays: map[kmsg.Key]time.Duration{kmsg.ApiVersions: ping, kmsg.ListGroups: request}})
}

func (p *silentPair) list(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		r.Topics, r.Brokers = nil, []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "n", Port: 1}}
		if !p.unlisted.Load() {
			r.Brokers = append(r.Brokers, kmsg.MetadataResponseBroker{NodeID: 2, Host: "n", Port: 2})
		}
	case *kmsg.FindCoordinatorResponse:
		r.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", NodeID: 1}}
	case *kmsg.DescribeGroupsResponse:
		r.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: "g"}}
	}
}

func (p *silentPair) open(t *testing.T, seed string) *Client {
	c, kafka, err := Open(kgo.SeedBrokers(seed), kgo.DisableClientMetrics(), kgo.MetadataMinAge(retryInterval),
		kgo.Dialer(func(_ context.Context, _, addr string) (net.Conn, error) {
			if addr != "n:1" && p.noRoute.Load() {
				return nil, syscall.ENETUNREACH
			}
			client, server := net.Pipe()
			node := *p.second.Load()
			if addr == "n:1" {
				node.delays = nil
			}
			go node.serve(t.Context(), server)
			return client, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	if _, errs := c.SeedClusters(t.Context()); errs[0] != nil {
		t.Fatal(errs[0])
	}
	return c
}

func TestOnlyANodeThatIsDownLosesItsConnections(t *testing.T) {
	const slow = 9 * time.Second
	for name, test := range map[string]struct {
		ping                    time.Duration
		noRoute, unlisted, down bool
	}{
		"slow request":                {},
		"overloaded":                  {ping: slow},
		"cut off from the other node": {unlisted: true},
		"frozen":                      {ping: time.Hour, unlisted: true, down: true},
		"vanished":                    {noRoute: true, unlisted: true, down: true},
	} {
		for _, seed := range []string{"n:2", "alias:2"} {
			t.Run(name+" at "+seed, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var p silentPair
					p.setDelays(0, slow)
					c := p.open(t, seed)
					p.setDelays(test.ping, slow)
					p.unlisted.Store(test.unlisted)
					p.noRoute.Store(test.noRoute)
					began := time.Now()
					_, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), c.Seed())
					if took := time.Since(began); (err != nil) != test.down || (took < slow/2) != test.down {
						t.Fatalf("after %v: %v", took, err)
					}
					p.setDelays(0, 0)
					p.noRoute.Store(false)
					<-time.After(2 * pingTimeout)
					if _, err := identify(t.Context(), c.Seed()); err != nil {
						t.Error("after the node has recovered:", err)
					}
				})
			})
		}
	}
}

func TestNodeThatReturnsSlowlyIsUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p silentPair
		p.setDelays(0, time.Hour)
		c := p.open(t, "n:2")
		p.unlisted.Store(true)
		p.setDelays(time.Hour, time.Hour)
		if _, err := c.Seed().Request(t.Context(), kmsg.NewPtrListGroupsRequest()); err == nil {
			t.Fatal("the frozen node responded")
		}
		p.unlisted.Store(false)
		p.setDelays(pingTimeout+time.Second, 0)
		<-time.After(5 * pingTimeout)
		if _, err := identify(t.Context(), c.Seed()); err != nil {
			t.Error(err)
		}
	})
}

func TestReadsSucceedWithoutANodeThatFreezes(t *testing.T) {
	for name, read := range map[string]func(context.Context, *Client) error{
		"all nodes": func(ctx context.Context, c *Client) error {
			_, err := c.Groups.List(ctx)
			return err
		},
		"coordinator": func(ctx context.Context, c *Client) error {
			_, err := c.Groups.members(ctx, Group{Name: "g", Type: "classic"})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			for range 20 { // the client asks a random node for the coordinator
				synctest.Test(t, func(t *testing.T) {
					var p silentPair
					p.setDelays(time.Hour, time.Hour)
					c := p.open(t, "n:1")
					time.AfterFunc(time.Second, func() { p.unlisted.Store(true) })
					began := time.Now()
					_, err := c.Metadata(t.Context())
					if err = cmp.Or(err, read(t.Context(), c)); err != nil || time.Since(began) > 5*time.Second {
						t.Errorf("after %v: %v", time.Since(began), err)
					}
				})
			}
		})
	}
}
