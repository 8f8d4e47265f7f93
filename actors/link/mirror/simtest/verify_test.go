//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/message"
)

func TestVerifierDropsAbandonedReads(t *testing.T) {
	p := newPair(t, 1, nil)
	p.write(0, "a")
	p.link(0)
	p.awaitEqual(0)
	p.source.SetDistance(p.target, 600*time.Millisecond)
	node, req := p.target.Nodes[0].Handle.Node, message.LinkReadRequest{Topic: "t"}
	for range 32 {
		node.Runtime.System.Root.Send(node.Mirrors, &message.ReadSource{LinkReadRequest: req})
	}
	p.RunFor(message.ReadSourceTimeout)
	if chunk, err := actortest.AwaitCall(p.here, admincall.LinkRead, req); err != nil || len(chunk.Sums) != 1 || chunk.Bytes == 0 {
		t.Errorf("%+v, %v", chunk, err)
	}
}
