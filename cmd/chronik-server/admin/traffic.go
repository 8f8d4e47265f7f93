package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/node/traffic"
	"chronik/protocol/extension"
)

// DefaultTrafficPrice is AWS's list price in dollars for a GB between zones: a cent out, and a cent in.
const DefaultTrafficPrice = "0.02"

// ParseTrafficPrice reads a price in dollars per GB.
func ParseTrafficPrice(text string) (float64, error) {
	const most = 1000 // keeps every result finite
	price, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(price) || price < 0 || price > most {
		return 0, fmt.Errorf("invalid price %q: use dollars per GB from 0 to %d, such as %s", text, most, DefaultTrafficPrice)
	}
	return price, nil
}

// TrafficOptions says how to measure and price the traffic between racks.
type TrafficOptions struct {
	Interval time.Duration
	Price    float64 // dollars per GB
	Top      int     // how many rows Traffic.Topics may have
}

// Traffic is the traffic between racks. All dollars are for a month, and computed from the rates of one interval.
type Traffic struct {
	Interval time.Duration `json:"interval_ns"`
	Price    float64       `json:"dollars_per_gb"`
	// Racks is empty if no node has one. Nothing is counted then.
	Racks []string `json:"racks"`
	// Uncounted lists the nodes whose traffic all figures lack.
	Uncounted []UncountedNode `json:"uncounted_nodes"`
	Kinds     []TrafficRow    `json:"kinds"`
	Total     TrafficRow      `json:"total,omitzero"`
	// Topics has the costliest pairs of topic and kind, and OmittedRows counts the others.
	Topics      []TrafficRow `json:"topics"`
	OmittedRows int          `json:"omitted_rows"`
	// Store is what object.store.replication saves now, and Savings what each setting would save in addition.
	Store   Saving   `json:"store,omitzero"`
	Savings []Saving `json:"savings"`
	// Warnings name the settings that do not have their effect.
	Warnings []string `json:"warnings"`
	// Notes state the assumptions.
	Notes []string `json:"notes"`
}

// UncountedNode is a node whose traffic is unknown.
type UncountedNode struct {
	Node  int32  `json:"node"`
	Error string `json:"error"`
}

// TrafficRow has rates in bytes per second, and their cost.
type TrafficRow struct {
	Topic   string  `json:"topic,omitempty"`
	Kind    string  `json:"kind"`
	Crossed float64 `json:"crossed_bytes_per_second"`
	Dollars float64 `json:"computed_dollars"`
	// Unknown has the traffic whose other end has no known rack. Its cost is an estimate.
	Unknown        float64 `json:"unknown_bytes_per_second"`
	UnknownDollars float64 `json:"estimated_unknown_dollars"`
}

// Saving is the effect of a setting on all topics.
type Saving struct {
	Setting string  `json:"setting"`
	Rate    float64 `json:"bytes_per_second"`
	// Dollars is the saving after RequestDollars, the cost of the object store's requests. It may be negative.
	Dollars        float64 `json:"computed_dollars"`
	RequestDollars float64 `json:"computed_request_dollars"`
	// Estimate says that the figures assume clients that are spread evenly over the racks.
	Estimate bool `json:"estimate"`
	// Topics are the few that save the most.
	Topics []string `json:"topics"`
}

// trafficSample has two readings of one run of a node.
type trafficSample struct{ before, after traffic.Reading }

var (
	errNoRack    = errors.New("the node has no rack; start it with --rack")
	errRestarted = errors.New("the node restarted during the measurement")
)

// Traffic reads each broker's counters twice, an interval apart. It fails if no node answers, as with Apache Kafka.
func (svc *ClusterService) Traffic(ctx context.Context, o TrafficOptions) (*Traffic, error) {
	nodes, err := svc.client.Nodes.List(ctx)
	if err != nil {
		return nil, err
	}
	samples, errs := make([]trafficSample, len(nodes)), make([]error, len(nodes))
	parallel(len(nodes), len(nodes), func(i int) { samples[i], errs[i] = svc.sampleTraffic(ctx, nodes[i], o.Interval) })
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return summarizeTraffic(nodes, samples, errs, o)
}

func (svc *ClusterService) sampleTraffic(ctx context.Context, n Node, interval time.Duration) (s trafficSample, err error) {
	if !n.Online {
		return s, errNodeDown
	}
	read := func() (traffic.Reading, error) {
		ctx, cancel := context.WithTimeout(ctx, detailTimeout)
		defer cancel()
		return extension.Do(ctx, svc.client.toNode(n.ID), admincall.RackTraffic, extension.None{})
	}
	if s.before, err = read(); err != nil {
		return s, err
	}
	if s.before.Rack == "" {
		return s, errNoRack
	}
	select {
	case <-time.After(interval):
	case <-ctx.Done():
		return s, ctx.Err()
	}
	s.after, err = read()
	return s, err
}

func summarizeTraffic(nodes []Node, samples []trafficSample, errs []error, o TrafficOptions) (*Traffic, error) {
	t := &Traffic{Interval: o.Interval, Price: o.Price, Racks: []string{}, Uncounted: []UncountedNode{}, Kinds: []TrafficRow{},
		Topics: []TrafficRow{}, Savings: []Saving{}, Warnings: []string{}, Notes: []string{}}
	for _, n := range nodes {
		if n.Rack != "" && !slices.Contains(t.Racks, n.Rack) {
			t.Racks = append(t.Racks, n.Rack)
		}
	}
	slices.Sort(t.Racks)
	if len(t.Racks) == 0 && slices.Contains(errs, errNoRack) {
		return t, nil
	}
	b, failure := newBill(nodes, len(t.Racks), o.Price), errNodeDown
	for i, s := range samples {
		err := errs[i]
		if err == nil && s.after.Started != s.before.Started {
			err = errRestarted
		}
		switch {
		case err == nil:
			b.addNode(s)
			continue
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return nil, err
		case errors.Is(err, context.DeadlineExceeded):
			err = errors.New("the node did not answer in time")
		}
		if !errors.Is(err, errNodeDown) { // any other reason says more
			failure = err
		}
		t.Uncounted = append(t.Uncounted, UncountedNode{nodes[i].ID, err.Error()})
	}
	if len(t.Uncounted) == len(nodes) {
		return nil, fmt.Errorf("cannot measure the traffic between racks: %w", failure)
	}
	b.fill(t, o.Top)
	return t, nil
}
