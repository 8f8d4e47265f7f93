package link

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/wal"
)

const commandTimeout = 8 * time.Second

// timerFired runs a callback in the actor.
type timerFired struct{ run func() }

// mailbox matches the actor's replies with its requests.
type mailbox struct {
	ctx     actor.Context // of the current message
	token   uint64
	pending map[uint64]func(reply any)
	// responses limits what sources have sent and the actor has not read; nil in a simulation.
	responses env.FrameMemory
}

func (m *mailbox) deliver(token uint64, reply any) {
	if done := m.pending[token]; done != nil {
		delete(m.pending, token)
		done(reply)
	}
}

// host is how a part of the actor reaches its cluster. Once it is closed, none of its callbacks runs.
type host struct {
	node   *actors.Node
	box    *mailbox
	closed bool
}

func (h *host) image() *cluster.Image { return h.node.View.Image() }
func (h *host) now() time.Duration    { return h.node.Env.Clock.Monotonic() }
func (h *host) timestamp() kafka.Timestamp {
	return kafka.Timestamp(h.node.Env.Clock.Now().UnixMilli())
}

func (h *host) connect(l *cluster.ClusterLink) *kafkaclient.Client {
	return kafkaclient.New(h.box.ctx, h.node.Env, kafkaclient.Options{Source: l.Source, ClusterID: l.SourceID,
		MaxResponse: int(max(h.node.Budget.Mirrors()/4, 8<<20)), Memory: h.box.responses})
}

// After runs f in the actor.
func (h *host) After(d time.Duration, f func()) {
	h.post(d, func() {
		if !h.closed {
			f()
		}
	})
}

func (h *host) post(d time.Duration, f func()) (cancel func()) {
	root, self := h.node.Runtime.System.Root, h.box.ctx.Self()
	return h.node.Env.Clock.After(d, func() { root.Send(self, &timerFired{f}) })
}

// Ask sends a request to an actor. The reply is nil after the timeout, or if there is no such actor.
func (h *host) Ask(to *actor.PID, timeout time.Duration, build func(message.ReplyTo) any, done func(reply any)) {
	if to == nil {
		h.After(0, func() { done(nil) })
		return
	}
	h.box.token++
	token := h.box.token
	cancel := h.post(timeout, func() { h.box.deliver(token, nil) })
	h.box.pending[token] = func(reply any) {
		cancel()
		if !h.closed {
			done(reply)
		}
	}
	h.box.ctx.Send(to, build(message.ReplyTo{PID: h.box.ctx.Self(), Token: token}))
}

// CallNode runs linksync.Serve on a node.
func (h *host) CallNode(node kafka.NodeID, body json.RawMessage, done func(json.RawMessage, error)) {
	h.call(node, 2*commandTimeout, syncCall, body, done)
}

func (h *host) call(node kafka.NodeID, timeout time.Duration, name string, body json.RawMessage,
	done func(json.RawMessage, error)) {
	var to wal.ReplicaID
	if n := h.image().Nodes[node]; n != nil {
		to = n.Replica
	}
	pid, build := peerlink.ClusterLinks.Route(h.box.ctx.Self(), h.node, to, timeout, message.LinkCall{Name: name, Body: body})
	h.Ask(pid, timeout, build, func(reply any) {
		body, err := peerlink.ClusterLinks.Outcome(reply)
		if peerlink.Unanswered(err) {
			err = fmt.Errorf("request to node %d timed out", node)
		}
		done(body, err)
	})
}

// Propose runs a metadata command.
func (h *host) Propose(kind message.CommandKind, body any, done func(json.RawMessage, error)) {
	h.command(&message.MetaCommand{Kind: kind, Body: must.JSON(body)}, done)
}

func (h *host) command(c *message.MetaCommand, done func(json.RawMessage, error)) {
	build := func(to message.ReplyTo) any {
		c.ReplyTo, c.Deadline = to, h.node.Env.Clock.Now().Add(commandTimeout)
		return c
	}
	h.Ask(h.node.Metadata(), commandTimeout, build, func(reply any) {
		switch got, ok := reply.(*message.MetaCommandReply); {
		case !ok:
			done(nil, extension.Errorf(kerror.RequestTimedOut, "metadata command timed out"))
		case got.Reason != kerror.None:
			done(nil, extension.ErrorFor(got.Reason, got.Message))
		default:
			done(got.Body, nil)
		}
	})
}

// barrier waits until the image has all that is committed.
func (h *host) barrier(done func(error)) {
	h.command(&message.MetaCommand{Kind: message.CmdBarrier}, func(_ json.RawMessage, err error) { done(err) })
}

func (h *host) alter(c *message.AlterLink, done func(error)) {
	h.follow(c, false, func(_ []message.TopicResult, err error) { done(err) })
}

// follow is alter with the results of c.Follow.
func (h *host) follow(c *message.AlterLink, dryRun bool, done func([]message.TopicResult, error)) {
	command := &message.MetaCommand{Kind: message.CmdAlterLink, Body: must.JSON(c), ValidateOnly: dryRun}
	h.command(command, func(body json.RawMessage, err error) {
		var results message.TopicResults
		if err == nil {
			err = json.Unmarshal(body, &results)
		}
		done(results.Topics, err)
	})
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
