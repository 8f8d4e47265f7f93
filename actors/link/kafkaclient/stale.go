package kafkaclient

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// staleCheckLane isolates the request of LeaveStaleBrokers, whose broker may not respond.
const staleCheckLane = -2

// LeaveStaleBrokers moves the connections to Any away from a broker that has lost its controller. Such a broker serves old
// metadata, and still lists itself when the others no longer do. Each call compares against the broker list of one reference
// broker, chosen round robin.
func (c *Client) LeaveStaleBrokers(done func()) {
	ids := c.Brokers()
	c.mostBrokers = max(c.mostBrokers, len(ids))
	if len(ids) == 0 || c.mostBrokers < 2 {
		done()
		return
	}
	c.staleChecks++
	reference := Broker(ids[c.staleChecks%len(ids)])
	req := Request{To: reference, Lane: staleCheckLane, Body: metadataRequest([]string{})}
	Exchange(c, req, func(m *kmsg.MetadataResponse, err error) {
		c.Disconnect(reference, staleCheckLane)
		defer done()
		if err != nil {
			return
		}
		alive := brokerIDs(m)
		if !slices.Contains(alive, reference.broker) { // the reference broker is stale itself
			return
		}
		for _, conn := range slices.Clone(c.conns) {
			if conn.to == Any && conn.session != nil && conn.session.ready {
				conn.leaveUnlessAmong(alive)
			}
		}
	})
}

// leaveUnlessAmong closes the session if its broker's metadata lists a broker that is not in alive.
func (c *conn) leaveUnlessAmong(alive []int32) {
	s := c.session
	Exchange(c.client, Request{Lane: c.lane, Body: metadataRequest([]string{})}, func(m *kmsg.MetadataResponse, err error) {
		if err != nil || !slices.ContainsFunc(brokerIDs(m), func(id int32) bool { return !slices.Contains(alive, id) }) {
			return
		}
		c.client.Post(func() {
			if c.session == s {
				c.sessionFailed(fmt.Errorf("%s: %w: the broker has stale metadata", s.addr, ErrUnreachable))
			}
		})
	})
}

func brokerIDs(m *kmsg.MetadataResponse) (ids []int32) {
	for _, b := range m.Brokers {
		ids = append(ids, b.NodeID)
	}
	return ids
}
