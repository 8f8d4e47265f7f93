//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile/datafiletest"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

func TestMain(m *testing.M) { actortest.RunTests(m) }

// The sizes of clusters.
const oneNode, threeNodes = 1, 3

// fixture is a cluster with an object store. Its methods work on the topic "t" and on the first table.
type fixture struct {
	*actortest.Scene
	t      *testing.T
	c      *actortest.Cluster
	client *actortest.Client
}

func fixtureOf(t *testing.T, s *actortest.Scene) fixture {
	return fixture{Scene: s, t: t, c: s.Cluster(), client: s.Client()}
}

// prepareCluster returns a cluster that has not been started.
func prepareCluster(t *testing.T, nodes int) fixture {
	const seed = 1
	return fixtureOf(t, actortest.NewScene(t, seed, nodes, nil, actortest.ObjectStoreURL))
}

// startCluster returns a running cluster without topics.
func startCluster(t *testing.T, nodes int) fixture {
	w := prepareCluster(t, nodes)
	w.Boot()
	w.AwaitWritable()
	return w
}

func newRetainingCluster(t *testing.T) fixture {
	w := prepareCluster(t, oneNode)
	w.c.Nodes[0].Settings.Kafka["log.retention.check.interval.ms"] = "1000"
	w.Boot()
	w.AwaitWritable()
	return w
}

// newTable returns a running cluster whose topic has one partition on all nodes, and an empty table.
func newTable(t *testing.T, nodes int, configs ...string) fixture {
	w := startCluster(t, nodes)
	w.createTable(layout{partitions: 1, replicas: nodes}, configs...)
	return w
}

// newTableAtLevel is newTable for one node at a feature level.
func newTableAtLevel(t *testing.T, level cluster.FeatureLevel, configs ...string) (w fixture) {
	actortest.AtLevel(level, func() { w = newTable(t, oneNode, configs...) })
	return w
}

// newTableWithHistory has the rows a and b, of which the topic has lost the first.
func newTableWithHistory(t *testing.T, level cluster.FeatureLevel) fixture {
	w := newTableAtLevel(t, level, config.TableSnapshots+"=1000")
	w.put("a")
	w.expectRows(byOffset{0: {"a"}})
	w.put("b")
	w.expectRows(byOffset{0: {"a"}, 1: {"b"}})
	w.Trim("t", 1)
	return w
}

// clone prepares a cluster from snapshots of the disks. Both clusters have the same prefix.
func (w fixture) clone() fixture { return fixtureOf(w.t, w.Clone()) }

func (w fixture) restartAtLevel6() {
	w.c.Nodes[0].Crash()
	w.Boot()
	w.AwaitWritable()
	w.command(message.CmdUpdateFeatures, must.JSON(message.UpdateFeatures{Features: []message.UpdateFeature{
		{Name: cluster.ChronikVersion, Level: int16(cluster.Level6), Type: 1}}}))
}

// createTopic creates the topic with one partition and one replica.
func (w fixture) createTopic(configs map[string]string) {
	created := false
	w.client.CreateTopicWith("t", 1, 1, configs, func() { created = true })
	w.Await("the topic", func() bool { return created })
}

type layout struct{ partitions, replicas int }

// createTable creates the topic with configs of the form KEY=VALUE, and waits for a table's first version.
func (w fixture) createTable(l layout, configs ...string) {
	all, created := map[string]string{config.TableEnable: "true", config.TableInterval: "500"}, false
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		all[name] = value
	}
	w.client.CreateTopicWith("t", int32(l.partitions), int16(l.replicas), all, func() { created = true })
	w.Await("the table", func() bool { return created && w.table() != nil && w.table().Version > 0 })
}

func (w fixture) table() *cluster.Table {
	if im := w.Newest(); im != nil && len(im.Tables) > 0 {
		return im.SortedTables()[0]
	}
	return nil
}

// put produces a record for each value to partition 0.
func (w fixture) put(values ...string) {
	w.t.Helper()
	w.putInPartition(0, values...)
}

func (w fixture) putInPartition(partition int32, values ...string) {
	w.t.Helper()
	for _, value := range values {
		w.putRecord(partition, batch.Record{Value: []byte(value)})
	}
}

// putKeys commits a file with a record for each letter, whose key is "key-" and the letter.
func (w fixture) putKeys(letters string) {
	w.t.Helper()
	rows := w.table().Rows + int64(len(letters))
	w.SetConfigs("t", config.TableEnable+"=false")
	for _, letter := range strings.Split(letters, "") {
		w.putRecord(0, batch.Record{Key: []byte("key-" + letter), Value: []byte(letter)})
	}
	w.SetConfigs("t", config.TableEnable+"=true")
	w.Await("the rows", func() bool { return w.table().Rows == rows })
}

// putAt produces a record for each letter, all with one timestamp.
func (w fixture) putAt(at kafka.Timestamp, letters string) {
	for letter := range strings.SplitSeq(letters, "") {
		w.putRecord(0, batch.Record{Key: []byte("key-" + letter), Value: []byte(letter), Timestamp: at})
	}
}

func (w fixture) putRecord(partition int32, record batch.Record) {
	w.t.Helper()
	if record.Timestamp == 0 {
		record.Timestamp = kafka.Timestamp(actortest.Epoch.Add(w.c.Now).UnixMilli())
	}
	w.putBatch(partition, []batch.Record{record})
}

func (w fixture) putBatch(partition int32, records []batch.Record) {
	w.t.Helper()
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition,
			Records: batch.Build(batch.Params{Codec: batch.Zstd}, records)}}}}}
	leader := func() string { addr, _ := w.LeaderOf(w.Newest().Topics["t"].Partitions[partition]); return addr }
	w.Await("the topic", func() bool { return w.Newest() != nil && w.Newest().Topics["t"] != nil })
	w.Ask(leader, req, func(r kmsg.Response) bool { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
}

// registerField registers a record with the field "a".
func (w fixture) registerField(subject, typ string) int32 {
	w.t.Helper()
	s, err := w.AskRegistry(w.c.Nodes[0], "POST", "/subjects/"+subject+"/versions",
		`{"type":"record","name":"R","fields":[{"name":"a","type":`+typ+`}]}`)
	if err != nil {
		w.t.Fatal(err)
	}
	return s.ID
}

func (w fixture) rows() []datafiletest.Row {
	w.t.Helper()
	rows, err := actortest.TableRows(w.c.Objects.At(w.c.Nodes[0].Settings.ObjectStore), w.table())
	if err != nil {
		w.t.Fatal(err)
	}
	return rows
}

// rowOf produces a value to partition 0, and returns its row.
func (w fixture) rowOf(value []byte) (last datafiletest.Row) {
	w.t.Helper()
	before := w.table().Rows
	w.put(string(value))
	w.Await("the row", func() bool { return w.table().Rows > before })
	for _, row := range w.rows() {
		if row.Offset >= last.Offset {
			last = row
		}
	}
	return last
}

func (w fixture) command(kind message.CommandKind, body []byte) {
	n := w.RunningBroker().Handle.Node
	n.Runtime.System.Root.Send(n.Metadata(), &message.MetaCommand{Kind: kind, Body: body, Deadline: n.Env.Clock.Now().Add(time.Minute)})
	w.c.RunFor(time.Second)
}

func (w fixture) drop() {
	w.command(message.CmdDropTable, must.JSON(message.DropTable{Topic: w.table().Topic, Home: w.table().Home,
		Generation: w.table().Generation}))
}

func (w fixture) deleteTopic() {
	w.Ask(w.client.AnyBroker, &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 3000},
		func(r kmsg.Response) bool { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode == 0 })
}

// repeatOffsets attaches the table to a new topic.
func (w fixture) repeatOffsets() {
	w.deleteTopic()
	w.createTable(layout{partitions: 1, replicas: 1}, config.TableEnable+"=false")
	w.command(message.CmdAttachTable, must.JSON(message.AttachTable{Table: w.table().ID(), Topic: w.Newest().Topics["t"].StoredAs()}))
}

func (w fixture) logStart() int64 { return w.client.ReadLog("t", 0).Start }
