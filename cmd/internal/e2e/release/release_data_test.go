//go:build e2e

package release

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/cmd/internal/e2e"
)

var fixtures = []e2e.Fixture{
	{By: e2e.FirstRelease, Name: "one-node", Nodes: 1, Level: 1},
	{By: e2e.FirstRelease, Name: "three-nodes", Nodes: 3, Level: 1},
	{By: e2e.SecondRelease, Name: "level-2", Nodes: 1, Level: 2},
	{By: e2e.SecondRelease, Name: "one-node", Nodes: 1, Level: 3},
	{By: e2e.SecondRelease, Name: "three-nodes", Nodes: 3, Level: 3},
	{By: e2e.ThirdRelease, Name: "three-nodes", Nodes: 3, Level: 4},
	{By: e2e.FourthRelease, Name: "three-nodes", Nodes: 3, Level: 5},
	{By: e2e.FifthRelease, Name: "three-nodes", Nodes: 3, Level: 6},
	{By: e2e.SixthRelease, Name: "three-nodes", Nodes: 3, Level: 7},
}

// raisedFrom returns what `cluster upgrade` prints at a feature level.
func raisedFrom(level int) string {
	if level == int(cluster.MaxLevel) {
		return "nothing to do"
	}
	return fmt.Sprint("raised the cluster feature level to ", cluster.MaxLevel)
}

// TestReleaseData opens data directories that a release wrote. Clients must see what they saw with that
// release, before and after the feature level is raised.
func TestReleaseData(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, f := range fixtures {
		t.Run(f.String(), func(t *testing.T) {
			t.Parallel()
			want, err := os.ReadFile(f.By.File(f.Name + ".txt"))
			if err != nil {
				t.Fatal(err)
			}
			c := e2e.OpenReleaseData(t, f, e2e.Binary(t))
			same := func() {
				t.Helper()
				if got := clientView(t, c); got != string(want) {
					t.Fatalf("clients see:\n%s\nwant:\n%s", got, want)
				}
			}
			same()
			c.Command(t, []string{"upgrade"}, fmt.Sprint("cluster feature level: ", f.Level), raisedFrom(f.Level))
			c.StopAll(t)
			c.StartAll(t, e2e.Binary(t))
			same()

			// A new producer aborts the open transaction, which lets read_committed consumers pass it.
			cl := e2e.Client(t, c.Addrs(), kgo.TransactionalID("open"), kgo.DefaultProduceTopic("transactional"))
			defer cl.Close()
			e2e.WriteTransaction(t, cl, "after the upgrade", kgo.TryCommit)
			got := e2e.CommittedValues(t, c.Addrs(), "transactional", "after the upgrade")
			if !slices.Equal(got, []string{"committed 1", "committed 2", "committed 3", "after the upgrade"}) {
				t.Errorf("committed values: %q", got)
			}
		})
	}
}

// viewer collects what clients see of a cluster, one fact a line. It leaves out addresses and leaders, which
// differ from start to start.
type viewer struct {
	t     *testing.T
	ctx   context.Context
	addrs []string
	cl    *kgo.Client
	adm   *kadm.Client
	lines []string
}

func (v *viewer) add(format string, args ...any) {
	v.lines = append(v.lines, fmt.Sprintf(format, args...))
}

func clientView(t *testing.T, c *e2e.Cluster) string {
	t.Helper()
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	v := &viewer{t: t, addrs: c.Addrs(), cl: cl, adm: kadm.NewClient(cl)}
	for _, part := range []func() error{v.topics, v.configs, v.groups, v.newGroups, v.transactions} {
		before := len(v.lines)
		e2e.Eventually(t, 30*time.Second, "an answer without errors", func() error {
			v.ctx, v.lines = e2e.Within(t), v.lines[:before]
			return part()
		})
		slices.Sort(v.lines[before:])
	}
	return strings.Join(v.lines, "\n") + "\n"
}

func (v *viewer) topics() error {
	m, err := v.adm.Metadata(v.ctx)
	if err != nil {
		return err
	}
	v.add("cluster %s", m.Cluster)
	for _, topic := range m.Topics {
		for _, p := range topic.Partitions {
			v.add("partition %s-%d id %s replicas %v", topic.Topic, p.Partition, topic.ID, p.Replicas)
		}
	}
	names := []string{"plain", "compacted", "transactional"}
	starts, err1 := v.adm.ListStartOffsets(v.ctx, names...)
	ends, err2 := v.adm.ListEndOffsets(v.ctx, names...)
	stable, err3 := v.adm.ListCommittedOffsets(v.ctx, names...)
	if err := errors.Join(err1, err2, err3, starts.Error(), ends.Error(), stable.Error()); err != nil {
		return err
	}
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(end.Topic, end.Partition)
		last, _ := stable.Lookup(end.Topic, end.Partition)
		v.add("offsets %s-%d start %d stable %d end %d", end.Topic, end.Partition, start.Offset, last.Offset,
			end.Offset)
		v.records("uncommitted", kgo.ReadUncommitted(), end)
		if end.Topic == "transactional" {
			v.records("committed", kgo.ReadCommitted(), last)
		}
	})
	return nil
}

// records adds a partition's records and markers. Each replica compacts by itself, so of a compacted topic only
// the latest record of each key counts.
func (v *viewer) records(name string, isolation kgo.IsolationLevel, end kadm.ListedOffset) {
	cl := e2e.Client(v.t, v.addrs, kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{end.Topic: {end.Partition: kgo.NewOffset().AtStart()}}))
	defer cl.Close()
	lines := map[string]string{}
	for next := int64(0); next < end.Offset; {
		fetches := cl.PollFetches(v.ctx)
		if v.ctx.Err() != nil {
			v.t.Fatalf("reading %s-%d at %d: %v", end.Topic, end.Partition, next, fetches.Errors())
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			id, value := fmt.Sprint(r.Offset), fmt.Sprintf("%q", r.Value)
			if end.Topic == "compacted" {
				id = string(r.Key)
			}
			if r.Value == nil {
				value = "null"
			} else if len(r.Value) > 40 {
				value = fmt.Sprintf("%d:%.8x", len(r.Value), sha256.Sum256(r.Value))
			}
			lines[id] = fmt.Sprintf("read_%s %s-%d@%03d time %d epoch %d producer %d/%d key %q value %s headers %q",
				name, r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.LeaderEpoch, r.ProducerID,
				r.ProducerEpoch, r.Key, value, r.Headers)
		})
	}
	v.lines = slices.AppendSeq(v.lines, maps.Values(lines))
}

func (v *viewer) configs() error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for kind, names := range map[kmsg.ConfigResourceType][]string{
		kmsg.ConfigResourceTypeTopic:       {"plain", "compacted", "transactional"},
		kmsg.ConfigResourceTypeBroker:      {"", "1"},
		kmsg.ConfigResourceTypeGroupConfig: {"share"},
	} {
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind,
				ResourceName: name})
		}
	}
	resp, err := req.RequestWith(v.ctx, v.cl.Broker(1)) // topics inherit the configs of the node that answers
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
		for _, c := range r.Configs {
			if c.Source != kmsg.ConfigSourceDefaultConfig && c.Source != kmsg.ConfigSourceStaticBrokerConfig {
				v.add("config %s %q %s=%s from %s", r.ResourceType, r.ResourceName, c.Name, *c.Value, c.Source)
			}
		}
	}
	return err
}

func (v *viewer) groups() error {
	listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(v.ctx, v.cl)
	if err != nil {
		return err
	}
	if len(listed.Groups) < 5 { // as in Kafka, groups are left out while their partition has no leader
		return fmt.Errorf("only these groups are listed: %+v", listed.Groups)
	}
	for _, g := range listed.Groups {
		v.add("group %s type %s protocol %q state %s", g.Group, g.GroupType, g.ProtocolType, g.GroupState)
	}
	for _, group := range []string{"classic", "simple", "consumer", "streams"} {
		offsets, err := v.adm.FetchOffsets(v.ctx, group)
		if err := errors.Join(err, offsets.Error()); err != nil {
			return err
		}
		offsets.Each(func(o kadm.OffsetResponse) {
			v.add("group %s offset %s-%d %d epoch %d %q", group, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata)
		})
	}
	classic, err := v.adm.DescribeGroups(v.ctx, "classic")
	for _, m := range classic["classic"].Members {
		assigned, _ := m.Assigned.AsConsumer()
		v.add("group classic member %s instance %s assigned %v", m.MemberID, *m.InstanceID, assigned.Topics)
	}
	return errors.Join(err, classic.Error(), kerr.ErrorForCode(listed.ErrorCode))
}

// newGroups adds the members of consumer and streams groups, and the offsets of the share group.
func (v *viewer) newGroups() error {
	consumers, err := v.adm.DescribeConsumerGroups(v.ctx, "consumer")
	if err := errors.Join(err, consumers.Error()); err != nil {
		return err
	}
	for _, m := range consumers["consumer"].Members {
		v.add("group consumer member %s epoch %d assigned %v", m.MemberID, m.MemberEpoch, m.Assignment.Sorted())
	}
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{"streams"}
	streams, err := req.RequestWith(v.ctx, v.cl.Broker(int(e2e.Coordinator(v.t, v.cl, "streams").NodeID)))
	if err != nil {
		return err
	}
	g := streams.Groups[0]
	for _, m := range g.Members {
		v.add("group streams member %s epoch %d sources %v", m.MemberID, m.MemberEpoch,
			g.Topology.Subtopologies[0].SourceTopics)
	}
	shared, err := e2e.ShareOffsets(e2e.Client(v.t, v.addrs), "share")
	for _, p := range shared {
		v.add("group share partition %d start %d", p.Partition, p.StartOffset)
	}
	return errors.Join(err, kerr.ErrorForCode(g.ErrorCode))
}

func (v *viewer) transactions() error {
	described, err := v.adm.DescribeTransactions(v.ctx, "finished", "open")
	for _, x := range described {
		err = errors.Join(err, x.Err)
		v.add("transaction %s %s producer %d/%d timeout %d partitions %v", x.TxnID, x.State, x.ProducerID,
			x.ProducerEpoch, x.TimeoutMillis, x.Topics.Sorted())
	}
	producers, err2 := v.adm.DescribeProducers(v.ctx, kadm.TopicsSet{"plain": {0: {}, 1: {}}, "transactional": {0: {}}})
	producers.EachPartition(func(p kadm.DescribedProducersPartition) { err = errors.Join(err, p.Err) })
	producers.EachProducer(func(p kadm.DescribedProducer) {
		v.add("producer %s-%d %d/%d sequence %d open at %d", p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch,
			p.LastSequence, p.CurrentTxnStartOffset)
	})
	return errors.Join(err, err2)
}
