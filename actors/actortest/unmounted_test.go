//go:build e2e

package actortest

import (
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/wal/vfs/memfs"
)

// TestUnmounted: a node whose disk is not mounted starts with an empty directory. While partitions have
// their only copy on that disk, it is not admitted, and says which partitions these are. They are served
// again once the disk is mounted. If the disk is given up by its name, it is replaced.
func TestUnmounted(t *testing.T) {
	c := NewCluster(1, 3)
	cryptotest.SetGlobalRandom(t, 1)
	Watch(c)
	said := map[string]int{}
	c.Tell(func(line string) {
		for _, s := range []string{"node 2  ERROR rejected by peer", "node 2  INFO cannot form or join a cluster: node 2 has an empty data directory"} {
			if strings.Contains(line, s) && strings.Contains(line, "single-") && strings.Contains(line, "--lost-directory") {
				said[s]++
			}
		}
	})
	for _, n := range c.Nodes {
		n.Start()
	}
	admin, made := c.NewClient("admin"), 0
	admin.CreateTopic("single", 3, 1, func() { made++ })
	admin.CreateTopic("triple", 3, 3, func() { made++ })
	until := func(what string, f func() bool) {
		t.Helper()
		if !c.RunUntil(30*time.Second, f) {
			t.Fatalf("%s: not so after half a minute; %v", what, c.Violation)
		}
	}
	first, second := c.Nodes[0], c.Nodes[1]
	led := func() bool { // every partition, as the first node sees it
		for g := range first.View().Image().ByGroup {
			if l := first.View().Leader(g).Leader; l < 0 || !first.View().Online(l) {
				return false
			}
		}
		return true
	}
	until("all partitions are led", func() bool { return made == 2 && led() })

	known := first.View().Image().Nodes[2].Directory
	second.CrashKeeping(1)
	mounted := second.Disk
	second.Disk = memfs.NewMem()
	second.Start()
	c.RunUntil(20*time.Second, func() bool { return false })
	if first.View().Image().Nodes[2].Directory != known || len(said) != 2 {
		t.Fatalf("the node was admitted, or is silent: %v", said)
	}
	if said["node 2  ERROR rejected by peer"] > 2 { // once by each of the others
		t.Errorf("it repeats itself: %v", said)
	}

	second.Crash()
	second.Disk = mounted
	second.Start()
	until("the disk is mounted, and everything is led again", led)

	second.Crash()
	second.Disk = memfs.NewMem()
	second.Settings.LostDirectory = known.String()
	second.Start()
	until("the disk is given up", func() bool {
		return first.View().Image().Nodes[2].Directory != known && second.View().Image().Nodes[2] != nil
	})
	if c.Violation != nil {
		t.Fatal(c.Violation)
	}
}
