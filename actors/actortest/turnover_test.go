//go:build e2e

package actortest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
)

const retentionBytes = "log.retention.bytes"

// found starts the first nodes at a level, and creates the topic with three replicas.
func (u unequal) found(nodes int, level cluster.FeatureLevel) {
	u.t.Helper()
	all := u.c.Nodes
	u.c.Nodes = all[:nodes]
	AtLevel(level, func() {
		u.restart(u.c.Nodes...)
		u.Await("all nodes", func() bool { return len(u.Newest().Nodes) == nodes })
	})
	u.c.Nodes[0].ask(u.t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{
		{Name: "t", Partitions: 1, ReplicationFactor: 3, Configs: map[string]string{"segment.ms": "1"}}}})
	u.Await("the topic", func() bool { return u.Newest().Topics["t"] != nil })
	u.c.Nodes = all
}

func (u unequal) admit(n *Node) {
	u.t.Helper()
	n.Settings.Join = u.c.Nodes[n.ID-2].Settings.RaftAddr
	n.Start()
	u.Await("the join", func() bool { return u.Newest().Nodes[kafka.NodeID(n.ID)] != nil })
	u.c.RunFor(3 * time.Second)
}

// expectExpiry sends records with a timestamp, and waits until the first of them is gone.
func (u unequal) expectExpiry(at time.Time) {
	u.t.Helper()
	first := u.client.ReadLog("t", 0).End
	for i := range time.Duration(3) {
		u.Send("t", at.Add(u.c.Now+i*time.Second))
	}
	u.Await("expiry", func() bool { return u.client.ReadLog("t", 0).Start > first })
}

// joinWithoutFile lets a node that sets nothing join three that limit the size of partitions.
func joinWithoutFile(t *testing.T, level cluster.FeatureLevel) (u unequal, joiner *Node) {
	u = newUnequal(t, 4)
	SetOn(u.c.Nodes[:3], retentionBytes, "1")
	u.found(3, level)
	u.admit(u.node("4"))
	return u, u.node("4")
}

func (u unequal) unregister(n *Node) {
	u.t.Helper()
	id := kafka.NodeID(n.ID)
	n.Crash()
	u.node("1").ask(u.t, message.CmdUnregister, message.Unregister{Node: id})
	u.Await("the removal", func() bool { return u.Newest().Nodes[id] == nil })
}

func (u unequal) raise(by *Node) {
	u.t.Helper()
	by.ask(u.t, message.CmdUpdateFeatures, message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.MaxLevel), Type: 1}}})
	u.Await("the raise", func() bool { return u.Newest().AtLeast(cluster.MaxLevel) })
}

// confirmAsAdvised expects doctor's first advice to be a confirmation, and gives it.
func (u unequal) confirmAsAdvised(problem string, by *Node) {
	u.t.Helper()
	u.Await("the finding", func() bool {
		found := u.findings(health.SettingsDiffer)
		return len(found) == 1 && strings.Contains(found[0].Problem, problem)
	})
	first := u.findings(health.SettingsDiffer)[0].Remedies[0]
	if !first.Is(remedy.ConfirmExpiry) {
		u.t.Fatalf("the first advice is: %s", first)
	}
	nodes := slices.Sorted(maps.Keys(u.Newest().Nodes))
	by.ask(u.t, message.CmdSetNodeState, message.SetNodeState{Nodes: nodes, Confirm: first.Args[0]})
	u.awaitNo(health.SettingsDiffer)
}

func (n *Node) retentionBytes() int64 { return n.Handle.Node.Config().TopicDefaults.RetentionBytes }

func TestSettingsAreTakenByAJoiningNode(t *testing.T) {
	u, joiner := joinWithoutFile(t, cluster.MaxLevel)
	u.expectExpiry(Epoch)
	joiner.Settings.Kafka["num.partitions"] = "1" // it registers again
	u.restart(joiner)
	if found := u.findings(health.SettingsDiffer); joiner.retentionBytes() != 1 || len(found) > 0 {
		t.Errorf("the new node uses %d; %v", joiner.retentionBytes(), found)
	}
	u.unregister(joiner)
	u.expectExpiry(Epoch)
	u.awaitNo(health.SettingsDiffer)
}

func TestSettingsOfAJoiningNodeCountAtLevel5(t *testing.T) {
	u, joiner := joinWithoutFile(t, cluster.Level5)
	if n := u.Newest().Nodes[4]; n.Followed != "" || n.Inherited != "" || joiner.retentionBytes() != -1 {
		t.Errorf("the new node uses %d, and is stored as %+v", joiner.retentionBytes(), n)
	}
	u.unregister(joiner)
	u.confirmAsAdvised("-1 on nodes 1, 2, 3 (inherited", u.node("1"))
	u.expectExpiry(Epoch)
}

func TestSettingsThatANodeFollowsOutlastRecovery(t *testing.T) {
	u := newUnequal(t, 4)
	SetOn(u.c.Nodes[:3], retentionHours, "-1")
	u.begin(nil)
	u.Send("t", Epoch.Add(-aMonth))
	u.recoverOn(u.node("4")) // it starts from a snapshot
	if n := u.Newest().Nodes[4]; n.Followed == "" {
		t.Errorf("the survivor is stored as %+v", n)
	}
	u.confirm(u.node("4"), u.advised(health.SettingsDiffer, "-1 on node 4 (inherited", remedy.ConfirmExpiry)[0])
	u.awaitExpiry()
}

func TestSettingsOfADeadDefaultOutlastTheRaise(t *testing.T) {
	u := newUnequal(t, 3)
	u.c.UseAutopilot(5 * time.Second)
	SetOn(u.c.Nodes[1:], retentionHours, "1")
	AtLevel(cluster.Level5, func() { u.begin(nil) })
	u.restart(u.c.Nodes...)
	u.Send("t", Epoch.Add(-2*time.Hour))
	u.node("1").Leave()
	u.Await("the death", func() bool { return u.Newest().Nodes[1].Dead })
	u.keptUnder(u.node("2"))
	u.advised(health.SettingsDiffer, "604800000 on node 1 (default", remedy.StartNode)
	u.raise(u.node("2"))
	u.keptUnder(u.node("2"))
	u.confirmAsAdvised("604800000 on node 1 (dead", u.node("2"))
	u.awaitExpiry()
}

func TestSettingsOfAJoiningNodeFollowARollingRemoval(t *testing.T) {
	u := newUnequal(t, 4)
	founders := u.c.Nodes[:3]
	SetOn(founders, retentionHours, "-1")
	u.begin(nil)
	u.Send("t", Epoch.Add(-aMonth))
	for _, n := range founders {
		u.keptUnder(u.node("4"))
		delete(n.Settings.Kafka, retentionHours)
		u.restart(n)
	}
	u.awaitExpiry()
	u.awaitNo(health.SettingsDiffer)
}

// replaceFounders lets the autopilot heal after each founder has given way to a node with a new id.
func replaceFounders(t *testing.T, level cluster.FeatureLevel) (u unequal, successors []*Node) {
	u = newUnequal(t, 6)
	u.c.UseAutopilot(20 * time.Second)
	SetOn(u.c.Nodes, retentionHours, "24")
	u.found(3, level)
	successors = u.c.Nodes[3:]
	for i, n := range successors {
		u.admit(n)
		u.c.Nodes[i].Leave()
		u.Await("healing", func() bool { return u.c.Unhealed() == "" && u.Newest().Nodes[kafka.NodeID(i+1)].Dead })
	}
	return u, successors
}

func TestExpiryOutlastsTheFounders(t *testing.T) {
	u, successors := replaceFounders(t, cluster.Level4)
	u.raise(successors[0])
	u.expectExpiry(Epoch.Add(-aMonth))
}

// The voters may have been put back from copies in which a node was dead that has returned since.
func TestAssentOfDeadNodesIsAwaitedBriefly(t *testing.T) {
	u, successors := replaceFounders(t, cluster.MaxLevel)
	SetOn(successors, "autopilot.dead.node.timeout.ms", "3600000")
	u.restart(successors...)
	expires := func(n *Node) bool { return !n.Handle.Node.Expiry().Paused }
	u.c.RunFor(metadata.StaleAfter / 2)
	if slices.ContainsFunc(successors, expires) {
		t.Error("a new metadata leader does not wait for dead nodes")
	}
	if !u.c.RunUntil(metadata.StaleAfter, func() bool { return expires(successors[0]) }) {
		t.Error("a new metadata leader goes on waiting for dead nodes")
	}
}

func TestSettingsOfDeadNodesFollowOnceConfirmed(t *testing.T) {
	u, successors := replaceFounders(t, cluster.MaxLevel)
	roll := func(hours string) {
		SetOn(successors, retentionHours, hours)
		for _, n := range successors {
			u.restart(n)
		}
	}
	roll("3")
	u.confirmAsAdvised("86400000 on nodes 1, 2, 3 (dead", successors[0])
	roll("1")
	u.expectExpiry(Epoch.Add(-2 * time.Hour))
	u.awaitNo(health.SettingsDiffer)
}

func TestSkewedClockAmongTheLastNodes(t *testing.T) {
	u, successors := replaceFounders(t, cluster.MaxLevel)
	u.Send("t", Epoch.Add(u.c.Now))
	odd := successors[0]
	odd.Skew = aMonth
	u.restart(odd)
	u.keptUnder(odd)
	successors[1].Crash()
	u.c.RunFor(30 * time.Second)
	u.keptUnder(odd)
}

// Two nodes of five have the metadata quorum, the partition's majority and the same wrong clock.
func TestSkewedClocksOfAMinority(t *testing.T) {
	u := newUnequal(t, 5)
	u.c.UseAutopilot(10 * time.Second)
	u.found(3, cluster.MaxLevel)
	for _, n := range u.c.Nodes[3:] {
		u.admit(n)
	}
	minority := u.c.Nodes[:2]
	minority[0].ask(t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{
		{Name: "wide", Partitions: 1, ReplicationFactor: 5}}})
	minority[0].ask(t, message.CmdPin, message.Pin{Topic: "t", Pinned: true})
	u.Send("t", Epoch.Add(u.c.Now))
	u.c.RunFor(time.Second)
	for _, n := range u.c.Nodes {
		n.Crash()
	}
	for _, n := range minority {
		n.Skew = aMonth
	}
	u.restart(minority...)
	u.c.RunFor(40 * time.Second)
	u.keptUnder(minority[0])
	if found := u.findings(health.RetentionPaused); len(found) == 0 {
		t.Error("the pause is not reported")
	}
}

func TestSettingsOfADeadNodeHoldUntilConfirmed(t *testing.T) {
	for _, sets := range []bool{true, false} {
		u := newUnequal(t, 3)
		u.c.UseAutopilot(5 * time.Second)
		SetOn(u.c.Nodes[1:], retentionHours, "1")
		if sets {
			SetOn(u.c.Nodes[:1], retentionHours, "-1")
		}
		u.begin(nil)
		u.Send("t", Epoch.Add(-2*time.Hour))
		u.node("1").Leave()
		u.Await("the death", func() bool { return u.Newest().Nodes[1].Dead })
		u.keptUnder(u.node("2"))
		u.confirmAsAdvised("on node 1 (dead", u.node("2"))
		u.awaitExpiry()
	}
}
