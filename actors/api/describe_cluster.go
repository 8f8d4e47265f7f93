package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// endpointBrokers is the endpoint type of brokers (KIP-919). Controllers have no listeners of their own
// here.
const endpointBrokers = 1

// describeCluster answers DescribeCluster 0-2 (KIP-700).
func describeCluster(c *Call) {
	req := c.Request.(*kmsg.DescribeClusterRequest)
	im := c.Image()
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.EndpointType = endpointBrokers
	if req.Version >= 1 && req.EndpointType != endpointBrokers {
		code, text := kerror.UnsupportedEndpointType, "Unsupported endpoint type "+itoa(int64(req.EndpointType))
		if req.EndpointType == 2 {
			code, text = kerror.MismatchedEndpointType, "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"
		}
		resp.ErrorCode, resp.ErrorMessage = int16(code), &text
		c.Reply(resp)
		return
	}
	resp.ClusterID = im.ClusterID
	resp.ControllerID = int32(c.controller(im))
	resp.ClusterAuthorizedOperations = operations(req.IncludeClusterAuthorizedOperations, clusterOperations)
	for _, b := range c.brokers(im) {
		x := kmsg.NewDescribeClusterResponseBroker()
		x.NodeID, x.Host, x.Port, x.Rack = int32(b.id), b.host, b.port, b.rack
		resp.Brokers = append(resp.Brokers, x)
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		n := im.Nodes[id]
		if host, port := c.address(n); req.IncludeFencedBrokers && !c.View().Online(id) && host != "" { // KIP-1073
			x := kmsg.NewDescribeClusterResponseBroker()
			x.NodeID, x.Host, x.Port, x.Rack, x.IsFenced = int32(id), host, port, nullable(n.Rack), true
			resp.Brokers = append(resp.Brokers, x)
		}
	}
	c.Reply(resp)
}
