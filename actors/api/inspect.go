package api

import (
	"bytes"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
)

// maxInspectQuery bounds what a connection can queue for the inspector.
const maxInspectQuery = 64 << 10

// inspect answers a DescribeLogDirs request that carries a query of the console, which therefore needs Describe on
// the cluster. It reports whether it did.
func (c *Call) inspect(req *kmsg.DescribeLogDirsRequest) bool {
	var query []byte
	req.UnknownTags.Each(func(tag uint32, b []byte) {
		if tag == message.InspectTag && len(b) <= maxInspectQuery {
			query = bytes.Clone(b)
		}
	})
	inspector := c.Client.Node.Inspector.Load()
	if query == nil || inspector == nil {
		return false
	}
	c.Ask(inspector, func(r message.ReplyTo) any { return &message.Inspect{ReplyTo: r, Query: query} }, func(reply any) {
		resp := kmsg.NewPtrDescribeLogDirsResponse()
		if r, ok := reply.(*message.InspectReply); ok {
			resp.UnknownTags.Set(message.InspectTag, r.Answer)
		}
		c.Reply(resp)
	})
	return true
}

// Describe answers m.
func (c *Client) Describe(m *message.DescribeConnection) *message.DescribeConnectionReply {
	return &message.DescribeConnectionReply{Answered: message.Answered{Token: m.Token}, Principal: c.Principal,
		Address: c.Address(), Listener: c.Listener, ClientID: c.id, Software: c.Software}
}

// noteClientID keeps the beginning of the client id for Describe.
func (c *Call) noteClientID() {
	c.Client.id = strings.Clone(c.Header.ClientID[:min(len(c.Header.ClientID), maxCachedName)])
}

// startTrace returns nil unless the batch is sampled.
func (c *Call) startTrace() *message.ProduceTrace {
	if s := &c.Client.Node.Sampler; s.Enabled() {
		if now := c.Env().Clock.Monotonic(); s.Pick(now) {
			return &message.ProduceTrace{Sent: now}
		}
	}
	return nil
}

// endTrace hands a trace to the inspector, which has enabled the sampler. t may be nil.
func (c *Call) endTrace(t *message.ProduceTrace) {
	if t != nil {
		t.Answered = c.Env().Clock.Monotonic()
		c.Tell(c.Client.Node.Inspector.Load(), t)
	}
}
