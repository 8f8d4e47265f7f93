package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/extension"
	"chronik/protocol/provision"
)

// requestFunc is a function that implements kmsg.Requestor.
type requestFunc func(context.Context, kmsg.Request) (kmsg.Response, error)

// Request calls f.
func (f requestFunc) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return f(ctx, req)
}

// toNode returns a requestor for one node, which retries if the connection breaks.
func (c *Client) toNode(id int32) requestFunc { return c.kafka.Broker(int(id)).RetriableRequest }

// toCluster lets the client choose the node, and returns when ctx ends. The client itself ignores ctx during the
// handshake with a node that hangs.
func (c *Client) toCluster() requestFunc {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		var resp kmsg.Response
		done := make(chan error, 1)
		go func() {
			var err error
			resp, err = c.kafka.Request(ctx, req)
			done <- err
		}()
		select {
		case err := <-done:
			return resp, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// IDs returns the sorted ids of the nodes that are up.
func (svc *NodeService) IDs(ctx context.Context) (ids []int32, err error) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch metadata: %w", err)
	}
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}

// Node is a member of the cluster.
type Node struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack"`
	Online  bool   `json:"online"`
}

// List returns all nodes sorted by id, including those that are down, as the first bootstrap server sees them.
func (svc *NodeService) List(ctx context.Context) ([]Node, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, svc.client.kafka.SeedBrokers()[0])
	if err != nil {
		return nil, err
	}
	nodes := []Node{}
	for _, b := range resp.Brokers {
		nodes = append(nodes, Node{b.NodeID, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), deref(b.Rack), !b.IsFenced})
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes, responseError(resp.ErrorCode, resp.ErrorMessage)
}

// brokerMetadata fetches metadata without topics. It bypasses kadm's cache, which may name a former metadata leader
// indefinitely.
func (c *Client) brokerMetadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	return req.RequestWith(ctx, c.kafka)
}

// controller returns the id of the metadata leader.
func (c *Client) controller(ctx context.Context) (int32, error) {
	m, err := c.brokerMetadata(ctx)
	if err != nil {
		return -1, err
	}
	if m.ControllerID < 0 {
		err = kerr.NotController
	}
	return m.ControllerID, err
}

// NodeVersion is a node's release and feature levels.
type NodeVersion struct {
	// Chronik is true for every release, including 0.1.0, which does not report its release.
	Chronik bool
	// Release is nil if the node does not report one.
	Release              *string
	Supported, Finalized cluster.FeatureLevel
}

// Version returns a node's release and feature levels. A level that it does not report is 1.
func (svc *NodeService) Version(ctx context.Context, node int32) (NodeVersion, error) {
	v := NodeVersion{Supported: cluster.Level1, Finalized: cluster.Level1}
	release, outer, err := extension.Exchange(ctx, svc.client.kafka.Broker(int(node)), admincall.Release, extension.None{})
	resp, answered := outer.(*kmsg.ApiVersionsResponse)
	if !answered {
		return v, err
	}
	v.Chronik = extension.IsChronik(resp)
	if err == nil {
		v.Release = &release
	}
	for _, f := range resp.SupportedFeatures {
		if f.Name == cluster.ChronikVersion {
			v.Supported = cluster.FeatureLevel(f.MaxVersion)
		}
	}
	for _, f := range resp.FinalizedFeatures {
		if f.Name == cluster.ChronikVersion {
			v.Finalized = cluster.FeatureLevel(f.MaxVersionLevel)
		}
	}
	return v, kerr.ErrorForCode(resp.ErrorCode)
}

// Inspect sends a query of the console to a node's inspector.
func (svc *NodeService) Inspect(ctx context.Context, node int32, query json.RawMessage) (json.RawMessage, error) {
	answer, err := extension.Do(ctx, svc.client.kafka.Broker(int(node)), admincall.Inspect, query)
	if errors.Is(err, kerr.UnsupportedVersion) {
		err = errors.New("its console is off, or it runs an older version")
	}
	return answer, err
}

// Provision asks a node for a step of `cluster secure`, and returns its state after that. It takes no Client, since
// the steps change how the node is reached. The node's refusal is an *extension.Error; see kerr.IsRetriable.
func Provision(ctx context.Context, node kmsg.Requestor, r provision.Request) (provision.Status, error) {
	if r.Step == provision.ReplaceCA {
		return extension.Do(ctx, node, admincall.ReplaceCA, admincall.ReplaceCARequest{Sealed: r.Sealed})
	}
	call, ok := admincall.Secure[r.Step]
	if !ok {
		return provision.Status{}, fail(ErrInvalid, "unknown step %q", r.Step)
	}
	return extension.Do(ctx, node, call, r)
}
