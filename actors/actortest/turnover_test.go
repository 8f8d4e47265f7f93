package actortest

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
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
	atLevel(level, func() {
		u.restart(u.c.Nodes...)
		u.await("all nodes", func() bool { return len(u.newest().Nodes) == nodes })
	})
	u.c.Nodes[0].ask(u.t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{
		{Name: "t", Partitions: 1, ReplicationFactor: 3, Configs: map[string]string{"segment.ms": "1"}}}})
	u.await("the topic", func() bool { return u.newest().Topics["t"] != nil })
	u.c.Nodes = all
}

func (u unequal) admit(n *Node) {
	u.t.Helper()
	n.Settings.Join = u.c.Nodes[n.ID-2].Settings.RaftAddr
	n.Start()
	u.await("the join", func() bool { return u.newest().Nodes[kafka.NodeID(n.ID)] != nil })
	u.c.RunFor(3 * time.Second)
}

// expectExpiry sends records with a timestamp, and waits until the first of them is gone.
func (u unequal) expectExpiry(at time.Time) {
	u.t.Helper()
	first := u.client.ReadLog("t", 0).End
	for i := range time.Duration(3) {
		u.send("t", at.Add(u.c.Now+i*time.Second))
	}
	u.await("expiry", func() bool { return u.client.ReadLog("t", 0).Start > first })
}

func TestSettingsAreTakenByAJoiningNode(t *testing.T) {
	for _, level := range []cluster.FeatureLevel{cluster.Level5, cluster.MaxLevel} {
		u := newUnequal(t, 4)
		setOn(u.c.Nodes[:3], retentionBytes, "1")
		u.found(3, level)
		joiner := u.node("4")
		u.admit(joiner)
		u.expectExpiry(Epoch)
		u.restart(joiner)
		used := joiner.Handle.Node.Config().TopicDefaults.RetentionBytes
		if found := u.findings(health.SettingsDiffer); used != 1 || len(found) > 0 {
			t.Errorf("level %d: the new node uses %d; %v", level, used, found)
		}
		joiner.Crash()
		u.node("1").ask(t, message.CmdUnregister, message.Unregister{Node: 4})
		u.await("the removal", func() bool { return len(u.newest().Nodes) == 3 })
		u.expectExpiry(Epoch)
		u.awaitNo(health.SettingsDiffer)
	}
}

func TestSettingsOfAJoiningNodeFollowARollingRemoval(t *testing.T) {
	u := newUnequal(t, 4)
	founders := u.c.Nodes[:3]
	setOn(founders, retentionHours, "-1")
	u.begin(nil)
	u.send("t", Epoch.Add(-aMonth))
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
	setOn(u.c.Nodes, retentionHours, "24")
	u.found(3, level)
	successors = u.c.Nodes[3:]
	for i, n := range successors {
		u.admit(n)
		u.c.Nodes[i].Leave()
		u.await("healing", func() bool { return u.c.Unhealed() == "" && u.newest().Nodes[kafka.NodeID(i+1)].Dead })
	}
	return u, successors
}

func TestExpiryOutlastsTheFounders(t *testing.T) {
	u, successors := replaceFounders(t, cluster.Level4)
	successors[0].ask(t, message.CmdUpdateFeatures, message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.MaxLevel), Type: 1}}})
	u.await("the raise", func() bool { return u.newest().AtLeast(cluster.MaxLevel) })
	u.expectExpiry(Epoch.Add(-aMonth))

	u.restart(successors...)
	u.c.RunFor(5 * time.Second)
	if slices.ContainsFunc(successors, func(n *Node) bool { return n.Handle.Node.Expiry().Paused }) {
		t.Error("a new metadata leader waits for dead nodes")
	}
}

func TestSettingsOfDeadNodesFollowTheOthers(t *testing.T) {
	u, successors := replaceFounders(t, cluster.MaxLevel)
	setOn(successors, retentionHours, "1")
	for _, n := range successors {
		u.restart(n)
	}
	u.expectExpiry(Epoch.Add(-2 * time.Hour))
	u.awaitNo(health.SettingsDiffer)
}

func TestSkewedClockAmongTheLastNodes(t *testing.T) {
	u, successors := replaceFounders(t, cluster.MaxLevel)
	u.send("t", Epoch.Add(u.c.Now))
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
	u.send("t", Epoch.Add(u.c.Now))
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

func TestSettingsThatADeadNodeChoseAreConfirmed(t *testing.T) {
	u := newUnequal(t, 3)
	u.c.UseAutopilot(5 * time.Second)
	setOn(u.c.Nodes, retentionHours, "1")
	setOn(u.c.Nodes[:1], retentionHours, "-1")
	u.begin(nil)
	u.send("t", Epoch.Add(-aMonth))
	u.node("1").Leave()
	u.await("the death", func() bool { return u.newest().Nodes[1].Dead })
	u.keptUnder(u.node("2"))
	subject := u.advised(health.SettingsDiffer, "-1 on node 1 (dead", remedy.ConfirmExpiry)[0]
	u.node("2").ask(t, message.CmdSetNodeState, message.SetNodeState{Nodes: []kafka.NodeID{1}, Confirm: subject})
	u.awaitExpiry()
	u.awaitNo(health.SettingsDiffer)
}
