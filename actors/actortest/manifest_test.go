//go:build e2e

package actortest

import (
	"fmt"
	"testing"
)

// TestManifestRotsBeforeStart: a node is down while the manifest of a partition on its disk becomes unreadable,
// and with it everything that its replica had moved to segments. When the node is back, a new replica takes the
// place of the old one and copies the partition from the others.
func TestManifestRotsBeforeStart(t *testing.T) {
	c := founded(t, 3, 0)
	var w *Workload
	c.NewClient("admin").CreateTopic("t", 1, 3, func() { w = NewWorkload(c, "t", 1, 2); w.KeepThree() })
	c.waitFor(t, "records are acknowledged", func() bool { return w != nil && w.Acked > 1000 })
	group, _ := w.committedEnd(0)
	n := c.Nodes[1]
	manifest := fmt.Sprintf("data/segments/%d/manifest", group)
	n.CrashKeeping(1)
	if _, ok := n.Disk.Flip(manifest, 20, 1); !ok {
		t.Fatalf("there is no %s", manifest)
	}
	n.rotten = true
	old := c.Nodes[0].View().Image().ByGroup[group].Partition.Voters
	n.Start()
	c.waitFor(t, "three replicas are in sync, one of them new", func() bool {
		v := c.Nodes[0].View()
		p := v.Image().ByGroup[group].Partition
		return p.Target == nil && p.Voters[0]+p.Voters[1]+p.Voters[2] != old[0]+old[1]+old[2] && len(v.InSync(v.Leader(group))) == 3
	})
	n.rotten = false
	w.Stop()
	c.waitFor(t, "everything is acknowledged and read", w.Settled)
	w.Verify()
	w.PowerCut()
	if c.Violation != nil {
		t.Fatal(c.Violation)
	}
}
