package admin

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// identify asks a node for its cluster and the nodes that are up.
func identify(ctx context.Context, to kmsg.Requestor) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	m, err := req.RequestWith(ctx, to)
	if err == nil && len(m.Brokers) == 0 {
		err = errors.New("the node has no cluster metadata: it was removed or has not joined yet")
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
	m, err := identify(ctx, c.Seed())
	if err != nil {
		return nil, err
	}
	addrs := map[int32]string{}
	for _, b := range m.Brokers {
		addrs[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	return addrs, nil
}

// UseSeeds replaces the bootstrap servers.
func (c *Client) UseSeeds(addrs ...string) error { return c.kafka.UpdateSeedBrokers(addrs...) }

// ForeignCluster reports whether requests would go to another cluster than the given one. This happens when a node
// behind a forwarded port advertises localhost:9092.
func (c *Client) ForeignCluster(ctx context.Context, id string) (other string, found bool) {
	ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	check := func(to kmsg.Requestor) *string {
		m, err := identify(ctx, to)
		if err != nil || m.ClusterID == nil || *m.ClusterID == id {
			return nil // a node that does not answer changes nothing either
		}
		return m.ClusterID
	}
	foreign := check(c.kafka) // this also discovers the nodes
	if foreign == nil {
		nodes := c.kafka.DiscoveredBrokers()
		ids := make([]*string, len(nodes))
		parallel(len(nodes), len(nodes), func(i int) { ids[i] = check(nodes[i]) })
		foreign = cmp.Or(ids...)
	}
	return deref(foreign), foreign != nil
}
