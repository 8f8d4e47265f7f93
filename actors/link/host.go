package link

import (
	"encoding/json"
	"fmt"
	"time"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
)

const commandTimeout = 8 * time.Second

// host gives the actor's components access to the local cluster. Once its box is closed, none of its callbacks runs.
type host struct {
	node *actors.Node
	box  *ask.Box
	// responses limits the memory of source responses that the actor has not read yet; nil in a simulation.
	responses env.FrameMemory
}

func (h *host) image() *cluster.Image { return h.node.View.Image() }
func (h *host) now() time.Duration    { return h.node.Env.Clock.Monotonic() }
func (h *host) timestamp() kafka.Timestamp {
	return kafka.Timestamp(h.node.Env.Clock.Now().UnixMilli())
}

func (h *host) connect(l *cluster.ClusterLink) *kafkaclient.Client {
	return kafkaclient.New(h.box.Context(), h.node.Env, kafkaclient.Options{Source: l.Source, ClusterID: l.SourceID, Undelayed: l.Chronik,
		MaxResponse: int(max(h.node.Budget.Mirrors()/4, 8<<20)), Memory: h.responses})
}

// call sends a pollCall or syncCall to a node's link actor.
func (h *host) call(node kafka.NodeID, timeout time.Duration, name string, body json.RawMessage,
	done func(json.RawMessage, error)) {
	var to wal.ReplicaID
	if n := h.image().Nodes[node]; n != nil {
		to = n.Replica
	}
	call := message.LinkCall{Name: name, Body: body}
	peerlink.ClusterLinks.Ask(h.box, h.node, to, timeout, call, func(body json.RawMessage, err error) {
		if peerlink.Unanswered(err) {
			err = fmt.Errorf("request to node %d timed out", node)
		}
		done(body, err)
	})
}

// barrier waits until the local image includes all committed metadata changes.
func (h *host) barrier(done func(error)) {
	h.box.Command(message.MetaCommand{Kind: message.CmdBarrier}, commandTimeout,
		func(reply *message.MetaCommandReply) { done(ask.ErrorOf(reply)) })
}

func (h *host) alter(c *message.AlterLink, done func(error)) {
	h.follow(c, false, func(_ []message.TopicResult, err error) { done(err) })
}

// follow proposes an AlterLink command, and returns the result for each topic of c.Follow.
func (h *host) follow(c *message.AlterLink, dryRun bool, done func([]message.TopicResult, error)) {
	command := message.MetaCommand{Kind: message.CmdAlterLink, Body: must.JSON(c), ValidateOnly: dryRun}
	h.box.Command(command, commandTimeout, func(reply *message.MetaCommandReply) {
		var results message.TopicResults
		err := ask.ErrorOf(reply)
		if err == nil {
			err = json.Unmarshal(reply.Body, &results)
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
