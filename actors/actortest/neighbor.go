package actortest

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/extension"
)

// NewNeighbor prepares another cluster of n nodes in the same world and network. Its node ids begin 10 above c's, so
// that addresses and cuts are unambiguous.
func (c *Cluster) NewNeighbor(n int) *Cluster { return newCluster(c.Net, c.Nodes[0].ID+10, n) }

// Servers returns the addresses of the cluster's brokers.
func (c *Cluster) Servers() (addrs []string) {
	for _, n := range c.brokers() {
		addrs = append(addrs, KafkaAddr(n.ID))
	}
	return addrs
}

// StartNodes starts the nodes that are down.
func (c *Cluster) StartNodes() {
	for _, n := range c.Nodes {
		n.Start()
	}
}

// Separate cuts the links between two clusters, until Net.Heal.
func (c *Cluster) Separate(other *Cluster) { c.eachLinkTo(other, c.Net.Cut) }

// SetDistance adds to the round-trip time between two clusters.
func (c *Cluster) SetDistance(other *Cluster, roundTrip time.Duration) {
	c.eachLinkTo(other, func(from, to int) { c.Net.Delay(from, to, roundTrip/2) })
}

func (c *Cluster) eachLinkTo(other *Cluster, f func(from, to int)) {
	for _, a := range c.Nodes {
		for _, b := range other.Nodes {
			f(a.ID, b.ID)
			f(b.ID, a.ID)
		}
	}
}

// Await sends a request to a broker, or to a random one if addr is "", and runs the world until it has a result.
func (c *Client) Await(addr string, req kmsg.Request) (resp kmsg.Response, err error) {
	if addr == "" {
		addr = c.anyBroker()
	}
	c.Ask(addr, req, func(r kmsg.Response, e error) { resp, err = r, e })
	if !c.cluster.RunUntil(2*clientRequest, func() bool { return resp != nil || err != nil }) {
		return nil, c.cluster.Violation
	}
	return resp, err
}

// AwaitCall is Await for an admin call to a random broker.
func AwaitCall[Req, Resp any](c *Client, call *extension.Call[Req, Resp], req Req) (resp Resp, err error) {
	outer, err := call.Request(req)
	if err != nil {
		return resp, err
	}
	answer, err := c.Await("", outer)
	if err != nil {
		return resp, err
	}
	return call.Response(answer)
}
