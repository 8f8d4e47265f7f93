//go:build e2e

package actortest

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// TestSimulationCutover links two clusters amid faults. Then come a promotion with forwarding, a switchover and back
// (also after a drill), or a failover, with a chance of a fault at each change of a mirror's metadata.
func TestSimulationCutover(t *testing.T) {
	suite.Require(t, suite.Integration)
	struck := map[cluster.MirrorState]int{}
	seeds := suite.Seeds(t, 3, 40, func(t *testing.T, seed uint64) {
		if hash := runCutover(t, seed, struck); seed%10 == 0 && hash != runCutover(t, seed, struck) {
			t.Error("the second run of the seed has another trace")
		}
	})
	t.Logf("faults by the state that they followed: %v", struck)
	if seeds >= 20 && len(struck) < 6 {
		t.Error("a state had no fault")
	}
}

// cutover is two clusters, of which primary begins as the source of the link "l".
type cutover struct {
	*World
	t                *testing.T
	primary, standby *Cluster
	faults           []*Faults
	strikes          int // how many more steps may get a fault
	struck           map[cluster.MirrorState]int

	migrants []*migrant
	clients  map[*migrant]map[*Cluster]*Client
	pinned   map[*migrant]*Cluster // may use only that cluster
	stopped  bool
	work     *Workload // hosts ledger and group
	ledger   *Ledger
	group    *Committer
	rows     map[*Cluster]rowSet // all that its tables have had; nil in seeds without tables
}

var cutoverTopics = map[string]int32{"t": 2, tableTopic: 1, ledgerTopic: ledgerPartitions}

func runCutover(t *testing.T, seed uint64, struck map[cluster.MirrorState]int) uint64 {
	cryptotest.SetGlobalRandom(t, seed)
	a := NewCluster(seed, []int{3, 3, 3, 3, 1}[seed%5])
	x := &cutover{World: a.World, t: t, primary: a, standby: a.NewNeighbor([]int{1, 3, 3, 3, 3, 3, 3}[seed%7]), struck: struck,
		clients: map[*migrant]map[*Cluster]*Client{}, pinned: map[*migrant]*Cluster{}}
	x.Brief = true
	if os.Getenv("CHRONIK_SIM_TELL") != "" {
		x.Tell(func(line string) { t.Log(line) })
	}
	if seed%5 != 1 {
		x.useTables()
	}
	x.begin()
	x.link(x.standby, x.primary)
	x.enableTables()
	x.deleteDoomed()
	keeper := x.standby
	x.strikes = 6
	switch seed % 3 {
	case 0:
		x.failover()
	case 1:
		x.migrate()
	case 2:
		x.switchTwice()
	}
	x.verifyTables()
	x.await("the mirror of the deleted topic, and no other copy", func() bool {
		kept := topicOf(keeper, doomedTopic)
		return kept != nil && (kept.Mirror.Forced || (kept.Mirror.IsOrphan() && topicOf(a, doomedTopic) == nil))
	})
	x.await("the end", func() bool { return true })
	return x.Hash()
}

func (x *cutover) both() []*Cluster { return []*Cluster{x.primary, x.standby} }

func (x *cutover) begin() {
	a := x.primary
	for _, c := range x.both() {
		c.Turn()
		c.Knobs.FaultPause = 4 * time.Second
		Watch(c)
		c.StartNodes()
		x.watchSteps(c, 0)
	}
	a.SetDistance(x.standby, time.Duration(x.Rand.IntN(3))*20*time.Millisecond)
	admin, created := a.NewClient("admin"), 0
	table := map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}
	admin.CreateTopic("t", cutoverTopics["t"], int16(len(a.Nodes)), func() { created++ })
	admin.CreateTopicWith(tableTopic, 1, int16(len(a.Nodes)), table, func() { created++ })
	admin.CreateTopic(doomedTopic, 1, int16(len(a.Nodes)), func() { created++ })
	x.await("the topics", func() bool { return created == 3 })
	x.work = &Workload{Topic: "t", c: a, mover: &Mover{All: true}}
	x.ledger, x.group = NewLedger(x.work), NewCommitter(x.work, "g")
	for i := range int32(4) {
		x.addMigrant(a, "t", i%2)
	}
	x.addMigrant(a, tableTopic, 0)
	x.RunFor(4 * time.Second)
	for _, c := range x.both() {
		x.faults = append(x.faults, NewFaults(c))
	}
}

const doomedTopic = "doomed"

// deleteDoomed deletes a mirrored topic at the source, which must not hold up the cutover.
func (x *cutover) deleteDoomed() {
	x.await("the doomed topic's mirror", func() bool { return topicOf(x.standby, doomedTopic) != nil })
	admin := x.primary.NewClient("admin")
	x.await("the deletion", func() bool {
		r, err := admin.Await("", &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{doomedTopic}, TimeoutMillis: 3000})
		return err == nil && kerror.Code(r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode) == kerror.UnknownTopicOrPartition
	})
}

// addMigrant starts a producer with an id from a cluster.
func (x *cutover) addMigrant(c *Cluster, topic string, partition int32) {
	m := &migrant{x: x, topic: topic, partition: partition}
	x.clients[m] = map[*Cluster]*Client{x.primary: x.primary.NewClient("migrant"), x.standby: x.standby.NewClient("migrant")}
	x.await("a producer id", func() bool {
		r, err := x.clients[m][c].Await("", &kmsg.InitProducerIDRequest{Version: 4, ProducerID: -1, ProducerEpoch: -1})
		if err == nil {
			m.id = r.(*kmsg.InitProducerIDResponse).ProducerID
		}
		return err == nil && m.id >= 0
	})
	x.migrants = append(x.migrants, m)
	m.connect()
	m.write()
}

func (x *cutover) clientOf(m *migrant) *Client {
	return x.clients[m][cmp.Or(x.pinned[m], x.both()[x.Rand.IntN(2)])]
}

// stale reports whether a producer talks to a node that no longer leads, and may lack its latest batches.
func (x *cutover) stale(m *migrant) bool {
	c := m.client.cluster
	t := topicOf(c, m.topic)
	return t == nil || KafkaAddr(c.leads[t.Partitions[m.partition].Group].node) != m.addr
}

func topicOf(c *Cluster, name string) *cluster.Topic {
	if v := c.newestView(); v != nil {
		return v.Image().Topics[name]
	}
	return nil
}

func (x *cutover) await(what string, holds func() bool) {
	x.t.Helper()
	x.telling("AWAIT %s", what)
	for end := x.Now + 2*time.Minute; x.Violation != nil || !holds(); x.RunFor(2 * pause) {
		if x.Violation != nil {
			x.t.Fatal(x.Violation)
		}
		if x.Now > end {
			for _, c := range x.both() {
				status, err := AwaitCall(c.NewClient("admin"), admincall.LinkStatus, admincall.LinkStatusRequest{})
				x.t.Logf("%v: %+v, %v", c.Servers(), status, err)
			}
			x.t.Fatalf("%v: still waiting for %s", x.Now, what)
		}
	}
}

// repeatCall repeats an admin call until it succeeds.
func repeatCall[Req, Resp any](x *cutover, c *Cluster, call *extension.Call[Req, Resp], req Req) {
	x.t.Helper()
	client := c.NewClient("admin")
	x.await(call.Name, func() bool {
		_, err := AwaitCall(client, call, req)
		x.telling("CALL %s: %v", call.Name, err)
		return err == nil
	})
}

func (x *cutover) link(c, source *Cluster) {
	repeatCall(x, c, admincall.LinkCreate, admincall.LinkCreateRequest{Name: "l", Source: cluster.LinkSource{Servers: source.Servers()}})
	x.awaitState(c, cluster.Mirroring)
}

func allMirrors(c *Cluster, holds func(*cluster.Mirror) bool) bool {
	for name := range cutoverTopics {
		if t := topicOf(c, name); t == nil || t.Mirror == nil || !holds(t.Mirror) {
			return false
		}
	}
	return true
}

func (x *cutover) awaitState(c *Cluster, state cluster.MirrorState) {
	x.t.Helper()
	x.await(string(state), func() bool { return allMirrors(c, func(m *cluster.Mirror) bool { return m.State == state }) })
}

// watchSteps injects a fault soon after some of the changes of a cluster's mirror.
func (x *cutover) watchSteps(c *Cluster, revision uint64) {
	if t := topicOf(c, "t"); t != nil && t.Mirror != nil && t.Mirror.Revision > revision {
		revision = t.Mirror.Revision
		x.telling("STEP %v: %+v", c.Servers(), *t.Mirror)
		if x.strikes > 0 && t.Mirror.Copying() && t.Mirror.Promotion != nil && x.Rand.IntN(2) == 0 {
			x.starve(c)
		}
		if x.strikes > 0 && x.Rand.IntN(2) == 0 {
			x.strikes--
			x.struck[t.Mirror.State]++
			x.After(time.Duration(x.Rand.IntN(2)*x.Rand.IntN(500))*time.Millisecond, x.strike)
		}
	}
	x.After(3*time.Millisecond, func() { x.watchSteps(c, revision) })
}

// starve makes mirrors fall behind while their promotion goes on: only the metadata leader hears from the source.
func (x *cutover) starve(c *Cluster) {
	x.telling("MIRRORS STARVED")
	for _, n := range c.Nodes {
		for _, source := range x.primary.Nodes {
			if c != x.primary && n.ID != c.leads[wal.MetaGroup].node {
				c.Net.Cut(source.ID, n.ID)
			}
		}
	}
	(&Faults{c: c}).heal()
}

func (x *cutover) strike() {
	f := &Faults{c: x.both()[x.Rand.IntN(2)]}
	leader := f.c.Nodes[f.c.leads[wal.MetaGroup].node-f.c.Nodes[0].ID] // it runs the links
	switch x.Rand.IntN(6) {
	case 0:
		x.telling("CLUSTERS SEPARATED")
		x.primary.Separate(x.standby)
		f.heal()
	case 1:
		leader.Crash()
		f.restart(leader)
	case 2:
		leader.Hold(false, f.between(time.Second, 10*time.Second))
	case 3:
		f.isolate(leader)
		f.heal()
	default:
		f.inject()
	}
}

// calm ends the random faults after a while.
func (x *cutover) calm() {
	x.RunFor(8 * time.Second)
	for _, f := range x.faults {
		f.Stop()
	}
}

// stopApplications ends the clients that cannot move while they run.
func (x *cutover) stopApplications() {
	x.work.stopped = true
	x.ledger.stop()
	x.await("transactions and commits", func() bool { return x.ledger.stuck()+x.group.stuck() == "" })
	x.await("records up to the group's offset", func() bool {
		m := x.migrants[0]
		return len(m.offsets) > 0 && m.offsets[len(m.offsets)-1] >= x.group.acked
	})
}

// promote starts again whenever a promotion has fallen back.
func (x *cutover) promote(req admincall.LinkPromoteRequest) {
	req.Name = "l"
	x.await("the promotion", func() bool {
		if allMirrors(x.standby, func(m *cluster.Mirror) bool { return m.Promotion == nil && m.Copying() }) {
			repeatCall(x, x.standby, admincall.LinkPromote, req)
		}
		return allMirrors(x.standby, func(m *cluster.Mirror) bool { return m.State == cluster.Promoted })
	})
	x.primary, x.standby = x.standby, x.primary
}

func (x *cutover) migrate() {
	repeatCall(x, x.standby, admincall.LinkForward, admincall.LinkForwardRequest{Name: "l"})
	x.addMigrant(x.standby, "t", 0)
	x.calm()
	x.stopApplications()
	fence := x.Seed%2 == 0
	if !fence { // as from a Kafka cluster without an authorizer
		x.pin(x.standby)
		x.await("the producers' move", func() bool {
			return !slices.ContainsFunc(x.migrants, func(m *migrant) bool { return m.client.cluster != x.standby })
		})
	}
	x.promote(admincall.LinkPromoteRequest{FenceSource: fence})
	x.stopMigrants()
	x.verifyRecords()
	x.awaitEqual(ledgerTopic)
	x.verifyGroup()
}

func (x *cutover) switchTwice() {
	x.calm()
	x.stopApplications()
	if x.Seed%2 == 0 {
		x.drill()
	}
	stored := topicOf(x.primary, "t").StoredAs()
	for range 2 {
		x.strikes = 4
		x.promote(admincall.LinkPromoteRequest{Switchover: true, Reverse: &cluster.LinkSource{Servers: x.standby.Servers()}})
		x.awaitState(x.standby, cluster.Mirroring)
		x.addMigrant(x.primary, "t", 1)
		x.RunFor(time.Second)
	}
	x.stopMigrants()
	x.verifyRecords()
	x.awaitEqual("t", tableTopic, ledgerTopic)
	x.verifyGroup()
	if t := topicOf(x.primary, "t"); t != nil && t.StoredAs() != stored {
		x.Fail("a switchover copied the topic anew")
	}
}

// drill promotes the standby while the primary goes on, writes to it, and gives it back.
func (x *cutover) drill() {
	client := x.standby.NewClient("drill")
	x.pin(x.primary)
	x.await("the producers' move", func() bool {
		return !slices.ContainsFunc(x.migrants, func(m *migrant) bool { return m.client.cluster != x.primary })
	})
	x.await("a known lag", func() bool {
		status, err := AwaitCall(client, admincall.LinkStatus, admincall.LinkStatusRequest{Name: "l"})
		return err == nil && status.Links[0].Lag.Records >= 0
	})
	repeatCall(x, x.standby, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true, NoFence: true})
	x.awaitState(x.standby, cluster.Promoted)
	x.await("the drill's record", func() bool {
		r, err := client.Await(client.AwaitLeader("t", 0), produceValue("t", []byte("drill")))
		return err == nil && r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
	x.perhapsAwaitRows(x.standby)
	x.await("the end of the drill", func() bool {
		repeatCall(x, x.standby, admincall.LinkEndDrill, admincall.LinkSelection{Name: "l"})
		return allMirrors(x.standby, (*cluster.Mirror).Copying)
	})
	clear(x.pinned)
}

// failover promotes a standby that has lost touch, while the primary takes more writes.
func (x *cutover) failover() {
	x.calm()
	x.pin(x.primary)
	x.primary.Separate(x.standby) // amid transactions
	x.stopApplications()
	x.RunFor(time.Second)
	for _, m := range x.migrants {
		if t := topicOf(x.standby, m.topic); t != nil {
			m.copied = x.standby.committed[t.Partitions[m.partition].Group]
		}
	}
	x.promote(admincall.LinkPromoteRequest{Force: true})
	x.pin(x.primary)
	x.RunFor(time.Second)
	x.primary.Net.Heal()
	x.awaitState(x.standby, cluster.Fenced)
	x.link(x.standby, x.primary)
	x.stopMigrants()
	x.awaitEqual("t", tableTopic, ledgerTopic)
	x.verifyRecords()
}

func (x *cutover) pin(c *Cluster) {
	for _, m := range x.migrants {
		x.pinned[m] = c
	}
}

func (x *cutover) stopMigrants() {
	x.RunFor(2 * time.Second)
	x.stopped, x.strikes = true, 0
	x.await("acknowledgements", func() bool {
		return !slices.ContainsFunc(x.migrants, func(m *migrant) bool { return len(m.offsets) < m.created })
	})
}

// verifyRecords looks for all that was acknowledged on the primary, or after a failover in a diverged topic.
func (x *cutover) verifyRecords() {
	for _, m := range x.migrants {
		logs := []Log{x.clients[m][x.primary].ReadLog(m.topic, m.partition)}
		x.await("the standby", func() bool { return topicOf(x.standby, m.topic) != nil })
		for _, t := range x.standby.newestView().Image().Mirrors() {
			if t.Mirror.DivergedFrom == m.topic && len(x.pinned) > 0 {
				logs = append(logs, x.clients[m][x.standby].ReadLog(t.Name, m.partition))
			}
		}
		m.verify(logs...)
	}
}

// awaitEqual compares topics byte for byte; the compacted one by its end and its last values.
func (x *cutover) awaitEqual(topics ...string) {
	one, other := x.primary.NewClient("reader"), x.standby.NewClient("reader")
	for _, topic := range topics {
		for p := range cutoverTopics[topic] {
			x.await(fmt.Sprintf("equal logs of %s-%d", topic, p), func() bool {
				a, b := one.ReadLog(topic, p), other.ReadLog(topic, p)
				_, tableA := a.records()
				_, tableB := b.records()
				return a.Stable == a.End && (reflect.DeepEqual(a, b) || (topic == tableTopic && a.End == b.End && maps.Equal(tableA, tableB)))
			})
		}
	}
}

func (x *cutover) verifyGroup() {
	c := &Committer{w: &Workload{Topic: "t", c: x.primary, stopped: true}, client: x.primary.NewClient("g"), group: "g",
		acked: x.group.acked, waiting: true}
	c.at(c.read)
	x.await("the group's offset", func() bool { return !c.waiting })
}
