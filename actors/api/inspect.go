package api

import (
	"strings"

	"chronik/actors/message"
)

// maxClientID bounds what a connection keeps of its client id.
const maxClientID = 255

// Describe returns the client's identity as the reply to m.
func (c *Client) Describe(m *message.DescribeConnection) *message.DescribeConnectionReply {
	return &message.DescribeConnectionReply{Answered: message.Answered{Token: m.Token}, Principal: c.Principal,
		Address: c.Address(), Listener: c.Listener, ClientID: c.id, Software: c.Software, Protocol: string(c.Session.Protocol())}
}

// noteClientID keeps the beginning of the client id for Describe.
func (c *Call) noteClientID() {
	c.Client.id = strings.Clone(c.Header.ClientID[:min(len(c.Header.ClientID), maxClientID)])
}

// startTrace starts the latency trace of a produced batch. It returns nil unless the batch is sampled.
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
