//go:build e2e

package wire

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/internal/e2e"
	"chronik/protocol/kerror"
)

// beat932 sends a ShareGroupHeartbeat, until there is a coordinator.
func beat932(t *testing.T, cl *kgo.Client, group, member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatResponse {
	t.Helper()
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = group, member, epoch, topics
	var resp *kmsg.ShareGroupHeartbeatResponse
	e2e.Eventually(t, 30*time.Second, "a coordinator", func() (err error) {
		if resp, err = req.RequestWith(e2e.Within(t), cl); err == nil && kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	})
	return resp
}

// rawSharer is a share consumer of one partition whose every request the test sends itself.
type rawSharer struct {
	t     *testing.T
	cl    *kgo.Client
	id    [16]byte
	epoch int32
	last  *kmsg.ShareFetchResponse
}

// readShared makes a topic with so many records, in a batch each, a member that is to have its only partition, and a session.
func readShared(t *testing.T, cl *kgo.Client, records int) *rawSharer {
	t.Helper()
	e2e.FromEarliestWith(t, cl, "g")
	for range records {
		if err := e2e.Put(t, cl, "shared", 10); err != nil {
			t.Fatal(err)
		}
	}
	m, err := kadm.NewClient(cl).Metadata(e2e.Within(t), "shared")
	if err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, 30*time.Second, "an assignment", func() error {
		if r := beat932(t, cl, "g", "m", 0, "shared"); r.Assignment == nil || len(r.Assignment.TopicPartitions) == 0 {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	s := &rawSharer{t: t, cl: cl, id: m.Topics["shared"].ID}
	s.open("m")
	return s
}

// open begins a session and takes what is there.
func (s *rawSharer) open(member string) *kmsg.ShareFetchResponse {
	s.t.Helper()
	s.epoch = 0
	return s.fetch(member, nil)
}

func (s *rawSharer) fetch(member string, types []int8) *kmsg.ShareFetchResponse {
	s.t.Helper()
	group := "g"
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch, req.MaxWaitMillis, req.MaxRecords, req.BatchSize = &group, &member, s.epoch, 1000, 1000, 1000
	topic, p := kmsg.NewShareFetchRequestTopic(), kmsg.NewShareFetchRequestTopicPartition()
	for _, a := range s.acquired() {
		if types != nil {
			b := kmsg.NewShareFetchRequestTopicPartitionAcknowledgementBatch()
			b.FirstOffset, b.LastOffset, b.AcknowledgeTypes = a.FirstOffset, a.LastOffset, types
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, b)
		}
	}
	topic.TopicID, topic.Partitions = s.id, append(topic.Partitions, p)
	req.Topics = append(req.Topics, topic)
	resp, err := s.cl.Broker(1).Request(e2e.Within(s.t), req)
	if err != nil {
		s.t.Fatal(err)
	}
	s.epoch++
	s.last = resp.(*kmsg.ShareFetchResponse)
	return s.last
}

func (s *rawSharer) acquired() (out []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) {
	if s.last == nil {
		return nil
	}
	for _, t := range s.last.Topics {
		for _, p := range t.Partitions {
			out = append(out, p.AcquiredRecords...)
		}
	}
	return out
}

func (s *rawSharer) count() (n int64) {
	for _, a := range s.acquired() {
		n += a.LastOffset - a.FirstOffset + 1
	}
	return n
}

func shareProofs() map[string]proof {
	return map[string]proof{
		"group.share.assignment.interval.ms": {run: func(t *testing.T) {
			for interval, epoch := range map[int]int32{0: 3, 60_000: 2} {
				cl := standalone(t, fmt.Sprint("group.share.assignment.interval.ms=", interval))
				beat932(t, cl, "g", "a", 0, "none")
				if b := beat932(t, cl, "g", "b", 0, "none"); b.MemberEpoch != epoch {
					t.Errorf("interval %d: the second member is in epoch %d", interval, b.MemberEpoch)
				}
			}
		}},
		"group.share.delivery.count.limit": {run: func(t *testing.T) {
			s := readShared(t, standalone(t, "group.share.delivery.count.limit=2"), 1)
			for delivery := int16(1); delivery <= 2; delivery++ {
				if got := s.acquired(); len(got) != 1 || got[0].DeliveryCount != delivery {
					t.Fatalf("delivery %d: %+v", delivery, s.last)
				}
				s.fetch("m", []int8{2})
				for tries := 0; s.count() == 0 && delivery == 1 && tries < 10; tries++ { // the release is on its way to the disk
					s.fetch("m", nil)
				}
			}
			s.last = nil
			if s.fetch("m", nil); s.count() != 0 {
				t.Errorf("after two deliveries: %+v", s.last)
			}
		}},
		"group.share.heartbeat.interval.ms": {run: func(t *testing.T) {
			if r := beat932(t, standalone(t, "group.share.heartbeat.interval.ms=7000"), "g", "a", 0, "none"); r.HeartbeatIntervalMillis != 7000 {
				t.Errorf("%+v", r)
			}
		}},
		"group.share.max.share.sessions": {run: func(t *testing.T) {
			s := readShared(t, standalone(t, "group.share.max.share.sessions=1"), 1)
			e2e.Expect(t, "the first session", s.last.ErrorCode, nil)
			if r := s.open("another"); r.ErrorCode != int16(kerror.ShareSessionLimitReached) {
				t.Errorf("the second session: %+v", r)
			}
		}},
		"group.share.max.size": {run: func(t *testing.T) {
			cl := standalone(t, "group.share.max.size=1")
			e2e.Expect(t, "the first member", beat932(t, cl, "g", "a", 0, "none").ErrorCode, nil)
			e2e.Expect(t, "the second member", beat932(t, cl, "g", "b", 0, "none").ErrorCode, kerr.GroupMaxSizeReached)
		}},
		"group.share.partition.max.record.locks": {run: func(t *testing.T) {
			s := readShared(t, standalone(t, "group.share.partition.max.record.locks=100"), 120)
			total := s.count()
			for range 3 {
				s.last = nil
				s.fetch("m", nil)
				total += s.count()
			}
			if total != 100 {
				t.Errorf("%d records are locked", total)
			}
		}},
		"group.share.record.lock.duration.ms": {run: func(t *testing.T) {
			s := readShared(t, standalone(t, "group.share.record.lock.duration.ms=1000"), 1)
			if s.last.AcquisitionLockTimeoutMillis != 1000 {
				t.Errorf("locks last %d ms", s.last.AcquisitionLockTimeoutMillis)
			}
			e2e.Eventually(t, 20*time.Second, "the record is delivered again", func() error {
				s.last = nil
				s.fetch("m", nil)
				if got := s.acquired(); len(got) != 1 || got[0].DeliveryCount != 2 {
					return fmt.Errorf("%+v", got)
				}
				return nil
			})
		}},
		"group.share.session.timeout.ms": {run: func(t *testing.T) {
			cl := standalone(t, "group.share.session.timeout.ms=1500", "group.share.heartbeat.interval.ms=500")
			beat932(t, cl, "g", "a", 0, "none")
			e2e.Eventually(t, 20*time.Second, "the silent member is gone", func() error {
				req := kmsg.NewPtrShareGroupDescribeRequest()
				req.GroupIDs = []string{"g"}
				resp, err := req.RequestWith(e2e.Within(t), cl)
				if err != nil {
					return err
				}
				if g := resp.Groups[0]; g.GroupState != "Empty" {
					return fmt.Errorf("%+v", g)
				}
				return nil
			})
		}},
		"share.coordinator.state.topic.num.partitions": {run: func(t *testing.T) {
			cl := standalone(t, "share.coordinator.state.topic.num.partitions=3")
			readShared(t, cl, 1)
			if n := partitionsOf(t, cl, "__share_group_state"); n != 3 {
				t.Errorf("%d partitions", n)
			}
		}},
		"share.coordinator.state.topic.replication.factor": {run: func(t *testing.T) {
			c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "share.coordinator.state.topic.replication.factor=2", "share.coordinator.state.topic.num.partitions=1"))
			cl := e2e.Client(t, c.Addrs(), kgo.AllowAutoTopicCreation())
			defer cl.Close()
			e2e.CreateTopic(t, c.Addrs(), "two", 1, 3, nil)
			beat932(t, cl, "g", "a", 0, "two")
			e2e.Eventually(t, 30*time.Second, "the topic of states", func() error {
				m, err := kadm.NewClient(cl).Metadata(e2e.Within(t), "__share_group_state")
				if err != nil {
					return err
				}
				if x := m.Topics["__share_group_state"]; len(x.Partitions) != 1 || len(x.Partitions[0].Replicas) != 2 {
					return fmt.Errorf("%+v", x)
				}
				return nil
			})
		}},
		"share.coordinator.state.topic.segment.bytes": {run: func(t *testing.T) {
			cl := standalone(t, "share.coordinator.state.topic.segment.bytes=2097152", "share.coordinator.state.topic.num.partitions=1")
			readShared(t, cl, 1)
			rs, err := kadm.NewClient(cl).DescribeTopicConfigs(e2e.Within(t), "__share_group_state")
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range rs[0].Configs {
				if c.Key == "segment.bytes" && *c.Value != "2097152" { // what that does: TestRollBySize
					t.Errorf("segment.bytes is %s", *c.Value)
				}
			}
		}},
		"group.share.max.assignment.interval.ms":     bound("group.share.max.assignment.interval.ms", 20_000, "share.assignment.interval.ms", 20_000, 20_001),
		"group.share.min.assignment.interval.ms":     bound("group.share.min.assignment.interval.ms", 500, "share.assignment.interval.ms", 500, 499),
		"group.share.max.delivery.count.limit":       bound("group.share.max.delivery.count.limit", 20, "share.delivery.count.limit", 20, 21),
		"group.share.min.delivery.count.limit":       bound("group.share.min.delivery.count.limit", 3, "share.delivery.count.limit", 3, 2),
		"group.share.max.heartbeat.interval.ms":      bound("group.share.max.heartbeat.interval.ms", 20_000, "share.heartbeat.interval.ms", 20_000, 20_001),
		"group.share.min.heartbeat.interval.ms":      bound("group.share.min.heartbeat.interval.ms", 100, "share.heartbeat.interval.ms", 100, 99),
		"group.share.max.partition.max.record.locks": bound("group.share.max.partition.max.record.locks", 5_000, "share.partition.max.record.locks", 5_000, 5_001),
		"group.share.min.partition.max.record.locks": bound("group.share.min.partition.max.record.locks", 200, "share.partition.max.record.locks", 200, 199),
		"group.share.max.record.lock.duration.ms":    bound("group.share.max.record.lock.duration.ms", 90_000, "share.record.lock.duration.ms", 90_000, 90_001),
		"group.share.min.record.lock.duration.ms":    bound("group.share.min.record.lock.duration.ms", 5_000, "share.record.lock.duration.ms", 5_000, 4_999),
		"group.share.max.session.timeout.ms":         bound("group.share.max.session.timeout.ms", 90_000, "share.session.timeout.ms", 90_000, 90_001),
		"group.share.min.session.timeout.ms":         bound("group.share.min.session.timeout.ms", 6_000, "share.session.timeout.ms", 6_000, 5_999),
	}
}
