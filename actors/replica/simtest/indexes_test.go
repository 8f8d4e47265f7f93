//go:build e2e

package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// compactedFiles has replicas whose segments are compacted and stay as they are. Their disks are scrubbed all the time.
func compactedFiles(t *testing.T, nodes int) (b *bench, written map[kafka.Offset]string) {
	b = newBench(t, rig.Options{Nodes: nodes, FlushBytes: 500, KeepBytes: 1, Configs: map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"},
		Broker: func(c *config.Broker) {
			c.TopicDefaults.SegmentBytes, c.CleanerBackoff, c.ScrubInterval = 3000, 100*time.Millisecond, 500*time.Millisecond
		}})
	written = map[kafka.Offset]string{}
	for i := range 150 {
		key, value := fmt.Sprint("key", i%50), fmt.Sprint("value", i)
		written[b.set(key, value)] = key + "=" + value
	}
	b.RunFor(5 * time.Second)
	for name := range files(t, b.leader()) {
		if strings.Contains(name, "-") { // a generation
			return b, written
		}
	}
	t.Fatal("nothing was compacted")
	return b, nil
}

// TestIndexRebuilt damages .idx files of running and stopped nodes. They must be rebuilt if no peer has the
// same segment, because it is compacted or because the partition has no other replicas.
func TestIndexRebuilt(t *testing.T) {
	compacted, _ := compactedFiles(t, 3)
	for what, b := range map[string]*bench{"compacted": compacted, "alone": filled(t, rig.Options{Broker: func(c *config.Broker) { c.ScrubInterval = 500 * time.Millisecond }})} {
		told := b.told()
		for _, m := range b.Machines {
			want := files(t, m)
			for name := range want {
				if !strings.HasSuffix(name, ".idx") {
					continue
				}
				flip(t, m.Disk, name)
				if m == b.Machines[0] {
					m.Crash(0)
					m.Start()
				}
				if !b.healed(m, want) {
					t.Fatalf("%s: %s of node %d stays damaged\n%s", what, name, m.ID, strings.Join((*told)[max(0, len(*told)-30):], "\n"))
				}
			}
		}
	}
}
