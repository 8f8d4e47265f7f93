package group

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group/consumer"
	"chronik/actors/group/grouptest"
	"chronik/wal"
)

// countingCatalog counts the names that it lists.
type countingCatalog struct {
	catalog
	listed int
}

func (c *countingCatalog) NamesSince(mark int64) []string {
	names := c.catalog.NamesSince(mark)
	c.listed += len(names)
	return names
}

func (c *countingCatalog) create(name string, partitions int) {
	t := &cluster.Topic{Name: name, ID: grouptest.IDOf(name)}
	for i := range partitions {
		p := &cluster.Partition{Group: c.im.NextGroup}
		t.Partitions = append(t.Partitions, p)
		c.im.ByGroup[p.Group] = cluster.PartitionRef{Topic: t, Partition: t.Partitions[i]}
		c.im.NextGroup++
	}
	c.im.Topics[name], c.im.ByID[t.ID] = t, t
	c.im.Index++
}

func (c *countingCatalog) delete(name string) {
	delete(c.im.Topics, name)
	delete(c.im.ByID, grouptest.IDOf(name))
	maps.DeleteFunc(c.im.ByGroup, func(_ wal.GroupID, r cluster.PartitionRef) bool { return r.Topic.Name == name })
	c.im.Index++
}

func TestRegexIsMatchedAgainstNewTopicsOnly(t *testing.T) {
	c := &countingCatalog{catalog: catalog{cluster.NewView(1, nil).Image()}}
	c.im.NextGroup = 1
	for i := range 500 {
		c.create(fmt.Sprint("other", i), 2)
	}
	c.create("in-a", 1)
	g := consumer.NewGroup()
	memory := &consumer.Memory{}
	pattern := "in-.*"
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group = "g"
	req.MemberID = "m"
	req.SubscribedTopicRegex = &pattern
	heartbeat := func(stored bool, listed int, want ...string) {
		t.Helper()
		c.listed = 0
		limits := consumer.Limits{MaxSize: 1, Assignor: "uniform"}
		d := consumer.NewDraft(g, memory, c, limits, time.UnixMilli(1), nil)
		if _, err := d.Heartbeat(req, consumer.Client{}); err != nil {
			t.Fatal(err)
		}
		if got := d.Group().Patterns[pattern].Topics; c.listed != listed || !slices.Equal(got, want) {
			t.Errorf("%d names matched and %v found, want %d and %v", c.listed, got, listed, want)
		}
		if stored {
			g = d.Group()
			d.Stored()
		}
	}
	heartbeat(true, 501, "in-a")
	heartbeat(true, 0, "in-a")
	c.create("in-b", 3)
	heartbeat(false, 1, "in-a", "in-b") // the append fails, so the name is matched again
	heartbeat(true, 1, "in-a", "in-b")
	c.delete("in-a")
	heartbeat(true, 0, "in-b")
	c.delete("in-b")
	c.create("in-b", 1)
	c.create("in-a", 600) // more partitions than there are topics
	heartbeat(true, 2, "in-a", "in-b")
	*memory = consumer.Memory{} // another coordinator
	heartbeat(true, 502, "in-a", "in-b")
}
