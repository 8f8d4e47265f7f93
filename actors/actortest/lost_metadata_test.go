//go:build e2e

package actortest

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/wal"
)

// TestBornAfterLostMetadata: the leader of the metadata log is cut off, accepts commands that are never
// committed, and crashes. After a restart it must not measure what it knows by the end of that log:
// otherwise it would serve no new partition until the cluster's metadata have changed as often.
func TestBornAfterLostMetadata(t *testing.T) {
	c := founded(t, 3, 0)
	admin, made := c.NewClient("admin"), 0
	admin.CreateTopic("first", 3, 3, func() { made++ })
	if !c.RunUntil(30*time.Second, func() bool { return made == 1 }) {
		t.Fatal(c.Violation)
	}
	c.RunUntil(10*time.Second, func() bool { return false })
	old := c.Nodes[c.Nodes[0].View().Leader(wal.MetaGroup).Leader-1]
	for _, n := range c.Nodes {
		if n != old {
			c.Net.Cut(old.ID, n.ID)
			c.Net.Cut(n.ID, old.ID)
		}
	}
	create := func(addr, name string, on int32, done func(code int16)) {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Version, req.TimeoutMillis = 5, 3000
		x := kmsg.NewCreateTopicsRequestTopic()
		x.Topic, x.NumPartitions, x.ReplicationFactor = name, 1, 3
		if on > 0 {
			x.NumPartitions, x.ReplicationFactor = -1, -1
			a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			a.Partition, a.Replicas = 0, []int32{on}
			x.ReplicaAssignment = append(x.ReplicaAssignment, a)
		}
		req.Topics = append(req.Topics, x)
		admin.Ask(addr, req, func(r kmsg.Response, err error) {
			if done == nil {
				return
			}
			if err != nil {
				done(-1)
				return
			}
			done(r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
		})
	}
	for i := range 5 {
		create(KafkaAddr(old.ID), fmt.Sprint("lost-", i), 0, nil)
	}
	c.RunUntil(3*time.Second, func() bool { return false }) // the links are dead, and with them what was sent
	old.CrashKeeping(1)
	c.Net.Heal()
	c.RunUntil(10*time.Second, func() bool { return false })
	old.Start()
	c.RunUntil(20*time.Second, func() bool { return false })
	other := c.Nodes[old.ID%3]
	code := int16(-2)
	create(KafkaAddr(other.ID), "new", int32(old.ID), func(c int16) { code = c })
	if !c.RunUntil(10*time.Second, func() bool { return code != -2 }) || code != 0 {
		t.Fatalf("creating: %d %v", code, c.Violation)
	}
	led := func() bool {
		im := other.View().Image()
		return im.Topics["new"] != nil && other.View().Leader(im.Topics["new"].Partitions[0].Group).Leader > 0
	}
	if !c.RunUntil(10*time.Minute, led) {
		t.Errorf("ten minutes after its creation the partition on node %d has no leader; the node's metadata are at %d, %s %v", old.ID, old.View().Image().Index, c.Misplaced(), c.Violation)
	}
}
