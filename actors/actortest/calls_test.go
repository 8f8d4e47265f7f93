//go:build e2e

package actortest

import (
	"errors"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// callFrom makes a call between two nodes, and runs the cluster until it has a result.
func callFrom[Req, Resp any](t *testing.T, c *Cluster, from, to kafka.NodeID, call *peerlink.Call[Req, Resp],
	req Req) (resp Resp, err error) {
	t.Helper()
	node, done := c.Nodes[from-1].Handle.Node, false
	box := node.NewBox()
	caller := actor.ReceiveFunc(func(ctx actor.Context) {
		box.Receive(ctx)
		if _, ok := ctx.Message().(*actor.Started); ok {
			call.Ask(box, node, node.View.Image().Nodes[to].Replica, time.Hour, req,
				func(r Resp, e error) { resp, err, done = r, e, true })
		}
	})
	node.Runtime.System.Root.Spawn(node.Runtime.Props(actors.KindConnection, func() actor.Actor { return caller }))
	c.waitFor(t, "the call has a result", func() bool { return done })
	return resp, err
}

func TestCallBetweenNodes(t *testing.T) {
	c := founded(t, 3, 0)
	c.waitFor(t, "all know the cluster", func() bool {
		v := c.Nodes[0].View()
		return v != nil && len(v.Image().Nodes) == 3 && v.Online(2) && v.Online(3)
	})
	c.leadMetadata(t, 2)
	for from := range kafka.NodeID(2) {
		if r, err := callFrom(t, c, from+1, 2, peerlink.AutopilotStatus, extension.None{}); err != nil || r.Leader != 2 {
			t.Errorf("from node %d: %+v, %v", from+1, r, err)
		}
	}
	_, err := callFrom(t, c, 1, 3, peerlink.Backup, message.BackupRequest{Op: message.BackupList})
	if refusal, ok := errors.AsType[*extension.Error](err); !ok || refusal.Code != kerror.InvalidRequest {
		t.Errorf("without an object store: %v", err)
	}
	c.Nodes[2].Crash()
	if _, err := callFrom(t, c, 1, 3, peerlink.Health, extension.None{}); !peerlink.Unanswered(err) {
		t.Errorf("to a node that is down: %v", err)
	}
}
