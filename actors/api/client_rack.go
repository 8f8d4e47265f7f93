package api

import (
	"time"

	"chronik/actors/node/racktraffic"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// redirectPause is the least time between two redirects of a partition for a client that has not named a rack. Some
// clients ignore the preferred read replica, and each redirect costs them an empty response.
const redirectPause = 30 * time.Second

// clientRack is the rack of a connection's client, with the counters of its traffic.
type clientRack struct {
	named          string         // client.rack of the last fetch
	mapped         string         // the rack of its address in client.rack.subnets
	config         *config.Broker // from which the other fields were derived; nil if they are outdated
	received, sent *racktraffic.Counter
}

// redirect records that a client was sent to a replica in its rack.
type redirect struct {
	offset kafka.Offset
	at     time.Duration // monotonic
}

// CountReceived counts the bytes of a request for the client's rack.
func (c *Client) CountReceived(n int) { c.currentRack().received.Add(n) }

// CountSent counts the bytes of a response for the client's rack.
func (c *Client) CountSent(n int) { c.currentRack().sent.Add(n) }

func (c *Client) currentRack() *clientRack {
	r, cfg := &c.rack, c.Node.Config()
	if r.config == cfg {
		return r
	}
	r.config = cfg
	r.mapped = cfg.ClientRacks.RackOf(c.Address())
	if c.Proxied {
		return r
	}
	counted := r.mapped
	if counted == "" && c.Node.View.Image().HasRack(r.named) { // a client cannot add label values of its own
		counted = r.named
	}
	r.received = c.Node.Traffic.FromClients(counted)
	r.sent = c.Node.Traffic.To(racktraffic.Client, counted)
	return r
}

// readRack returns the rack whose replicas should serve a fetch, or "" if the leaders should.
func (f *fetchCall) readRack() string {
	if r := &f.Client.rack; r.named != f.req.Rack {
		r.named = f.req.Rack
		r.config = nil
	}
	cfg := f.Config()
	switch {
	case f.req.Version < 11, !cfg.RackAwareReads && len(cfg.ClientRacks) == 0:
		return ""
	case f.req.Rack != "":
		return f.req.Rack
	case replicaID(f.req) == extension.Undelayed: // a cluster link, which reads only from leaders
		return ""
	case f.req.MinBytes <= 0 || f.req.MaxWaitMillis <= 0:
		// A fetch that never waits is a single read by a tool, which may take an empty response for the end of the log.
		return ""
	}
	return f.Client.currentRack().mapped
}

// justRedirected reports whether the client has come back from a replica in its rack without progress, because the
// segment there is corrupt, for example, or has not gone there.
func (f *fetchCall) justRedirected(p *fetchPart) bool {
	last, ok := f.Client.redirects[p.part.Group]
	if !ok {
		return false
	}
	paused := f.req.Rack == "" && f.Monotonic()-last.at < redirectPause
	return paused || last.offset == p.want.offset
}

func (f *fetchCall) recordRedirect(p *fetchPart) {
	if f.Client.redirects == nil { // few clients have a rack
		f.Client.redirects = map[wal.GroupID]redirect{}
	}
	f.Client.redirects[p.part.Group] = redirect{p.want.offset, f.Monotonic()}
}
