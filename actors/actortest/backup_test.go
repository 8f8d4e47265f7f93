//go:build e2e

package actortest

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/transaction"
	"chronik/protocol"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// backedUp is a cluster of three nodes with an object store. far joins when it is started; clients and
// movers do not know it.
type backedUp struct {
	*Cluster
	t      *testing.T
	client *Client
	store  objectstore.Store
	far    *Node
}

func newBackedUp(t *testing.T, seed uint64, settings map[string]string) *backedUp {
	return startBackedUp(t, NewCluster(seed, 4), settings)
}

func startBackedUp(t *testing.T, c *Cluster, settings map[string]string) *backedUp {
	far := c.Nodes[3]
	cryptotest.SetGlobalRandom(t, c.Seed)
	t.Cleanup(func() {
		far.endJobs()
		c.EndJobs()
		if c.Violation != nil {
			t.Error(c.Violation)
		}
	})
	c.Brief = true
	Watch(c)
	b := &backedUp{c, t, c.NewClient("operator"), c.UseObjectStore(nil, ObjectStoreURL).At(ObjectStoreURL), far}
	far.Settings.Peers, far.Settings.Join = nil, c.Nodes[0].Settings.RaftAddr
	for i, n := range c.Nodes {
		maps.Copy(n.Settings.Kafka, settings)
		if i < 3 {
			n.Settings.Peers = n.Settings.Peers[:2]
			n.Start()
		}
	}
	c.Nodes = c.Nodes[:3]
	c.waitFor(t, "a metadata leader", func() bool { return b.leader(wal.MetaGroup) != nil })
	c.RunFor(time.Second)
	return b
}

func (b *backedUp) leader(g wal.GroupID) *Node {
	if id := b.Nodes[0].View().Leader(g).Leader; id != kafka.NoNode {
		return b.Nodes[id-1]
	}
	return nil
}

func (b *backedUp) request(n *Node, req kmsg.Request) (resp kmsg.Response) {
	b.t.Helper()
	b.client.Ask(KafkaAddr(n.ID), req, func(r kmsg.Response, _ error) { resp = r })
	b.waitFor(b.t, "a response", func() bool { return resp != nil })
	return resp
}

func (b *backedUp) topic(name string, partitions int32, configs map[string]string) {
	made := false
	b.client.CreateTopicWith(name, partitions, 3, configs, func() { made = true })
	b.waitFor(b.t, "the topic", func() bool { return made })
	b.RunFor(time.Second)
}

func (b *backedUp) workload() (*Workload, *Backups) {
	b.topic("t", 2, nil)
	w := NewWorkload(b.Cluster, "t", 2, 1)
	checker := WatchBackups(w)
	b.waitFor(b.t, "transactions", func() bool { return w.ledger.Commits > 5 })
	return w, checker
}

func (b *backedUp) call(r message.BackupRequest) (task admincall.BackupTask) {
	b.t.Helper()
	body, _ := json.Marshal(r)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.UnknownTags.Set(extension.BackupAlter.Tag, body)
	resp := b.request(b.leader(wal.MetaGroup), req).(*kmsg.AlterPartitionAssignmentsResponse)
	if answer, _ := protocol.Tag(&resp.UnknownTags, extension.BackupAlter.Tag); json.Unmarshal(answer, &task) != nil {
		b.t.Fatalf("%s: error %d", r.Op, resp.ErrorCode)
	}
	return task
}

// follow returns a finished task, and why its attempts have failed.
func (b *backedUp) follow(task admincall.BackupTask) (admincall.BackupTask, string) {
	b.t.Helper()
	var failures []string
	for !task.Finished {
		b.RunFor(100 * time.Millisecond)
		task = b.call(message.BackupRequest{Op: message.BackupStatus, Task: task.ID})
		failures = append(failures, task.Retrying)
	}
	return task, strings.Join(slices.Compact(failures), "")
}

var createPoint = message.BackupRequest{Op: message.BackupCreate}

// create takes a point, whose first attempt must succeed.
func (b *backedUp) create() admincall.RestorePoint {
	b.t.Helper()
	task, failures := b.follow(b.call(createPoint))
	if task.Error+failures != "" {
		b.t.Fatalf("%s %s", task.Error, failures)
	}
	return task.Points[0]
}

func (b *backedUp) keys(dir string) (keys []string) {
	_ = objectstore.Walk(context.Background(), b.store, dir, func(o objectstore.Object) error {
		keys = append(keys, o.Key)
		return nil
	})
	return keys
}

func (b *backedUp) write(topic string, partition int32, value string) {
	b.t.Helper()
	b.writeBatch(topic, partition, oneRecord(b.Cluster, value))
}

func (b *backedUp) writeBatch(topic string, partition int32, raw []byte) {
	b.t.Helper()
	req := produceRequest(topic, partition, raw)
	leader := b.leader(b.Nodes[0].View().Image().Topics[topic].Partitions[partition].Group)
	if code := b.request(leader, req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
		b.t.Fatalf("produce: error %d", code)
	}
}

func (b *backedUp) values(id, topic string) (values []string) {
	b.t.Helper()
	p, err := readPoint(context.Background(), b.store, id)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, r := range p.logs[topicPartition{topic, 0}].records {
		values = append(values, string(r.Value))
	}
	return values
}

func oneRecord(c *Cluster, value string) []byte {
	now := kafka.Timestamp(Epoch.Add(c.Now).UnixMilli())
	return batch.Build(batch.Params{}, []batch.Record{{Timestamp: now, Key: []byte("k"), Value: []byte(value)}})
}

func TestBackupSchedule(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"backup.interval.ms": "2000", "backup.retention.ms": "5000",
		"object.store.sweep.interval.ms": "1500", "object.store.delete.delay.ms": "0"})
	b.topic("t", 1, nil)
	b.write("t", 0, "first")
	manual := b.create()
	b.RunFor(30 * time.Second)
	points := b.keys(restorepoint.PointsDir)
	if len(points) < 3 || len(points) > 5 || points[0] != restorepoint.PointsDir+manual.ID {
		t.Fatalf("after 30 s there are %q; want %s and those of the last 5 s", points, manual.ID)
	}
	if data := b.keys(restorepoint.DataDir); len(data) > 2*len(points)+5 {
		t.Errorf("%d points have left %q", len(points), data)
	}
	if got := b.values(manual.ID, "t"); !slices.Equal(got, []string{"first"}) {
		t.Errorf("the manual point has %q", got)
	}

	status := &b.leader(wal.MetaGroup).Handle.Node.Health.Backup
	b.Objects.Down = true
	b.waitFor(t, "failures", func() bool { return status.Load().Failures >= 2 })
	if s := status.Load(); !strings.Contains(s.Error, "unavailable") {
		t.Errorf("during an outage: %+v", s)
	}
	b.Objects.Down = false
	b.waitFor(t, "the next point", func() bool { return status.Load().Failures == 0 })
}

func TestBackupRequestsFollowChangedBytes(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 60, nil)
	for p := range int32(60) {
		b.write("t", p, "first")
	}
	first := b.create()
	b.write("t", 0, "second")
	before := b.Objects.Requests
	second := b.create()
	puts, gets := b.Objects.Requests[objectstore.OpPut]-before[objectstore.OpPut],
		b.Objects.Requests[objectstore.OpGet]-before[objectstore.OpGet]
	if puts != 8 || gets > 14 || second.UploadedBytes > first.UploadedBytes/50 { // marker, pack, parts, catalog, manifests
		t.Errorf("%d puts and %d gets for %d bytes, after %d", puts, gets, second.UploadedBytes, first.UploadedBytes)
	}
	for _, key := range b.keys(restorepoint.DataDir + first.ID + "/pack") {
		_ = b.store.Delete(context.Background(), key)
	}
	if got := b.values(b.create().ID, "t"); !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("after the loss of packs, the next point has %q", got)
	}
}

// TestBackupAfterRollback: all nodes return to copies of their disks, so that offsets get other records.
func TestBackupAfterRollback(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 1, nil)
	b.OnEvent = nil // terms, votes and entries repeat
	restart := func(change func(i int, n *Node)) {
		for _, n := range b.Nodes {
			n.Crash()
		}
		for i, n := range b.Nodes {
			change(i, n)
			n.Start()
		}
		b.RunFor(10 * time.Second)
		b.client = b.NewClient("operator")
	}
	var copies []*memfs.Mem
	restart(func(_ int, n *Node) { copies = append(copies, n.CopyDisk()) })
	last := oneRecord(b.Cluster, "same") // both histories end with this batch
	b.write("t", 0, "old")
	b.writeBatch("t", 0, last)
	b.create()
	restart(func(i int, n *Node) { n.Disk = copies[i] })
	b.request(b.leader(wal.MetaGroup), fenceRequest(message.FenceTakeOver))
	b.write("t", 0, "new")
	b.writeBatch("t", 0, last)
	if got := b.values(b.create().ID, "t"); !slices.Equal(got, []string{"new", "same"}) {
		t.Errorf("the point has %q", got)
	}
}

// TestBackupPinsSegments: retention passes the records between their capture and their upload.
func TestBackupPinsSegments(t *testing.T) {
	b := newBackedUp(t, 1, map[string]string{"log.retention.check.interval.ms": "100"})
	b.topic("t", 1, map[string]string{"retention.ms": "2000"})
	b.create()
	b.write("t", 0, "brief")
	b.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.Contains(key, "/part-") && b.Objects.Latency == 0 {
			b.Objects.Latency = 6 * time.Second
			return objectstore.ErrUnavailable
		}
		return nil
	}
	if got := b.values(b.create().ID, "t"); !slices.Equal(got, []string{"brief"}) {
		t.Errorf("the point has %q", got)
	}
	b.Objects.Latency = 0
	if p := b.create(); p.Bytes != 0 {
		t.Errorf("retention has left %d bytes", p.Bytes)
	}
}

// stalledCut starts a point whose first attempt holds back transactions and then waits for a node, for a while.
func stalledCut(t *testing.T, seed uint64, hold string) (b *backedUp, w *Workload, checker *Backups, task admincall.BackupTask) {
	b = newBackedUp(t, seed, map[string]string{"backup.interval.ms": "0", "backup.max.hold.ms": hold})
	w, checker = b.workload()
	w.ledger.neverSilent = true // so that only the hold can keep transactions from ending
	b.RunFor(2 * txnTimeout)
	far := b.far
	far.Start()
	b.waitFor(t, "four nodes", func() bool { return len(far.View().Image().Nodes) == 4 })
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 5, 3000
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "far", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(far.ID)}}}}}
	b.request(b.Nodes[0], create)
	b.RunFor(time.Second)
	b.Objects.Latency = time.Microsecond
	b.Objects.Before = func(n *Node, _ string, op objectstore.Operation, _ string) error {
		if n == far && op == objectstore.OpStat {
			b.Objects.Before = nil
			b.After(100*time.Microsecond, func() { far.Hold(false, 800*time.Millisecond) })
		}
		return nil
	}
	task = b.call(createPoint)
	b.RunFor(100 * time.Millisecond)
	return b, w, checker, task
}

// succeedsAfter returns the failures of the attempts before the successful one.
func (b *backedUp) succeedsAfter(task admincall.BackupTask, checker *Backups, failure string) string {
	b.t.Helper()
	task, failures := b.follow(task)
	if task.Error != "" || !strings.Contains(failures, failure) || checker.Verify() != 1 {
		b.t.Errorf("error %q after failures %q; want success after %q", task.Error, failures, failure)
	}
	if markers := b.keys(restorepoint.PendingDir); len(markers) > 0 {
		b.t.Errorf("left %q", markers)
	}
	return failures
}

// TestBackupHoldExpires tries seeds until a transaction waits for the hold: in some, no producer is about to end one.
func TestBackupHoldExpires(t *testing.T) {
	suite.Require(t, suite.Integration)
	resumed := false
	for seed := uint64(1); !resumed && seed <= 16; seed++ {
		t.Run("", func(t *testing.T) {
			b, w, checker, task := stalledCut(t, seed, "400")
			ended := w.ledger.Commits + w.ledger.Aborts
			b.RunFor(250 * time.Millisecond)
			if w.ledger.Commits+w.ledger.Aborts != ended {
				t.Errorf("seed %d: transactions ended during the hold", seed)
			}
			b.RunFor(300 * time.Millisecond)
			resumed = w.ledger.Commits+w.ledger.Aborts != ended
			b.succeedsAfter(task, checker, `backup.max.hold.ms (400ms); waiting for step "capture" on node 4`)
		})
	}
	if !resumed {
		t.Error("no transaction ended after the hold's deadline")
	}
}

func TestBackupCoordinatorChangesDuringHold(t *testing.T) {
	suite.Require(t, suite.Integration)
	b, _, checker, task := stalledCut(t, 1, "10000")
	for _, p := range b.Nodes[0].View().Image().Topics[transaction.TopicName].Partitions {
		b.leader(p.Group).Transfer(p.Group)
	}
	b.succeedsAfter(task, checker, "changed while it held back transactions")
}

func TestBackupTopicDeletedDuringCut(t *testing.T) {
	suite.Require(t, suite.Integration)
	b, _, checker, task := stalledCut(t, 1, "10000")
	b.Nodes[0].ask(t, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "far"}}})
	b.succeedsAfter(task, checker, "")
}

// TestBackupsAreConsistent takes points as fast as it can, on a slow network, while leaders move.
func TestBackupsAreConsistent(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range suite.Size[uint64](t, 1, 6) {
		b := newBackedUp(t, seed+1, map[string]string{"backup.interval.ms": "0"})
		w, checker := b.workload()
		b.Net.MaxDelay = 20 * time.Millisecond
		for range 25 {
			task := b.call(createPoint)
			b.RunFor(time.Duration(b.Rand.IntN(300)) * time.Millisecond)
			if groups := slices.Sorted(maps.Keys(b.Nodes[0].View().Image().ByGroup)); b.Rand.IntN(4) == 0 {
				if g := groups[b.Rand.IntN(len(groups))]; b.leader(g) != nil {
					b.leader(g).Transfer(g)
				}
			}
			b.follow(task)
		}
		if n := checker.Verify(); n < 20 || w.ledger.Commits < 20 {
			t.Errorf("seed %d: %d points beside %d transactions", seed+1, n, w.ledger.Commits)
		}
	}
}

// TestBackupPinsCompaction: a key gets newer values between its capture and its upload.
func TestBackupPinsCompaction(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.topic("t", 1, tableConfigs)
	b.create()
	b.write("t", 0, "captured")
	refused := 0
	b.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpGet && strings.Contains(key, "/part-") { // an upload first reads the earlier point
			refused++
			return objectstore.ErrUnavailable
		}
		return nil
	}
	task := b.call(createPoint)
	for range 3 {
		b.RunFor(2 * time.Second)
		b.write("t", 0, "later")
	}
	b.Objects.Before = nil
	task, failures := b.follow(task)
	if refused == 0 || task.Error+failures != "" {
		t.Fatalf("%d reads were refused; errors: %s %s", refused, task.Error, failures)
	}
	if got := b.values(task.Points[0].ID, "t"); !slices.Equal(got, []string{"captured"}) {
		t.Errorf("the point has %q", got)
	}
	b.RunFor(2 * time.Second)
	if got := b.values(b.create().ID, "t"); slices.Contains(got, "captured") {
		t.Errorf("the released log is not compacted: %q", got)
	}
}

// TestBackupMarker: the marker protects a point's objects for as long as its manifest can appear, and no longer.
func TestBackupMarker(t *testing.T) {
	b := newBackedUp(t, 1, nil)
	b.atRequest("/catalog-", func() { _ = b.store.Delete(context.Background(), b.keys(restorepoint.PendingDir)[0]) })
	if task, _ := b.follow(b.call(createPoint)); !strings.Contains(task.Error, "its marker was removed") {
		t.Errorf("without its marker: %+v", task)
	}
	b.Objects.Before = func(_ *Node, _ string, op objectstore.Operation, key string) error {
		if op == objectstore.OpPut && strings.HasPrefix(key, restorepoint.PointsDir) {
			return objectstore.ErrUnavailable
		}
		return nil
	}
	task, _ := b.follow(b.call(createPoint))
	b.RunFor(time.Minute)
	if task.Error == "" || len(b.keys(restorepoint.PendingDir)) != 1 {
		t.Fatalf("a minute after %q there are %q", task.Error, b.keys(objectstore.BackupsDir))
	}
	if suite.Size(t, false, true) {
		b.RunFor(45 * time.Minute)
		if len(b.keys(objectstore.BackupsDir)) > 0 {
			t.Errorf("the abandoned points have left %q", b.keys(objectstore.BackupsDir))
		}
	}
}

func TestBackupNodeLostDuringCut(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := uint64(1); seed <= 3; seed++ {
		b, w, _, task := stalledCut(t, seed, "60000")
		before := w.ledger.Commits + w.ledger.Aborts
		b.far.Leave()
		task, _ = b.follow(task)
		ended := w.ledger.Commits + w.ledger.Aborts - before
		if !strings.Contains(task.Error, "lacks far-0 (no leader)") || ended < 20 { // a hold lets each producer end at most one
			t.Errorf("seed %d: error %q; %d transactions have ended", seed, task.Error, ended)
		}
		if left := b.keys(restorepoint.PendingDir); len(left) > 0 {
			t.Errorf("seed %d: the partial point has left %q", seed, left)
		}
	}
}

// TestBackupWaitsForDecisions: the disks stall while a transaction is being decided.
func TestBackupWaitsForDecisions(t *testing.T) {
	suite.Require(t, suite.Integration)
	if !slices.ContainsFunc([]uint64{1, 2, 3, 4}, func(seed uint64) bool { return cutDuringStall(t, seed) }) {
		t.Error("no cut began during the stall")
	}
}

// cutDuringStall returns false if the stall also delayed the beginning of the cut, which then has nothing to wait for.
func cutDuringStall(t *testing.T, seed uint64) bool {
	b := newBackedUp(t, seed, map[string]string{"backup.interval.ms": "0"})
	w, _ := b.workload()
	doing := ""
	b.waitFor(t, "a request to end a transaction", func() bool {
		s, did := w.ledger.ids[1].last, doing
		doing = s.doing // after a silence the transaction has timed out, and nothing is left to decide
		return did == "*kmsg.ProduceRequest" && doing == "*kmsg.EndTxnRequest" && !s.fenced
	})
	for _, n := range b.Nodes {
		n.Hold(true, 600*time.Millisecond)
	}
	resumes := Epoch.Add(b.Now + 600*time.Millisecond)
	b.RunFor(50 * time.Millisecond)
	task, _ := b.follow(b.call(createPoint))
	if task.Error == "" && task.Points[0].Time.After(resumes) {
		return false
	}
	if task.Error != "" || task.Points[0].PauseMillis < 400 {
		t.Errorf("the cut did not wait: %+v", task)
	}
	return true
}
