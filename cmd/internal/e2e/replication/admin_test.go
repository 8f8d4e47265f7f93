//go:build e2e

package replication

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestAdminAcrossLeaders uses APIs that few tools use: the producers of a partition, the ends of leader
// epochs, deletion of group offsets, and replacing all configs of a topic. Each response must still hold
// after a change of the leader.
func TestAdminAcrossLeaders(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const topic, group = "asked", "askers"
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), topic, 2, 3, nil)
	cl := e2e.Client(t, c.Addrs(), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	adm := kadm.NewClient(cl)
	send := func(n int) (last *kgo.Record) {
		t.Helper()
		for i := range n {
			r, err := cl.ProduceSync(t.Context(), &kgo.Record{Value: fmt.Appendf(nil, "%d", i)}).First()
			if err != nil {
				t.Fatal(err)
			}
			last = r
		}
		return last
	}
	first := send(20)
	epoch := func() int32 {
		t.Helper()
		m, err := adm.Metadata(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		return m.Topics[topic].Partitions[0].LeaderEpoch
	}
	firstEpoch := epoch()
	only := kadm.TopicsSet{}
	only.Add(topic, 0)
	producers := func() kadm.DescribedProducer {
		t.Helper()
		var p kadm.DescribedProducer
		e2e.Eventually(t, 20*time.Second, "the producer is described", func() error {
			ds, err := adm.DescribeProducers(t.Context(), only)
			if err != nil {
				return err
			}
			all := ds.SortedProducers()
			if len(all) != 1 {
				return fmt.Errorf("%d producers: %v", len(all), ds)
			}
			p = all[0]
			return nil
		})
		return p
	}
	if p := producers(); p.ProducerID != first.ProducerID || p.ProducerEpoch != first.ProducerEpoch || p.LastSequence != 19 || p.CurrentTxnStartOffset != -1 {
		t.Errorf("producer %d of epoch %d is described as %+v", first.ProducerID, first.ProducerEpoch, p)
	}

	old := c.Leader(t, topic, 0)
	old.Kill()
	old.WaitExit(t, 10*time.Second)
	second := send(5)
	secondEpoch := epoch()
	if secondEpoch <= firstEpoch {
		t.Fatalf("the epoch was %d before the leader was killed and is %d", firstEpoch, secondEpoch)
	}
	if p := producers(); p.ProducerID != first.ProducerID || p.LastSequence != 24 {
		t.Errorf("at the new leader the producer is %+v", p)
	}
	for epoch, want := range map[int32]int64{firstEpoch: first.Offset + 1, secondEpoch: second.Offset + 1} {
		req := kadm.OffsetForLeaderEpochRequest{}
		req.Add(topic, 0, epoch)
		ends, err := adm.OffsetForLeaderEpoch(t.Context(), req)
		if got := ends[topic][0]; err != nil || got.Err != nil || got.EndOffset != want || got.LeaderEpoch != epoch {
			t.Errorf("epoch %d ends at %d, the answer is %+v (%v)", epoch, want, got, err)
		}
	}

	commit := kadm.Offsets{}
	commit.AddOffset(topic, 0, 7, -1)
	commit.AddOffset(topic, 1, 9, -1)
	e2e.Eventually(t, 20*time.Second, "offsets are committed", func() error { // the client still dials the node that was killed
		return adm.CommitAllOffsets(t.Context(), group, commit)
	})
	if rs, err := adm.DeleteOffsets(t.Context(), group, only); err != nil || rs.Error() != nil {
		t.Fatalf("%v %v", err, rs.Error())
	}
	left, err := adm.FetchOffsets(t.Context(), group)
	if _, there := left.Lookup(topic, 0); err != nil || there || left[topic][1].At != 9 {
		t.Errorf("what is left of the group's offsets: %v (%v)", left, err)
	}

	value := func(name string) (v string) {
		t.Helper()
		rs, err := adm.DescribeTopicConfigs(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range rs[0].Configs {
			if c.Key == name {
				v = c.MaybeValue()
			}
		}
		return v
	}
	replace := func(name, v string) {
		t.Helper()
		rs, err := adm.AlterTopicConfigsState(t.Context(), []kadm.AlterConfig{{Name: name, Value: &v}}, topic)
		if err != nil || rs[0].Err != nil {
			t.Fatalf("%v %v", err, rs[0].Err)
		}
	}
	replace("retention.ms", "3600000")
	replace("segment.bytes", "2000000")
	e2e.Eventually(t, 20*time.Second, "all configs were replaced", func() error { // on whichever node is asked
		if r, s := value("retention.ms"), value("segment.bytes"); r != "604800000" || s != "2000000" {
			return fmt.Errorf("retention.ms is %s and segment.bytes %s", r, s)
		}
		return nil
	})
}
