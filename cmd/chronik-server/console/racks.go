package console

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/node/racktraffic"
	"chronik/cmd/chronik-server/admin"
)

// rackCounts is a reading of one node's counters.
type rackCounts struct {
	TimeMs int64               `json:"time_ms"`
	Counts []racktraffic.Count `json:"counts"`
}

// rackRoute is the traffic of one kind from one rack to another.
type rackRoute struct {
	racktraffic.Route
	// Bytes is the sum of Counters, or -1 if a node that has a share in it has not answered.
	Bytes    int64     `json:"bytes"`
	Counters []counter `json:"counters"`
}

// rackTraffic is empty on a cluster without racks. A route that it lacks has had no traffic, unless Missing has entries.
type rackTraffic struct {
	Routes []rackRoute `json:"routes"`
	partial
}

func (c *call) rackTraffic() (rackTraffic, error) {
	nodes, err := c.admin.Nodes(c.ctx)
	if err != nil {
		return rackTraffic{}, err
	}
	if !slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Rack != "" }) {
		return rackTraffic{[]rackRoute{}, c.partial()}, nil
	}
	found := c.inspect("traffic", c.online(), inspection{Racks: true})
	readings := map[int32]*rackCounts{}
	for _, n := range nodes {
		f, answered := found[n.ID]
		switch what := fmt.Sprintf("traffic of node %d", n.ID); {
		case !answered:
		case n.Rack == "":
			c.lacks(what, errors.New("it has no rack"))
		case f.Racks == nil:
			c.lacks(what, errors.New("it runs an older version"))
		default:
			readings[n.ID] = f.Racks
		}
	}
	return rackTraffic{sumRoutes(nodes, readings), c.partial()}, nil
}

// sumRoutes adds up the nodes' counts. Replication is counted by its sender, and client traffic by the node at either end.
func sumRoutes(nodes []admin.Node, readings map[int32]*rackCounts) []rackRoute {
	counters, silent := map[racktraffic.Route][]counter{}, map[string]bool{}
	for _, n := range nodes {
		reading := readings[n.ID]
		if reading == nil {
			silent[cmp.Or(n.Rack, racktraffic.Unknown)] = true
			continue
		}
		for _, count := range reading.Counts {
			counters[count.Route] = append(counters[count.Route], counter{n.ID, reading.TimeMs, count.Bytes})
		}
	}
	routes := []rackRoute{}
	for _, route := range slices.SortedFunc(maps.Keys(counters), compareRoutes) {
		sum := rackRoute{Route: route, Counters: counters[route]}
		for _, n := range sum.Counters {
			sum.Bytes += n.Bytes
		}
		if silent[route.From] || (route.Kind == racktraffic.Client && silent[route.To]) {
			sum.Bytes = -1
		}
		routes = append(routes, sum)
	}
	return routes
}

func compareRoutes(a, b racktraffic.Route) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
}
