package kafkaclient

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

const (
	maxCoordinators = 100_000
	// routingLane is for the client's own requests, which a caller's slow request or Disconnect must not hold up.
	routingLane = -1
)

type targetKind uint8

const (
	toAny targetKind = iota
	toBroker
	toCoordinator
	toAddress
)

// Target says which broker gets a request.
type Target struct {
	kind   targetKind
	broker int32
	group  string
	addr   string
}

// Any is the first broker that can be reached.
var Any = Target{}

// Broker is the broker with an id.
func Broker(id int32) Target { return Target{kind: toBroker, broker: id} }

// Coordinator is a group's coordinator. Requests to it keep their order only once it is known.
func Coordinator(group string) Target { return Target{kind: toCoordinator, group: group} }

// address is whichever broker listens at addr.
func address(addr string) Target { return Target{kind: toAddress, addr: addr} }

// Brokers returns the sorted ids of the brokers in the latest metadata.
func (c *Client) Brokers() []int32 { return slices.Sorted(maps.Keys(c.brokers)) }

// Metadata describes topics, or all if topics is nil. It creates none.
func (c *Client) Metadata(topics []string, done func(*kmsg.MetadataResponse, error)) {
	Do(c, Any, metadataRequest(topics), func(resp *kmsg.MetadataResponse, err error) {
		if err == nil {
			err = Refusal(resp.ErrorCode, "Describe", "the cluster")
		}
		done(resp, err)
	})
}

func metadataRequest(topics []string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{}
	if topics != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(topics))
	}
	for i, name := range topics {
		req.Topics[i].Topic = &name
	}
	return req
}

func (c *Client) learnBrokers(m *kmsg.MetadataResponse) {
	if len(m.Brokers) > 0 {
		clear(c.brokers)
	}
	for _, b := range m.Brokers {
		c.brokers[b.NodeID] = addressOf(b)
	}
}

func addressOf(b kmsg.MetadataResponseBroker) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// addresses returns the bootstrap servers, followed by the other brokers.
func (c *Client) addresses() []string {
	addrs := slices.Clone(c.options.Source.Servers)
	for _, id := range c.Brokers() {
		if !slices.Contains(c.options.Source.Servers, c.brokers[id]) {
			addrs = append(addrs, c.brokers[id])
		}
	}
	return addrs
}

func (c *Client) listBrokers(done func(error)) {
	c.Send(Request{Lane: routingLane, Body: metadataRequest([]string{})}, func(r Response, err error) {
		r.Free()
		done(err)
	})
}

func (c *Client) refresh() {
	if !c.refreshing {
		c.refreshing = true
		c.listBrokers(func(error) { c.refreshing = false })
	}
}

// resolve finds the addresses to try. It may call done before it returns.
func (c *Client) resolve(to Target, done func([]string, error)) {
	if to == Any {
		done(c.addresses(), nil)
		return
	}
	if to.kind == toAddress {
		done([]string{to.addr}, nil)
		return
	}
	if addr, ok := c.brokers[to.broker]; ok {
		done([]string{addr}, nil)
		return
	}
	c.listBrokers(func(err error) {
		addr, ok := c.brokers[to.broker]
		if err == nil && !ok {
			err = fmt.Errorf("%w: source broker %d is offline", ErrUnreachable, to.broker)
		}
		done([]string{addr}, err)
	})
}

// ForgetCoordinator makes the next request for a group look for its coordinator. Call it after NOT_COORDINATOR.
func (c *Client) ForgetCoordinator(group string) { delete(c.coordinators, group) }

func (c *Client) sendToCoordinator(r *call) {
	group := r.To.group
	if id, ok := c.coordinators[group]; ok {
		r.To = Broker(id)
		c.Send(r.Request, func(resp Response, err error) {
			if err != nil {
				c.ForgetCoordinator(group)
			}
			r.done(resp, err)
		})
		return
	}
	find := Request{Lane: routingLane, Body: &kmsg.FindCoordinatorRequest{CoordinatorKey: group}, MaxVersion: 3}
	Exchange(c, find, func(resp *kmsg.FindCoordinatorResponse, err error) {
		if err == nil {
			err = Refusal(resp.ErrorCode, "Describe", fmt.Sprintf("group %q", group))
		}
		if err == nil && resp.NodeID < 0 {
			err = kerror.CoordinatorNotAvailable
		}
		if err != nil {
			r.fail(err)
			return
		}
		if len(c.coordinators) >= maxCoordinators {
			clear(c.coordinators)
		}
		c.coordinators[group] = resp.NodeID
		c.sendToCoordinator(r)
	})
}
