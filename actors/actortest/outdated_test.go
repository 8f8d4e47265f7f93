//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/offline/recovery"
	"chronik/wal/vfs/memfs"
)

// outdating is a cluster whose dedicated controllers can be put back to a time before the topic t.
type outdating struct {
	*piloted
	clients              *lossClients
	controllers, brokers []*Node
	copies               []*memfs.Mem
}

func newOutdating(t *testing.T, seed uint64, voters int) *outdating {
	o := &outdating{}
	o.piloted, o.controllers, o.brokers = newDedicated(t, seed, voters, 3)
	o.clients = &lossClients{Scene: newScene(t, o.Cluster, "admin")}
	o.deleteTopic()
	o.copies = o.swapDisks(nil)
	return o
}

// swapDisks restarts the controllers with other disks, unless that is nil, and returns copies of the former ones.
func (o *outdating) swapDisks(disks []*memfs.Mem) (former []*memfs.Mem) {
	for i, n := range o.controllers {
		n.Crash()
		former = append(former, n.CopyDisk())
		if disks != nil {
			o.OnEvent = nil // the invariants do not allow two histories
			n.RollBack(disks[i])
		}
	}
	for _, n := range o.controllers {
		n.Start()
	}
	return former
}

func (o *outdating) deleteTopic() {
	o.leader().ask(o.t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}}})
	o.RunFor(time.Second)
}

func (o *outdating) snapshot(n *Node) {
	n.Handle.Node.Runtime.System.Root.Send(n.Handle.Node.Metadata(), &message.ReleaseLog{})
	o.RunFor(time.Second)
}

func (o *outdating) write() {
	o.create(message.CreateTopic{Name: "t", Partitions: partitions, ReplicationFactor: 3})
	o.clients.start()
	o.clients.awaitAcks()
	o.clients.paused = true
	o.RunFor(time.Second)
}

// acknowledges reports whether a broker acknowledges the creation of a topic.
func (o *outdating) acknowledges(n *Node, topic string) (created bool) {
	req := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 3000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}}
	o.clients.Ask(func() string { return KafkaAddr(n.ID) }, req, func(r kmsg.Response) bool {
		created = r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode == 0
		return true
	})
	return created
}

func (o *outdating) diverged() bool {
	return slices.ContainsFunc(o.Nodes, func(n *Node) bool {
		return n.Alive() && len(n.Handle.Node.Health.Conditions.Of(health.MetadataDiverged)) > 0
	})
}

func (o *outdating) mustRefuse() {
	o.t.Helper()
	for i, name := range []string{"new", "t", "other"} {
		if o.acknowledges(o.brokers[i], name) {
			o.t.Fatalf("the creation of %s was acknowledged", name)
		}
	}
	o.await("the leader's condition", func() bool { return o.reports(health.MetadataDiverged) })
}

func (n *Node) recoverQuorum(t *testing.T) {
	n.Crash()
	n.Disk.Before = nil
	plan, err := recovery.OpenKeeping(n.Disk, n.Settings.DataDir, nil)
	if err == nil {
		err = plan.Apply()
		_ = plan.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Start()
}

// recoverFrom follows the advice of the condition.
func (o *outdating) recoverFrom(n *Node) {
	for _, c := range o.controllers {
		c.Crash()
		c.Disk = memfs.NewMem()
	}
	n.recoverQuorum(o.t)
	for _, c := range o.controllers {
		c.Start()
		o.await("the controller joins", func() bool { return len(c.View().Image().Nodes) > 0 || o.reports(health.MetadataDiverged) })
	}
}

func (o *outdating) mustBeWhole() {
	o.t.Helper()
	o.RunFor(5 * time.Second)
	o.await("a whole cluster", func() bool { return !o.diverged() && o.rolesHold() && o.inSyncAtRest() })
	o.clients.verify(true)
	for i, n := range o.brokers {
		if name := fmt.Sprint("later", i); !o.acknowledges(n, name) || n.View().Image().Topics[name] == nil {
			o.t.Fatalf("node %d cannot create a topic", n.ID)
		}
	}
}

func TestOutdatedControllersChangeNothing(t *testing.T) {
	for seed, x := range []struct{ voters, restarts int }{{1, 0}, {1, 2}, {3, 0}} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			o := newOutdating(t, uint64(seed), x.voters)
			o.write()
			for range x.restarts {
				o.swapDisks(nil)
				o.RunFor(3 * time.Second)
			}
			o.swapDisks(o.copies)
			first := o.controllers[0]
			o.RunUntil(time.Second, func() bool { return first.Handle.Node.Metadata() != nil })
			first.ask(t, message.CmdAllocateProducer, message.AllocateProducers{})
			o.mustRefuse()
			if x.voters == 1 && first.View().Image().NextProducer != 0 {
				t.Error("the only voter has made a change before the brokers could object")
			}
			o.recoverFrom(o.brokers[0])
			o.mustBeWhole()
		})
	}
}

// The outdated controller goes on while the brokers are down, in the same term and with a longer log.
func TestOutdatedControllerWithOtherHistory(t *testing.T) {
	for _, snapshots := range []string{"none", "brokers", "controller"} {
		t.Run(snapshots, func(t *testing.T) {
			o := newOutdating(t, 1, 1)
			o.write()
			for _, n := range o.brokers {
				if snapshots == "brokers" {
					o.snapshot(n)
				}
				n.Crash()
			}
			proper := o.swapDisks(o.copies)
			o.RunFor(4 * time.Second)
			for i := range 5 {
				o.leader().ask(t, message.CmdAllocateProducer, message.AllocateProducers{Count: int32(i)})
			}
			o.RunFor(time.Second)
			if snapshots == "controller" {
				o.snapshot(o.controllers[0])
				o.swapDisks(nil)
			}
			for _, n := range o.brokers {
				n.Start()
			}
			o.mustRefuse()
			if snapshots == "controller" {
				o.swapDisks(proper)
			} else {
				o.recoverFrom(o.brokers[1])
			}
			o.mustBeWhole()
		})
	}
}

// The controller is lost, and the operator first recovers a broker that has missed a change.
func TestOutdatedBrokerIsRecoveredFirst(t *testing.T) {
	o := newOutdating(t, 2, 1)
	o.write()
	o.brokers[0].Crash()
	o.set("log.retention.ms", "-1")
	o.RunFor(time.Second)
	o.OnEvent = nil
	o.recoverFrom(o.brokers[0])
	o.mustRefuse()
	o.recoverFrom(o.brokers[1])
	o.mustBeWhole()
	if o.brokers[0].View().Image().BrokerConfigs[""]["log.retention.ms"] != "-1" {
		t.Error("the change is lost")
	}
}

// The outdated controller creates a topic with a broker that has missed another. The operator keeps the proper side.
func TestOutdatedSideHasChangesToo(t *testing.T) {
	o := newOutdating(t, 1, 1)
	kept, other := o.brokers[:2], o.brokers[2]
	says := func(n *Node, text string) {
		o.await(text, func() bool {
			return slices.ContainsFunc(n.Handle.Node.Health.Conditions.Of(health.MetadataDiverged),
				func(c health.Condition) bool { return strings.Contains(c.Problem, text) })
		})
	}
	o.write()
	o.copies = o.swapDisks(nil)
	other.Crash()
	o.RunFor(10 * time.Second)
	if !o.acknowledges(kept[0], "orders") {
		t.Fatal("the proper side has made no change")
	}
	o.RunFor(time.Second)
	for _, n := range kept {
		n.Crash()
	}
	o.swapDisks(o.copies)
	other.Start()
	o.RunFor(10 * time.Second)
	if !o.acknowledges(other, "side") {
		t.Fatal("the outdated side has made no change")
	}
	for _, n := range kept {
		n.Start()
	}
	says(o.controllers[0], "both sides have made changes; newest topics here: side")
	says(kept[0], "newest topics here: orders, t")
	o.recoverFrom(kept[0])
	says(other, "both sides have made changes; newest topics here: side")
	other.Crash()
	other.Disk = memfs.NewMem()
	other.Start()
	o.mustBeWhole()
}

// atLevel4 runs a function while all nodes that start support only that level.
func atLevel4(run func()) { AtLevel(cluster.Level4, run) }

func TestOutdatedBrokerIsRecoveredFirstBelowLevel5(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		var o *outdating
		atLevel4(func() { o = newOutdating(t, 2, 1) })
		o.write()
		o.brokers[0].Crash()
		o.set("log.retention.ms", "-1")
		o.RunFor(time.Second)
		for _, n := range o.brokers[1:] {
			if snapshot {
				o.snapshot(n)
			}
			n.Crash()
			n.Start()
		}
		if o.image().AtLeast(cluster.Level5) {
			t.Fatal("the level was raised")
		}
		o.OnEvent = nil
		o.recoverFrom(o.brokers[0])
		o.mustRefuse()
		o.recoverFrom(o.brokers[1])
		o.mustBeWhole()
		for _, n := range o.Nodes {
			if im := n.View().Image(); im.BrokerConfigs[""]["log.retention.ms"] != "-1" || !im.AtLeast(cluster.Level5) {
				t.Errorf("node %d has level %d and configs %v", n.ID, im.FeatureLevel(), im.BrokerConfigs)
			}
		}
	}
}
