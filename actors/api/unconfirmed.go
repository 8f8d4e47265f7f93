package api

import (
	"maps"
	"slices"

	"chronik/actors/message"
	"chronik/wal"
)

// sentUnconfirmed records that a batch with acks=0 was sent to the replica of a group.
func (c *Client) sentUnconfirmed(g wal.GroupID) {
	if c.unconfirmed == nil {
		c.unconfirmed = map[wal.GroupID]struct{}{}
	}
	c.unconfirmed[g] = struct{}{}
}

// Unconfirmed reports whether the client has sent batches with acks=0 since the last ConfirmAppends.
func (c *Client) Unconfirmed() bool { return len(c.unconfirmed) > 0 }

// ConfirmAppends calls done once each of the client's acks=0 batches has either been refused, or reached the point at which
// acks=1 would acknowledge it.
func (c *Client) ConfirmAppends(host Host, done func()) {
	groups := slices.Sorted(maps.Keys(c.unconfirmed))
	c.unconfirmed = nil
	arrived := gather(len(groups), done)
	deadline := c.Node.Env.Clock.Now().Add(Patience)
	for _, g := range groups {
		pid := c.Node.View.Replica(g)
		if pid == nil {
			arrived()
			continue
		}
		host.Ask(pid, Patience+grace, func(r message.ReplyTo) any {
			return &message.AppendBatch{ReplyTo: r, Barrier: true, Deadline: deadline}
		}, OnReply[*message.AppendBatchReply](func(*message.AppendBatchReply, bool) { arrived() }))
	}
}
