//go:build e2e

package release

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

var recordRelease = flag.String("record-release", "", "record the release with this short commit id anew")

// TestRecordReleaseData has a release write the data of TestReleaseData, and records what its clients see after a
// restart. Without -record-release it checks that record against the release.
func TestRecordReleaseData(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	for _, f := range fixtures {
		t.Run(f.String(), func(t *testing.T) {
			file, record := f.By.File(f.Name), *recordRelease == f.By.String()
			if record {
				dir := writeReleaseData(t, f)
				if err := e2e.PackDir(dir, file+".tar.zst"); err != nil {
					t.Fatal(err)
				}
			}
			got := clientView(t, e2e.OpenReleaseData(t, f, f.By.Binary(t)))
			if record {
				if err := os.WriteFile(file+".txt", []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if want, err := os.ReadFile(file + ".txt"); err != nil || got != string(want) {
				t.Errorf("%v; clients see:\n%s\nwant:\n%s", err, got, want)
			}
		})
	}
}

// releaseWriter fills a cluster of a release.
type releaseWriter struct {
	*e2e.Cluster
	t   *testing.T
	cl  *kgo.Client
	adm *kadm.Client
}

func (w *releaseWriter) check(errs ...error) {
	w.t.Helper()
	if err := errors.Join(errs...); err != nil {
		w.t.Fatal(err)
	}
}

func (w *releaseWriter) client(opts ...kgo.Opt) *kgo.Client {
	cl := e2e.Client(w.t, w.Addrs(), opts...)
	w.t.Cleanup(cl.Close)
	return cl
}

func (w *releaseWriter) setTopicConfig(name, value string, topics ...string) {
	w.t.Helper()
	r, err := w.adm.AlterTopicConfigs(e2e.Within(w.t), []kadm.AlterConfig{{Name: name, Value: &value}}, topics...)
	w.check(err)
	w.check(r[0].Err)
}

// writeReleaseData returns the directory with the data directories of killed nodes.
func writeReleaseData(t *testing.T, f e2e.Fixture) string {
	nodes := f.Nodes
	// 0.4.0 compacts nothing if offsets are kept for longer.
	w := &releaseWriter{Cluster: e2e.ReleaseCluster(t, nodes, "log.cleaner.backoff.ms=100", "offsets.retention.minutes=35000"), t: t}
	if f.Level < f.By.Level { // a new cluster would start at the highest level
		w.StartAll(t, e2e.FirstRelease.Binary(t))
		w.StopAll(t)
	}
	w.StartAll(t, f.By.Binary(t))
	if f.Level < f.By.Level {
		raiseFeatureLevel(t, w.Addrs(), int16(f.Level))
	}
	w.cl = w.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	w.adm = kadm.NewClient(w.cl)
	// With segment.ms=1 nearly every batch rolls a segment, which moves it out of the write-ahead log.
	for topic, partitions := range map[string]int32{"plain": 2, "compacted": 1, "transactional": 1, "deleted": 1} {
		configs := map[string]*string{"segment.ms": new("1"), "retention.ms": new("-1")}
		if topic == "compacted" {
			configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"] = new("compact"), new("0.01")
			configs["delete.retention.ms"] = new("9000000000000")
		}
		e2e.CreateTopic(t, w.Addrs(), topic, partitions, int16(nodes), configs)
	}
	for _, ids := range [][]int32{nil, {1}} {
		value := fmt.Sprint(2_000_000 + len(ids))
		_, err := w.adm.AlterBrokerConfigs(e2e.Within(t), []kadm.AlterConfig{{Name: "message.max.bytes", Value: &value}},
			ids...)
		w.check(err)
	}
	for i := range 4100 { // enough entries for a snapshot of the metadata; what follows is only in their log
		w.setTopicConfig("retention.bytes", fmt.Sprint(1<<30+i), "plain")
	}
	_, err := w.adm.DeleteTopic(e2e.Within(t), "deleted")
	w.check(err)

	finished := w.client(kgo.TransactionalID("finished"), kgo.DefaultProduceTopic("transactional"))
	w.produce(0, 12)
	e2e.WriteTransaction(t, finished, "committed 1", kgo.TryCommit)
	e2e.WriteTransaction(t, finished, "aborted in a segment", kgo.TryAbort)
	e2e.WriteTransaction(t, finished, "committed 2", kgo.TryCommit)
	e2e.Eventually(t, time.Minute, "compaction", func() error {
		cl := e2e.Client(t, w.Addrs(), kgo.ConsumeTopics("compacted"))
		defer cl.Close()
		if records := cl.PollFetches(e2e.Within(t)).Records(); len(records) == 0 || records[0].Offset == 0 {
			return errors.New("the first record is still there")
		}
		return nil
	})
	_, err = w.adm.DeleteRecords(e2e.Within(t), kadm.Offsets{"plain": {1: {Topic: "plain", Partition: 1, At: 3}}})
	w.check(err)
	w.setTopicConfig("segment.ms", "9000000000000", "plain", "compacted", "transactional")
	w.groups()

	w.produce(12, 16)
	e2e.WriteTransaction(t, finished, "aborted in the log", kgo.TryAbort)
	open := w.client(kgo.TransactionalID("open"), kgo.DefaultProduceTopic("transactional"))
	w.check(open.BeginTransaction(), open.ProduceSync(e2e.Within(t), kgo.StringRecord("open")).FirstErr())
	e2e.WriteTransaction(t, finished, "committed 3", kgo.TryCommit)
	clientView(t, w.Cluster) // waits until the cluster answers all of this
	for _, n := range w.Nodes {
		n.Kill()
	}
	for _, n := range w.Nodes {
		for _, partition := range []string{"plain-0", "compacted-0", "transactional-0"} {
			dump := n.Dump(t, partition)
			if !strings.Contains(dump, "where segment") || !strings.Contains(dump, "where log") ||
				(partition == "compacted-0" && strings.HasPrefix(dump, "batch 0-0 ")) {
				t.Fatalf("node %d: %s must be in segments and in the log, and compacted if it can be:\n%s", n.ID,
					partition, dump)
			}
		}
	}
	return filepath.Dir(w.Nodes[0].Dir)
}

func (w *releaseWriter) produce(from, to int) {
	for i := from; i < to; i++ {
		keyed := &kgo.Record{Topic: "compacted", Key: fmt.Appendf(nil, "key %d", i%5),
			Value: fmt.Appendf(nil, "value %d", i)}
		if i == 11 {
			keyed.Value = nil
		}
		w.check(w.cl.ProduceSync(e2e.Within(w.t), keyed,
			&kgo.Record{Topic: "plain", Value: []byte(strings.Repeat(fmt.Sprint("compressible ", i), 50))},
			&kgo.Record{Topic: "plain", Partition: 1, Key: []byte{0, 0xff, byte(i)}, Value: []byte{},
				Headers: []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, i)}}}).FirstErr())
	}
}

// groups creates a group of each kind with offsets. All but the simple one and the share group keep a member.
func (w *releaseWriter) groups() {
	t := w.t
	for i, group := range []string{"simple", "consumer", "streams"} {
		offsets := kadm.Offsets{"plain": {0: {Topic: "plain", At: int64(4 + i), LeaderEpoch: 1, Metadata: group}}}
		e2e.Eventually(t, 30*time.Second, "a commit", func() error {
			return w.adm.CommitAllOffsets(e2e.Within(t), group, offsets)
		})
	}
	classic := e2e.Client(t, w.Addrs(), kgo.ConsumerGroup("classic"), kgo.InstanceID("static"), kgo.ConsumeTopics("plain"),
		kgo.SessionTimeout(30*time.Minute), kgo.DisableAutoCommit())
	w.check(classic.CommitRecords(e2e.Within(t), classic.PollFetches(e2e.Within(t)).Records()...))
	classic.Close()

	consumer := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	consumer.Group = "consumer"
	consumer.MemberID = "consumer-1"
	consumer.RebalanceTimeoutMillis = 1_800_000
	consumer.SubscribedTopicNames, consumer.Topics = []string{"plain"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	joined, err := consumer.RequestWith(e2e.Within(t), w.cl)
	w.check(err)
	w.check(kerr.ErrorForCode(joined.ErrorCode))

	streams := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	streams.Group, streams.MemberID, streams.ProcessID = "streams", "streams-1", new("process-1")
	streams.RebalanceTimeoutMillis = 1_800_000
	streams.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0",
			SourceTopics: []string{"plain"}}}}
	none := []kmsg.TaskIDs{}
	streams.ActiveTasks = none
	streams.StandbyTasks = none
	streams.WarmupTasks = none
	e2e.Eventually(t, 30*time.Second, "a stable streams group", func() error {
		resp, err := streams.RequestWith(e2e.Within(t), w.cl.Broker(int(e2e.Coordinator(t, w.cl, "streams").NodeID)))
		w.check(err)
		w.check(kerr.ErrorForCode(resp.ErrorCode))
		streams.MemberEpoch, streams.Topology = resp.MemberEpoch, nil
		if len(resp.ActiveTasks) == 0 {
			return errors.New("no tasks yet")
		}
		return nil
	})

	e2e.FromEarliestWith(t, w.cl, "share")
	sharer := e2e.StartSharer(t, w.Addrs(), "plain", "share")
	e2e.Eventually(t, time.Minute, "the share group's records", func() error {
		if n := sharer.Count(); n < 12 {
			return fmt.Errorf("%d so far", n)
		}
		return nil
	})
	sharer.Stop()
}
