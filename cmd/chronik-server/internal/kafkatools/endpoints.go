package kafkatools

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/internal/node"
	"chronik/cmd/chronik-server/internal/term"
)

// endpoint is a row of kafka-cluster list-endpoints. A controller has no state.
type endpoint struct {
	id                      int32
	host, port, rack, state string
}

func listEndpoints(r *run) error {
	r.atMostOne(controllerOption.names, "include-fenced-brokers")
	if r.has(controllerOption.names) {
		q, err := askController(r)
		if err == nil {
			printEndpoints(r, "controller", controllerEndpoints(q, r.addresses(controllerOption.names, "")[0]))
		}
		return err
	}
	return r.connectAndRun(func(ctx context.Context) error {
		req := kmsg.NewPtrDescribeClusterRequest()
		req.IncludeFencedBrokers = r.has("include-fenced-brokers")
		resp, err := req.RequestWith(ctx, r.kafka)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		var brokers []endpoint
		for _, b := range resp.Brokers {
			state := "unfenced"
			if b.IsFenced {
				state = "fenced"
			}
			brokers = append(brokers, endpoint{b.NodeID, b.Host, fmt.Sprint(b.Port), *cmp.Or(b.Rack, new("")), state})
		}
		printEndpoints(r, "broker", brokers)
		return nil
	})
}

// controllerEndpoints returns the voters. A standalone node has no peer address, so it gets the one that was asked.
func controllerEndpoints(q *node.Quorum, asked string) (voters []endpoint) {
	for _, v := range q.Log.CurrentVoters {
		_, address, _ := strings.Cut(cmp.Or(q.Endpoints[v.ReplicaID]...), "://")
		host, port, _ := net.SplitHostPort(cmp.Or(address, asked)) // both were validated
		voters = append(voters, endpoint{id: v.ReplicaID, host: host, port: port})
	}
	return voters
}

// printEndpoints does not use printTable, since Kafka sizes these columns without their headings.
func printEndpoints(r *run, kind string, all []endpoint) {
	var hostWidth, rackWidth int
	for _, e := range all {
		hostWidth, rackWidth = max(hostWidth, len(e.host)), max(rackWidth, len(e.rack))
	}
	line := func(id, host, port, rack, state, last string) {
		r.printf("%-10s %-*s %-10s %-*s ", id, hostWidth, term.Printable(host), port, cmp.Or(rackWidth, 10), term.Printable(rack))
		if kind == "broker" {
			r.printf("%-10s ", state)
		}
		r.printf("%-15s\n", last)
	}
	line("ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE")
	slices.SortFunc(all, func(a, b endpoint) int { return cmp.Compare(a.id, b.id) })
	for _, e := range all {
		line(fmt.Sprint(e.id), e.host, e.port, cmp.Or(e.rack, "null"), e.state, kind)
	}
}
