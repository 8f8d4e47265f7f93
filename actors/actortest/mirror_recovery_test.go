//go:build e2e

package actortest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/node/health"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// newGappedMirror returns a cluster with the mirror "t" of a paused link. It starts at offset 1000, has gaps and empty
// batches, and ends with an open transaction at 1200 and a gap up to 1210.
func newGappedMirror(t *testing.T, nodes int) *lossClients {
	w := newRestoreCluster(t, 1, nodes, nil, ObjectStoreURL)
	w.c.Knobs.SnapshotEvery = 1 // the metadata survive the loss of the log
	w.c.StartNodes()
	w.c.RunFor(10 * time.Second)
	body, err := json.Marshal(message.AlterLink{Name: "l",
		Create: &cluster.ClusterLink{Source: cluster.LinkSource{Servers: []string{KafkaAddr(9)}}, SourceID: "other", Paused: true},
		Follow: []message.SourceTopic{{Name: "t", ID: kafka.TopicID{7}, Partitions: 1, Term: cluster.LossTerms}}})
	if err != nil {
		t.Fatal(err)
	}
	n := w.c.Nodes[0].Handle.Node
	n.Runtime.System.Root.Send(n.Metadata(),
		&message.MetaCommand{Kind: message.CmdAlterLink, Body: body, Deadline: n.Env.Clock.Now().Add(time.Minute)})
	w.Await("the mirror", func() bool { return w.Newest().Topics["t"] != nil })
	m := message.AppendMirrored{LogStart: 1000, SkipTo: 1210, Synced: 1}
	for offset := kafka.Offset(1000); offset <= 1200; offset += 5 {
		raw := batch.Build(batch.Params{Producer: &batch.Producer{ID: 1}, Transactional: offset == 1200},
			[]batch.Record{{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Value: fmt.Append(nil, offset)}})
		if offset%50 == 45 {
			raw = batch.BuildPlaceholder(5)
		}
		batch.Stamp(raw, offset, kafka.LeaderEpoch(offset/50-20))
		m.Batches = append(m.Batches, raw)
	}
	w.appendMirrored(m)
	return w
}

func (w *lossClients) served(topic string) *servedLog {
	w.Await(topic, func() bool { return w.Newest() != nil && w.Newest().Topics[topic] != nil })
	return w.readCommitted(topic, w.Newest().Topics[topic].Partitions[0])
}

func (w *lossClients) appendMirrored(m message.AppendMirrored) {
	w.served("t")
	w.c.RunFor(time.Second)
	id, term := w.leader(0)
	n := w.c.Nodes[id-1].Handle.Node
	m.Epoch, m.Generation = kafka.LeaderEpoch(term), 1
	n.Runtime.System.Root.Send(n.View.Replica(w.Newest().Topics["t"].Partitions[0].Group), &m)
	w.c.RunFor(time.Second)
}

// mirrorContinues offers the marker of the open transaction, and reports whether the mirror takes it.
func (w *lossClients) mirrorContinues() bool {
	marker := batch.BuildMarker(batch.Producer{ID: 1}, batch.Marker{Commit: true}, 0)
	batch.Stamp(marker, 1220, 4)
	w.appendMirrored(message.AppendMirrored{From: kafka.Offset(w.served("t").end), Batches: [][]byte{marker}})
	return w.served("t").stable == 1221
}

func (w *lossClients) expectServed(topic string, want *servedLog, stable, end int64) {
	w.t.Helper()
	got := w.served(topic)
	if got.start != 1000 || got.stable != stable || got.end != end || got.epoch < want.epoch ||
		len(got.records) == 0 || !reflect.DeepEqual(got.records, want.records) {
		w.t.Fatalf("%s has\n%+v, expected\n%+v", topic, got, want)
	}
}

func (w *lossClients) expectWrite(topic string, want kerror.Code) {
	w.t.Helper()
	r, err := w.client.Await(w.client.AwaitLeader(topic, 0), produceValue(topic, nil))
	if err != nil || r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != int16(want) {
		w.t.Fatalf("writing to %s: %+v, %v; expected %v", topic, r, err, want)
	}
}

func TestRestoreGappedMirror(t *testing.T) {
	l := &lostCluster{lossClients: newGappedMirror(t, 3)}
	want := l.served("t")
	l.idle = l.TakePoint()
	l.RestoreTopic("t", "copy", time.Time{})
	l.expectServed("copy", want, 1211, 1211)
	l.expectWrite("copy", kerror.None)

	w := l.successor(3, l.idle)
	w.c.StartNodes()
	w.expectServed("t", want, 1200, 1210)
	w.expectWrite("t", kerror.PolicyViolation)
	if !w.mirrorContinues() {
		t.Error("the restored mirror takes no batches")
	}
}

func TestRepairGappedMirror(t *testing.T) {
	for _, file := range []string{"manifest", "*.log"} {
		w := newGappedMirror(t, 1)
		want, r := w.served("t"), &repairRun{lossClients: w, n: w.c.Nodes[0]}
		name := r.files(fmt.Sprintf("segments/%d/%s", w.Newest().Topics["t"].Partitions[0].Group, file))[0]
		r.n.CrashKeeping(1)
		r.rewrite(r.n.Disk, name, 100, 110)
		lossless := file == "manifest"
		if !lossless {
			r.remove(r.files("wal/*.wal")...)
		}
		r.repair(r.n.Disk, func() {})
		r.n.Start()
		if lossless {
			w.expectServed("t", want, 1200, 1210)
		}
		if got := w.mirrorContinues(); got != lossless {
			t.Errorf("%s was corrupt: the mirror continues: %v", file, got)
		}
	}
}

// TestRepairKeepsMirrorReadOnly loses the metadata, so that only the partition's checkpoint knows of the mirror.
func TestRepairKeepsMirrorReadOnly(t *testing.T) {
	w := newGappedMirror(t, 1)
	want, r := w.served("t"), &repairRun{lossClients: w, n: w.c.Nodes[0]}
	r.n.CrashKeeping(1)
	r.remove(append(r.files("wal/*.wal"), r.files(metadata.SnapshotName)...)...)
	r.repair(r.n.Disk, func() {})
	r.n.Start()
	if got := w.served("t"); len(got.records) == 0 || got.start != want.start ||
		len(got.records) > len(want.records) || !reflect.DeepEqual(got.records, want.records[:len(got.records)]) { // the rest was in the log
		t.Fatalf("the repaired topic has %+v", got)
	}
	w.Await("the finding", func() bool { return len(r.n.Handle.Node.Health.Conditions.Of(health.MirrorUnlinked)) > 0 })
	w.expectWrite("t", kerror.PolicyViolation)
	if _, err := AwaitCall(w.client, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "recovered", Force: true}); err != nil {
		t.Fatal(err)
	}
	w.Await("the promotion", func() bool { return w.Newest().Topics["t"].Mirror.State == cluster.Promoted })
	w.expectWrite("t", kerror.None)
}

// TestLogAheadOfMetadata has a partition log what the metadata never had, as if they had lost it.
func TestLogAheadOfMetadata(t *testing.T) {
	for _, c := range []struct {
		logged  cluster.Mirror
		finding health.Kind
	}{
		{cluster.Mirror{State: cluster.Fenced, Generation: 3}, health.MirrorUnlinked},
		{cluster.Mirror{State: cluster.Promoting, Generation: 1}, health.MirrorStopped},
	} {
		w := newGappedMirror(t, 1)
		n, topic := w.c.Nodes[0].Handle.Node, w.Newest().Topics["t"]
		for _, m := range []*cluster.Mirror{&c.logged, topic.Mirror} {
			n.Runtime.System.Root.Send(n.View.Replica(topic.Partitions[0].Group), &message.MirrorChanged{Mirror: m})
			w.c.RunFor(time.Second)
		}
		w.Await("the finding", func() bool { return len(n.Health.Conditions.Of(c.finding)) > 0 })
		if _, err := AwaitCall(w.client, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Force: true}); err != nil {
			t.Fatal(err)
		}
		w.Await("the promotion", func() bool { return w.Newest().Topics["t"].Mirror.State == cluster.Promoted })
		w.expectWrite("t", kerror.None)
	}
}

func TestPartialRestoreStopsMirror(t *testing.T) {
	l := &lostCluster{lossClients: newGappedMirror(t, 1)}
	l.idle = l.TakePoint()
	pieces := l.rows(l.idle)[restorepoint.PartitionID{Topic: l.Newest().Topics["t"].StoredAs()}].Pieces
	last := pieces[len(pieces)-1]
	FlipStoredBit(t, l.c.Objects.At(ObjectStoreURL), last.Key, last.At+65)
	w := l.successor(1, l.idle)
	w.c.Nodes[0].Settings.RestorePartial = true
	w.c.StartNodes()
	w.c.RunFor(20 * time.Second)
	w.c.AwaitProblem(t, health.MirrorStopped, "restored without")
}
