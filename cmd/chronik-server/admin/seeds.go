package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// identify asks a node for its cluster and the nodes that are up.
func identify(ctx context.Context, to kmsg.Requestor) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	m, err := req.RequestWith(ctx, to)
	if err == nil && len(m.Brokers) == 0 {
		err = errors.New("the node has no cluster metadata: the cluster has not formed yet, or the node is not a member")
	}
	return m, err
}

// SeedClusters returns the cluster id of each bootstrap server, or why it has none. It retries only timeouts. If
// one server answers, the others get no more than NodeTimeout.
func (c *Client) SeedClusters(ctx context.Context) (ids []string, errs []error) {
	seeds := c.kafka.SeedBrokers()
	ids, errs = make([]string, len(seeds)), make([]error, len(seeds))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	grace, endGrace := context.WithTimeout(ctx, NodeTimeout)
	defer endGrace()
	parallel(len(seeds), len(seeds), func(i int) {
		errs[i] = Retry(ctx, retryInterval, func() (bool, error) {
			m, err := identify(ctx, seeds[i])
			if err == nil {
				ids[i] = deref(m.ClusterID)
				c.routes.watch.learn(m)
				context.AfterFunc(grace, cancel)
			}
			failure, ok := errors.AsType[net.Error](err)
			return ok && failure.Timeout(), err
		})
	})
	return ids, errs
}

// Seed returns the first bootstrap server, for Provision.
func (c *Client) Seed() kmsg.Requestor { return c.kafka.SeedBrokers()[0] }

// SeedNodes returns the address of each node that is up, according to the first bootstrap server. It does not retry.
func (c *Client) SeedNodes(ctx context.Context) (map[int32]string, error) {
	return nodesKnownTo(ctx, c.Seed())
}

func nodesKnownTo(ctx context.Context, node kmsg.Requestor) (map[int32]string, error) {
	m, err := identify(ctx, node)
	if err != nil {
		return nil, err
	}
	return addressesIn(m), nil
}

func addressesIn(m *kmsg.MetadataResponse) map[int32]string {
	addrs := map[int32]string{}
	for _, b := range m.Brokers {
		addrs[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	return addrs
}

// UseSeeds replaces the bootstrap servers, also for later producers and consumers.
func (c *Client) UseSeeds(addrs ...string) error {
	err := c.kafka.UpdateSeedBrokers(addrs...)
	if err == nil {
		c.routes.setSeeds(addrs)
	}
	return err
}

// ForeignCluster returns the id of a cluster other than id to which an advertised address leads, or "" if there is none.
// Such a mismatch happens when a node behind a forwarded port advertises localhost:9092.
func (c *Client) ForeignCluster(ctx context.Context, id string) (other string, err error) {
	seedCtx, cancelSeed := context.WithTimeout(ctx, NodeTimeout)
	defer cancelSeed()
	nodes, err := c.SeedNodes(seedCtx)
	if err != nil { // it may have stopped during a long preview
		nodes, err = nodesKnownTo(ctx, c.toCluster())
	}
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	// Use the addresses as seeds. Otherwise a node of another cluster refuses the connection instead of reporting its
	// cluster id (KIP-1242).
	probe, err := c.clone(kgo.SeedBrokers(slices.Sorted(maps.Values(nodes))...))
	if err != nil {
		return "", err
	}
	defer probe.Close()
	ids, _ := New(probe).SeedClusters(ctx) // an unreachable node cannot receive a misdirected change
	return cmp.Or(slices.DeleteFunc(ids, func(x string) bool { return x == id })...), nil
}
