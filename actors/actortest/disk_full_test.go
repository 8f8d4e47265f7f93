//go:build e2e

package actortest

import (
	"testing"

	"chronik/actors/message"
	"chronik/actors/node/health"
)

func TestFullDiskIsReported(t *testing.T) {
	c := founded(t, 3, 0)
	node := c.Nodes[0].Handle.Node
	c.waitFor(t, "the node has started", func() bool { return node.WAL != nil })
	for _, full := range []bool{true, false} {
		node.Runtime.System.Root.Send(node.WAL, &message.FillDisk{Full: full})
		c.waitFor(t, "the condition follows the disk", func() bool {
			return len(node.Health.Conditions.Of(health.DiskFull)) > 0 == full
		})
	}
}
