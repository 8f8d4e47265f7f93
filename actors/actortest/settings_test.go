//go:build e2e

package actortest

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/transaction"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

const (
	aMonth         = 30 * 24 * time.Hour
	retentionHours = "log.retention.hours"
)

// unequal is a cluster whose nodes differ. Its topic t has one partition.
type unequal struct{ *lossClients }

// newUnequal prepares three founders, and further nodes that join.
func newUnequal(t *testing.T, nodes int) unequal {
	u := unequal{newRestoreCluster(t, 1, nodes, nil, ObjectStoreURL)}
	for i, n := range u.c.Nodes {
		n.Settings.Peers = n.Settings.Peers[:2]
		if i >= 3 {
			n.Settings.Peers, n.Settings.Join = nil, u.c.Nodes[0].Settings.RaftAddr
		}
	}
	SetOn(u.c.Nodes, "log.retention.check.interval.ms", "200")
	return u
}

// begin starts the nodes, and creates the topic with a replica on each broker.
func (u unequal) begin(configs map[string]string) {
	u.t.Helper()
	u.restart(u.c.Nodes...)
	u.Await("all nodes", func() bool { return len(u.Newest().Nodes) == len(u.c.Nodes) })
	u.c.RunFor(2 * time.Second)
	u.c.Nodes[0].ask(u.t, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{
		{Name: "t", Partitions: -1, ReplicationFactor: int16(u.Newest().Brokers()), Configs: configs}}})
	u.Await("the topic", func() bool { return u.Newest().Topics["t"] != nil })
}

func (u unequal) restart(nodes ...*Node) {
	for _, n := range nodes {
		n.Crash()
		n.Start()
	}
	u.c.RunFor(3 * time.Second)
}

// lead has a node lead all partitions of some topics for several sweeps.
func (u unequal) lead(to *Node, topics ...string) {
	u.t.Helper()
	for _, topic := range topics {
		for _, p := range u.Newest().Topics[topic].Partitions {
			u.Await("the transfer", func() bool { return u.c.TransferTo(to, p.Group) })
		}
	}
	u.c.RunFor(5 * time.Second)
}

func (u unequal) keptUnder(leader *Node) {
	u.t.Helper()
	u.lead(leader, "t")
	if log := u.client.ReadLog("t", 0); log.Start != 0 || len(log.Batches) == 0 {
		u.t.Fatalf("under node %d, the log has offsets %d to %d", leader.ID, log.Start, log.End)
	}
}

func (u unequal) awaitExpiry() {
	u.t.Helper()
	u.Await("expiry", func() bool { return u.client.ReadLog("t", 0).Start > 0 })
}

func (u unequal) findings(kind health.Kind) (all []health.Condition) {
	for _, n := range u.c.Nodes {
		if n.Alive() {
			all = append(all, n.Handle.Node.Health.Conditions.Of(kind)...)
		}
	}
	return all
}

// advised waits for the only condition of a kind, and returns the arguments of its remedy.
func (u unequal) advised(kind health.Kind, problem string, step remedy.Entry) []string {
	u.t.Helper()
	u.Await("one condition", func() bool { return len(u.findings(kind)) == 1 })
	c := u.findings(kind)[0]
	r, ok := remedy.Find(c.Remedies, step)
	if !ok || !strings.Contains(c.Problem, problem) {
		u.t.Fatalf("got %+v, expected %q", c, problem)
	}
	return r.Args
}

func (u unequal) awaitNo(kind health.Kind) {
	u.t.Helper()
	u.Await("the end of the condition", func() bool { return len(u.findings(kind)) == 0 })
}

func (u unequal) node(id string) *Node {
	return u.c.Nodes[slices.IndexFunc(u.c.Nodes, func(n *Node) bool { return strconv.Itoa(n.ID) == id })]
}

func TestSettingsChangeWithTheLastNode(t *testing.T) {
	u := newUnequal(t, 4)
	nodes := u.c.Nodes
	SetOn(nodes, retentionHours, "-1")
	u.begin(nil)
	u.Send("t", Epoch.Add(-aMonth))
	delete(nodes[3].Settings.Kafka, retentionHours)
	u.restart(nodes[3])
	u.keptUnder(nodes[3])
	name := u.advised(health.SettingsDiffer, "-1 on nodes 1, 2, 3 (static), and 604800000 on node 4", remedy.AlignSetting)[0]
	for _, n := range nodes[1:] {
		n.Settings.Kafka[name] = "3600000"
		u.restart(n)
		u.keptUnder(n)
	}
	nodes[0].Crash()
	u.restart(nodes[3])
	u.keptUnder(nodes[3])
	nodes[0].Settings.Kafka[name] = "3600000"
	nodes[0].Start()
	u.awaitExpiry()
	u.awaitNo(health.SettingsDiffer)
}

func TestSettingsOfOneNodeSetDynamically(t *testing.T) {
	u := newUnequal(t, 3)
	u.begin(nil)
	u.Send("t", Epoch)
	alter := func(node string, op message.AlterConfig) {
		u.c.Nodes[0].ask(t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
			{Type: 4, Name: node, Ops: []message.AlterConfig{op}}}})
	}
	alter("2", message.AlterConfig{Key: "log.retention.bytes", Value: new("0")})
	u.keptUnder(u.node("2"))
	args := u.advised(health.SettingsDiffer, "0 on node 2 (dynamic)", remedy.UnsetNodeConfig)
	alter(args[1], message.AlterConfig{Key: args[0], Op: 1})
	u.awaitNo(health.SettingsDiffer)
	alter("", message.AlterConfig{Key: args[0], Value: new("0")})
	u.awaitExpiry()
}

// recoverOn gives up the other nodes, and expects the records to stay.
func (u unequal) recoverOn(survivor *Node) {
	u.t.Helper()
	u.keptUnder(survivor)
	for _, n := range u.c.Nodes {
		n.Crash()
	}
	RecoverWithPowerCuts(u.t, survivor)
	u.restart(survivor)
	u.keptUnder(survivor)
}

func (u unequal) confirm(n *Node, subject string) {
	n.ask(u.t, message.CmdSetNodeState, message.SetNodeState{Nodes: []kafka.NodeID{kafka.NodeID(n.ID)}, Confirm: subject})
}

func TestSettingsOutlastTheirNodes(t *testing.T) {
	for how, decide := range map[string]func(u unequal, n *Node, name string){
		"confirm": unequal.confirm,
		"file": func(u unequal, n *Node, name string) {
			n.Settings.Kafka[name] = "1000"
			u.restart(n)
		},
		"dynamic": func(u unequal, n *Node, name string) {
			n.ask(u.t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
				{Type: 4, Ops: []message.AlterConfig{{Key: name, Value: new("3600000")}}}}})
		},
	} {
		t.Run(how, func(t *testing.T) {
			u := newUnequal(t, 3)
			survivor := u.node("3")
			survivor.Settings.Kafka[retentionHours] = "1"
			u.begin(nil)
			u.Send("t", Epoch.Add(-2*time.Hour))
			u.recoverOn(survivor)
			survivor.Settings.Kafka["num.partitions"] = "2"
			u.restart(survivor)
			decide(u, survivor, u.advised(health.SettingsDiffer, "604800000 on node 3 (inherited", remedy.ConfirmExpiry)[0])
			u.awaitExpiry()
			u.awaitNo(health.SettingsDiffer)
		})
	}
}

func TestSettingsOutlastRemovalAndDiskLoss(t *testing.T) {
	for name, lose := range map[string]func(unequal, *Node){
		"removal": func(u unequal, n *Node) {
			n.Crash()
			u.node("1").ask(u.t, message.CmdUnregister, message.Unregister{Node: 4})
		},
		"disk": func(u unequal, n *Node) {
			n.Crash()
			n.Disk = memfs.NewMem()
			delete(n.Settings.Kafka, retentionHours)
			n.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUnequal(t, 4)
			SetOn(u.c.Nodes[3:], retentionHours, "-1")
			u.restart(u.c.Nodes...)
			u.advised(health.SettingsDiffer, "-1 on node 4", remedy.AlignSetting)
			lose(u, u.node("4"))
			u.c.RunFor(10 * time.Second)
			u.restart(u.node("1"))
			keep := u.advised(health.SettingsDiffer, "or earlier settings); the value in force is -1", remedy.KeepSetting)
			for _, n := range u.c.Nodes {
				if n.Alive() {
					n.Settings.Kafka[keep[0]] = keep[1]
					u.restart(n)
				}
			}
			u.awaitNo(health.SettingsDiffer)
			if got := u.Newest().Agreement().Value(keep[0]); got != "-1" {
				t.Errorf("the value in force is %s", got)
			}
		})
	}
}

func TestSettingsAcrossTheRaise(t *testing.T) {
	u := newUnequal(t, 3)
	SetOn(u.c.Nodes[:1], retentionHours, "-1")
	atLevel4(func() { u.begin(nil) })
	u.restart(u.c.Nodes...)
	u.Send("t", Epoch.Add(-aMonth))
	u.keptUnder(u.node("2"))
	if im := u.Newest(); im.AtLeast(cluster.Level5) || im.Nodes[1].Settings != "" {
		t.Fatalf("level %d has stored %q", im.FeatureLevel(), im.Nodes[1].Settings)
	}
	u.node("1").Crash()
	u.node("2").ask(t, message.CmdUpdateFeatures, message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level5), Type: 1}}})
	u.Await("the raise", func() bool { return u.Newest().AtLeast(cluster.Level5) })
	u.restart(u.node("2"))
	u.keptUnder(u.node("2"))
	absent := u.node(u.advised(health.RetentionPaused, "settings of node 1 are unknown", remedy.StartNode)[0])
	delete(absent.Settings.Kafka, retentionHours)
	absent.Start()
	u.awaitExpiry()
	u.awaitNo(health.RetentionPaused)
}

func TestSettingsWithDedicatedController(t *testing.T) {
	u := unequal{newRestoreCluster(t, 1, 4, nil, ObjectStoreURL)}
	controllers, brokers := u.c.Dedicate(1)
	SetOn(brokers, "log.retention.check.interval.ms", "200")
	SetOn(brokers, retentionHours, "1")
	SetOn(brokers, "num.partitions", "2")
	u.begin(nil)
	if n, found := len(u.Newest().Topics["t"].Partitions), u.findings(health.SettingsDiffer); n != 2 || len(found) > 0 {
		t.Errorf("%d partitions; %v", n, found)
	}
	// The brokers cannot tell whether the configs change behind their backs.
	controllers[0].Crash()
	u.Await("the pause", func() bool { return len(u.findings(health.RetentionPaused)) == len(brokers) })
	u.Send("t", Epoch.Add(-2*time.Hour))
	u.keptUnder(brokers[0])
	controllers[0].Start()
	u.awaitExpiry()
	u.awaitNo(health.RetentionPaused)
}

const repairedDir = "data/" + wal.AsidePrefix + "1"

// markRepaired restarts a node with the report of a repair that may have lost configs.
func (u unequal) markRepaired(n *Node) {
	for _, err := range []error{n.Disk.MkdirAll(repairedDir), n.Disk.SyncDir("data"),
		wal.ReplaceFile(n.Disk, repairedDir, wal.LossReportName, []byte(wal.RetentionPausedLine))} {
		if err != nil {
			u.t.Fatal(err)
		}
	}
	u.restart(n)
}

func TestOnlyALossyStepEndsThePauseAfterARepair(t *testing.T) {
	u := newUnequal(t, 3)
	u.begin(nil)
	n := u.node("1")
	u.markRepaired(n)
	u.Send("t", Epoch.Add(-aMonth))
	for _, c := range append(u.findings(health.DataSetAside), u.findings(health.DataLost)...) {
		for _, step := range c.Remedies {
			if step.Action != "" && step.Loss == "" {
				t.Errorf("no loss is stated for: %s", step)
			}
		}
	}
	u.advised(health.DataSetAside, "no longer uses", remedy.Export)
	u.advised(health.DataLost, "are paused", remedy.CountExpiring)
	u.keptUnder(n)
	if err := n.Disk.Remove(u.advised(health.DataLost, "are paused", remedy.ResumeRetention)[1]); err != nil {
		t.Fatal(err)
	}
	u.awaitExpiry()
	u.advised(health.DataSetAside, "no longer uses", remedy.MoveSetAside)
}

func TestSettingsInDoubtAfterRepair(t *testing.T) {
	u := newUnequal(t, 3)
	for name, value := range map[string]string{"offsets.retention.minutes": "1", "transactional.id.expiration.ms": "5000",
		"offsets.retention.check.interval.ms": "1000", "backup.interval.ms": "20000", "backup.retention.ms": "1"} {
		SetOn(u.c.Nodes, name, value)
	}
	u.begin(nil)
	u.createInternalTopics()
	repaired := u.node("1")
	u.markRepaired(repaired)
	u.Send("t", Epoch.Add(-aMonth))
	repaired.Crash()
	u.keptUnder(u.node("2"))
	n := u.node(u.advised(health.RetentionPaused, "repair of node 1", remedy.ResumeRetention)[0])
	n.Start()
	other := u.node("3")
	u.lead(other, "__consumer_offsets", transaction.TopicName)
	u.commitOffset(other)
	oldestPoint := func() string {
		history, err := restorepoint.ReadHistory(t.Context(), u.c.Objects.At(ObjectStoreURL), nil)
		if err != nil || len(history) == 0 {
			t.Fatalf("no restore point: %v", err)
		}
		return history[0].ID
	}
	producer, point := u.initProducer(other), oldestPoint()
	u.c.RunFor(time.Minute)
	u.keptUnder(other)
	if u.fetchOffset(other) != 1 || u.initProducer(other) != producer || oldestPoint() != point {
		t.Error("an offset, a transactional id or a restore point has expired")
	}
	if err := n.Disk.Remove(repairedDir + "/" + wal.LossReportName); err != nil {
		t.Fatal(err)
	}
	u.awaitExpiry()
	u.Await("the offset and the point to expire", func() bool { return u.fetchOffset(other) < 0 && oldestPoint() != point })
}

func TestSettingsThatDeferCompactionRequireKeys(t *testing.T) {
	u := newUnequal(t, 3)
	SetOn(u.c.Nodes[:2], "log.cleanup.policy", "compact")
	u.begin(nil)
	leader := u.node("3")
	sendKeyless := func(want kerror.Code) {
		t.Helper()
		u.lead(leader, "t")
		raw := batch.Build(batch.Params{}, []batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli())}})
		req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}}
		u.askNode(leader, req, func(r kmsg.Response) bool {
			if got := kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); got != want {
				t.Errorf("got %v, expected %v", got, want)
			}
			return true
		})
	}
	sendKeyless(kerror.InvalidRecord)
	u.advised(health.SettingsDiffer, "refuse records without a key", remedy.AlignSetting)
	leader.ask(t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
		{Type: 2, Name: "t", Ops: []message.AlterConfig{{Key: "cleanup.policy", Value: new("delete")}}}}})
	sendKeyless(kerror.None)
}

// A broker has missed the same change as its controller. It may also have missed a revocation.
func TestSettingsOfAnOutdatedLeaderExpireNothing(t *testing.T) {
	for _, acls := range []bool{false, true} {
		o := newOutdating(t, 1, 1)
		behind := o.brokers[0]
		behind.Crash()
		o.set("log.retention.ms", "-1")
		o.RunFor(time.Second)
		o.brokers[1].Crash()
		o.brokers[2].Crash()
		if acls {
			SetOn(o.Nodes, "authorizer.class.name", config.StandardAuthorizer)
		}
		o.swapDisks(o.copies)
		behind.Start()
		o.RunFor(7 * time.Second)
		o.brokers[1].Start()
		o.await("the objection", func() bool { return o.reports(health.MetadataDiverged) })
		o.RunFor(500 * time.Millisecond)
		expires := func() bool {
			return !behind.Handle.Node.Expiry().Paused || !o.controllers[0].Handle.Node.Expiry().Paused
		}
		if o.RunUntil(5*time.Second, expires) {
			t.Errorf("ACLs %v: expiry goes on", acls)
		}
		o.brokers[1].Crash() // as for `recover`
		if o.RunUntil(15*time.Second, func() bool { return !behind.View().LeaderOutdated.Load() }) {
			t.Errorf("ACLs %v: the leader is trusted again", acls)
		}
		if behind.View().Fresh(behind.Handle.Node.Env.Clock.Monotonic(), 19*time.Second) {
			t.Errorf("ACLs %v: the outdated leader confirms them", acls)
		}
	}
}

func TestSettingsAreTrustedAgainAfterABarrier(t *testing.T) {
	u := newUnequal(t, 3)
	u.begin(nil)
	for _, n := range u.c.Nodes {
		n.View().LeaderOutdated.Store(true)
	}
	u.c.RunFor(time.Second)
	u.Send("t", Epoch.Add(-aMonth))
	u.awaitExpiry()
}
