//go:build e2e

package actortest

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/health"
	"chronik/actors/offline/recovery"
	"chronik/actors/offline/repair"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs/memfs"
)

// newRepairScript returns a running node with an empty topic t. Unless it flushes, records stay in the log.
func newRepairScript(t *testing.T, flushes bool, configs map[string]string) *repairRun {
	r := &repairRun{lossClients: newRestoreCluster(t, 1, 1, nil, ObjectStoreURL)}
	r.n, r.c.OnEvent = r.c.Nodes[0], nil // the invariants allow no loss
	k := &r.c.Knobs
	k.WAL.FileSize = 2 << 20
	k.WAL.FirstFile = 2 << 20
	k.SnapshotEvery = 4096
	k.FlushBytes = 1 << 20
	k.WAL.PurgeAfter = time.Hour
	if flushes {
		k.FlushBytes = 1
	}
	r.n.rotten, r.n.Settings.Kafka["transaction.state.log.num.partitions"] = true, "5"
	r.n.Settings.Kafka["log.retention.check.interval.ms"] = "200"
	r.n.Start()
	created := false
	r.client.CreateTopicWith("t", 1, 1, configs, func() { created = true })
	r.Await("the topic", func() bool { return created })
	return r
}

func (r *repairRun) addr() string { return KafkaAddr(1) }

// send appends a record to t; an empty value is a tombstone.
func (r *repairRun) send(key, value string, txn *batch.Producer) {
	record := batch.Record{Timestamp: kafka.Timestamp(Epoch.Add(r.c.Now).UnixMilli()), Key: []byte(key),
		Value: append([]byte(nil), value...)}
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 3000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
		Partitions: []kmsg.ProduceRequestTopicPartition{
			{Records: batch.Build(batch.Params{Producer: txn, Transactional: txn != nil}, []batch.Record{record})}}}}}
	if txn != nil {
		req.TransactionID = new("x")
		txn.Sequence++
	}
	r.Ask(r.addr, req, func(a kmsg.Response) bool { return a.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
}

// transactions writes a record and a marker for each outcome, all in one producer epoch.
func (r *repairRun) transactions(commits ...bool) {
	r.Ask(r.addr, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "x", CoordinatorType: 1},
		func(a kmsg.Response) bool { return a.(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	var p *kmsg.InitProducerIDResponse
	r.Ask(r.addr, &kmsg.InitProducerIDRequest{TransactionalID: new("x"), TransactionTimeoutMillis: 60_000},
		func(a kmsg.Response) bool { p = a.(*kmsg.InitProducerIDResponse); return p.ErrorCode == 0 })
	who := &batch.Producer{ID: kafka.ProducerID(p.ProducerID), Epoch: kafka.ProducerEpoch(p.ProducerEpoch)}
	for i, commit := range commits {
		r.Ask(r.addr, &kmsg.AddPartitionsToTxnRequest{TransactionalID: "x", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}, func(a kmsg.Response) bool {
			return a.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
		r.send("k", fmt.Sprint(i), who)
		r.Ask(r.addr, &kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: commit},
			func(a kmsg.Response) bool { return a.(*kmsg.EndTxnResponse).ErrorCode == 0 })
		r.c.RunFor(50 * time.Millisecond)
	}
}

// values returns what a read_committed consumer gets, except tombstones.
func (r *repairRun) values(topic string) string {
	log, req := &servedLog{}, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1,
		IsolationLevel: 1, MinBytes: 1, MaxWaitMillis: 200, Topics: []kmsg.FetchRequestTopic{{Topic: topic,
			Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}}
	next := &req.Topics[0].Partitions[0].FetchOffset
	r.Ask(r.addr, req, func(resp kmsg.Response) bool {
		a := &resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		*next = max(log.add(a, *next), a.LogStartOffset)
		return a.ErrorCode == 0 && *next >= a.HighWatermark
	})
	var all []byte
	for _, x := range log.records {
		all = append(all, x.value...)
	}
	return string(all)
}

func (r *repairRun) wantValues(topic, want string, plan *repair.Plan) {
	r.t.Helper()
	if got := r.values(topic); got != want {
		r.t.Fatalf("%s has %q, expected %q\n%s", topic, got, want, plan.Report())
	}
}

// nextFile restarts the node, which begins a log file.
func (r *repairRun) nextFile() {
	r.n.CrashKeeping(1)
	r.n.Start()
}

// corruptBatches destroys every copy of some batches in the files with a prefix.
func (r *repairRun) corruptBatches(prefix string, match func(h *batch.Header) bool) {
	for _, name := range r.n.Disk.Names() {
		b, err := wal.ReadFile(r.n.Disk, name)
		r.must(err)
		for i := 0; strings.HasPrefix(name, prefix) && i+batch.HeaderSize < len(b); i++ {
			if size, ok := batch.Size(b[i:]); ok && i+size <= len(b) && batch.Intact(b[i:i+size]) {
				if h, _ := batch.ParseHeader(b[i:]); match(&h) {
					r.n.Disk.Flip(name, int64(i+size-1), 0xff)
				}
			}
		}
	}
}

func (r *repairRun) repairAndStart() *repair.Plan {
	plan := r.repair(r.n.Disk, func() {})
	if again := r.repair(r.n.Disk, func() {}); !plan.Needed || len(again.Problems) > 0 {
		r.t.Fatalf("%s\nand then\n%s", plan.Report(), again.Report())
	}
	r.n.Start()
	r.c.RunFor(time.Second)
	r.must(r.c.Violation)
	return plan
}

func TestRepairRestoresOutcomes(t *testing.T) {
	suite.Require(t, suite.Integration)
	for _, source := range []string{"coordinator", "segments", "nothing"} {
		for _, offset := range []kafka.Offset{1, 3, 5} {
			t.Run(fmt.Sprint(source, offset), func(t *testing.T) {
				r := newRepairScript(t, source == "segments", nil)
				r.transactions(true, false, true)
				if source == "segments" {
					r.c.RunFor(30 * time.Second)
				}
				r.nextFile()
				r.n.CrashKeeping(1)
				r.corruptBatches("data/", func(h *batch.Header) bool {
					return (h.Control() && h.BaseOffset == offset) || (source != "coordinator" && !h.Transactional())
				})
				plan := r.repairAndStart()
				named := strings.Contains(plan.Report(), fmt.Sprintf("t-0, offsets %d-%[1]d", offset-1))
				if named != (source == "nothing") || strings.Count(plan.Report(), "any from 0") > 2 {
					t.Fatal(plan.Report())
				}
				if !named {
					r.wantValues("t", "02", plan)
				}
			})
		}
	}
}

// The coordinator forgets the second producer, whose batch is intact. The third must not pass for its retry.
func TestRepairIssuesNoProducerEpochTwice(t *testing.T) {
	r := newRepairScript(t, false, nil)
	r.transactions(true)
	r.transactions(true)
	r.nextFile()
	r.n.CrashKeeping(1)
	const recordsPerProducer = 4 // Empty, Ongoing, PrepareCommit, CompleteCommit
	r.corruptBatches("data/", func(h *batch.Header) bool { return !h.Transactional() && h.BaseOffset >= recordsPerProducer })
	plan := r.repairAndStart()
	r.transactions(true, true)
	r.wantValues("t", "0001", plan)
}

// The second repair has lost the record of the ids that the first one skipped.
func TestRepairIssuesNoProducerIDTwice(t *testing.T) {
	r := newRepairScript(t, true, nil)
	r.c.RunFor(time.Second)
	r.nextFile() // takes a snapshot
	r.send("k", "a", nil)
	var ids [2]int64
	for i, lost := range [][]string{{"data/wal"}, {"data/wal", "data/metadata.snapshot"}} {
		r.n.CrashKeeping(1)
		r.remove(lost...)
		r.repairAndStart()
		r.Ask(r.addr, &kmsg.InitProducerIDRequest{}, func(a kmsg.Response) bool {
			p := a.(*kmsg.InitProducerIDResponse)
			ids[i] = p.ProducerID
			return p.ErrorCode == 0
		})
	}
	if ids[0] == ids[1] {
		t.Errorf("producer id %d was issued twice", ids[0])
	}
}

func TestRepairPausesRetention(t *testing.T) {
	r := newRepairScript(t, false, map[string]string{"retention.ms": "5000"})
	r.send("k", "a", nil)
	r.nextFile() // which might have lifted the retention
	r.n.CrashKeeping(1)
	r.remove(r.newestLog())
	plan := r.repairAndStart()
	r.c.RunFor(30 * time.Second)
	r.wantValues("t", "a", plan)
	r.remove("data/set-aside-1/" + wal.LossReportName)
	r.c.RunFor(30 * time.Second)
	r.Ask(r.addr, &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t",
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -2}}}}},
		func(a kmsg.Response) bool { return a.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset == 1 })
}

func TestRepairNamesUnknownPartitions(t *testing.T) {
	r := newRepairScript(t, false, nil)
	r.c.RunFor(time.Second)
	oldest := r.newestLog()
	r.nextFile()
	r.send("k", "b", nil)
	r.n.CrashKeeping(1)
	r.remove(oldest)
	damaged := r.n.Disk.Kill()
	r.wantValues("t", "b", r.repairAndStart()) // the restart took a snapshot
	r.n.CrashKeeping(1)
	r.n.Disk = damaged
	r.remove("data/metadata.snapshot")
	var out strings.Builder
	if _, err := verify.Export(r.n.Disk, "data", "recovered-group-2-0", nil, nil, &out); !strings.Contains(out.String(), `"b"`) {
		t.Errorf("exported %q: %v", &out, err)
	}
	r.wantValues("recovered-group-2", "b", r.repairAndStart())
}

func newTieredScript(t *testing.T) *repairRun {
	r := newRepairScript(t, true, map[string]string{"remote.storage.enable": "true", "segment.ms": "300"})
	for _, value := range []string{"a", "b", "c"} {
		r.send("k", value, nil)
		r.c.RunFor(10 * time.Second)
	}
	return r
}

func TestRepairKeepsTheIDOfTieredTopics(t *testing.T) {
	r := newTieredScript(t)
	want := r.n.View().Image().Topics["t"].ID
	r.n.CrashKeeping(1)
	r.remove("data/wal", "data/metadata.snapshot")
	plan := r.repairAndStart()
	if got := r.n.View().Image().Topics["t"]; got == nil || got.ID != want || got.Configs["remote.storage.enable"] != "true" {
		t.Fatalf("%+v, expected id %v\n%s", got, want, plan.Report())
	}
}

// The store may have records that the cluster has abandoned, so only a partition that lost something asks it.
func TestRepairAdoptsNothingWithoutLoss(t *testing.T) {
	r := newTieredScript(t)
	r.n.CrashKeeping(1)
	r.remove(r.files("segments/2/*.idx")[0])
	plan := r.repair(r.n.Disk, func() {})
	manifest, err := wal.ReadFile(r.n.Disk, "data/segments/2/manifest")
	r.must(err)
	if !plan.Partitions[0].Rebuilt || bytes.Contains(manifest, []byte(`"Repaired"`)) {
		t.Fatalf("%q\n%s", manifest, plan.Report())
	}
}

func TestRepairKeepsKeysDeleted(t *testing.T) {
	for _, tombstoneLost := range []bool{false, true} {
		r := newRepairScript(t, true, map[string]string{"cleanup.policy": "compact", "segment.ms": "300",
			"segment.bytes": "1048576", "delete.retention.ms": "100", "min.cleanable.dirty.ratio": "0"})
		filler := strings.Repeat(".", 600<<10) // keeps the first two segments from being merged
		r.send("alice", "secret", nil)
		r.send("first", filler, nil)
		r.send("second", filler, nil)
		r.send("alice", "", nil)
		for i := range 4 {
			r.c.RunFor(2 * time.Second)
			r.send(fmt.Sprint(i), "x", nil)
		}
		r.n.CrashKeeping(1)
		r.remove(r.files("segments/2/00000000000000000000*.log")...)
		r.corruptBatches("data/wal", func(h *batch.Header) bool { return tombstoneLost && h.BaseOffset == 3 })
		plan := r.repair(r.n.Disk, func() {})
		var out strings.Builder
		_, err := verify.Export(r.n.Disk, "data", "t-0", nil, nil, &out)
		r.must(err)
		deleted := strings.Contains(out.String(), `"key":"alice","value":null`)
		if deleted == tombstoneLost || strings.Contains(plan.Report(), "deleted keys") != tombstoneLost {
			t.Fatalf("tombstone lost: %v, restored: %v\n%s", tombstoneLost, deleted, plan.Report())
		}
	}
}

// The refused start creates the outdated manifest's last segment, which compaction has merged into the first.
func TestRepairReadsMergedSegmentBeyondOutdatedManifest(t *testing.T) {
	const manifest = "data/segments/2/manifest"
	r := newRepairScript(t, true, map[string]string{"cleanup.policy": "compact", "segment.ms": "300", "min.cleanable.dirty.ratio": "0"})
	var older *memfs.Mem
	for i, key := range []string{"a", "b", "c", "c", "d", "e"} {
		r.send(key, fmt.Sprint(i), nil)
		r.c.RunFor(100 * time.Millisecond)
		if i == 1 {
			older = r.n.Disk.Kill()
		}
		r.c.RunFor(2 * time.Second)
	}
	r.n.CrashKeeping(1)
	r.remove("data/wal", "data/segments/journal")
	r.rewrite(older, manifest, 0, 0)
	for _, name := range older.Names() {
		if _, err := r.n.Disk.Stat(name); err != nil && strings.HasSuffix(name, ".log") && path.Dir(name) == path.Dir(manifest) {
			r.must(wal.ReplaceFile(r.n.Disk, path.Dir(name), path.Base(name), nil))
		}
	}
	r.wantValues("t", "0134", r.repairAndStart()) // the last record was only in the log
}

func TestRepairOnFullDisk(t *testing.T) {
	for _, reserves := range []bool{true, false} {
		r := newRepairScript(t, true, nil)
		r.send("k", "a", nil)
		r.c.RunFor(time.Second)
		r.n.CrashKeeping(1)
		r.remove("data/format.json")
		if !reserves {
			r.remove(slices.DeleteFunc(r.n.Disk.Names(), func(name string) bool {
				return !strings.HasSuffix(name, "/reserve") && !strings.HasSuffix(name, "/00000000.wal")
			})...)
		}
		r.n.Disk.Capacity = 1 << 40
		free, _ := r.n.Disk.Free("data")
		r.n.Disk.Capacity -= free
		plan, err := repair.Open(repair.Options{FS: r.n.Disk, Dir: "data", Rand: r.c.Rand})
		r.must(err)
		_, err = plan.Apply()
		r.must(plan.Close())
		if reserves {
			r.must(err)
			r.n.Start()
			r.wantValues("t", "a", plan)
		} else if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "MiB") {
			t.Fatal(err)
		}
	}
}

func TestRepairGapsAreLostByRecover(t *testing.T) {
	r := newRepairRun(t, 3)
	r.c.Nodes[1].Crash()
	r.c.Nodes[2].Crash()
	r.n.rotten, r.n.rolledBack = true, true
	r.remove(r.newestLog())
	r.corruptBatches("data/", func(h *batch.Header) bool { return h.BaseOffset == 0 })
	r.repair(r.n.Disk, func() {})
	plan, err := recovery.Open(r.n.Disk, "data", nil)
	r.must(err)
	r.must(errors.Join(plan.Apply(), plan.Close()))
	r.n.Start()
	if lost := r.n.Handle.Node.Health.Conditions.Of(health.DataLost); len(lost) != 1 || len(plan.Gaps) != 1 ||
		!strings.Contains(plan.Gaps[0].Report, "t-0 lacks offsets: 0-") {
		t.Fatal(lost, plan.Gaps)
	}
}
