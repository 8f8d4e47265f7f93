//go:build e2e

package wire

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/internal/e2e"
)

// beat1071 sends one heartbeat of a member of a streams group whose topology reads topic "s" and keeps state.
func beat1071(t *testing.T, cl *kgo.Client, member string, epoch int32) *kmsg.StreamsGroupHeartbeatResponse {
	t.Helper()
	var resp *kmsg.StreamsGroupHeartbeatResponse
	e2e.Eventually(t, 20*time.Second, "the coordinator answers", func() error {
		req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch = "g", member, epoch
		if epoch == 0 {
			c := kmsg.NewTopicInfo()
			c.Topic = "g-store-changelog"
			req.RebalanceTimeoutMillis, req.ProcessID = 60_000, &member
			req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"s"}, StateChangelogTopics: []kmsg.TopicInfo{c}}}}
			req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		}
		r, err := toCoordinator(t, cl, req)
		if err != nil {
			return err
		}
		resp = r.(*kmsg.StreamsGroupHeartbeatResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); kerr.IsRetriable(err) {
			return err
		}
		return nil
	})
	return resp
}

// toCoordinator sends a request about group "g" to the only node there is: the client does not route these by itself. Asking for the
// coordinator makes its topic.
func toCoordinator(t *testing.T, cl *kgo.Client, req kmsg.Request) (kmsg.Response, error) {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey, find.CoordinatorKeys = "g", []string{"g"}
	if _, err := cl.SeedBrokers()[0].Request(e2e.Within(t), find); err != nil {
		return nil, err
	}
	return cl.SeedBrokers()[0].Request(e2e.Within(t), req)
}

func streamsProofs() map[string]proof {
	return map[string]proof{
		"group.streams.rack.aware.assignment.tags": {run: func(t *testing.T) {
			r := beat1071(t, standalone(t, "group.streams.rack.aware.assignment.tags=zone"), "a", 0)
			if n := len(r.Status); n == 0 || r.Status[n-1].StatusCode != 6 { // MISSING_CLIENT_TAGS
				t.Errorf("%+v", r.Status)
			}
		}},
		"group.streams.assignment.interval.ms": {run: func(t *testing.T) {
			for interval, epoch := range map[int]int32{0: 3, 60_000: 2} {
				cl := standalone(t, fmt.Sprint("group.streams.assignment.interval.ms=", interval), "group.streams.initial.rebalance.delay.ms=0")
				beat1071(t, cl, "a", 0)
				if b := beat1071(t, cl, "b", 0); b.MemberEpoch != epoch {
					t.Errorf("interval %d: the second member is in epoch %d", interval, b.MemberEpoch)
				}
			}
		}},
		"group.streams.heartbeat.interval.ms": {run: func(t *testing.T) {
			if r := beat1071(t, standalone(t, "group.streams.heartbeat.interval.ms=7000"), "a", 0); r.HeartbeatIntervalMillis != 7000 {
				t.Errorf("heartbeats every %d ms", r.HeartbeatIntervalMillis)
			}
		}},
		"group.streams.initial.rebalance.delay.ms": {run: func(t *testing.T) {
			for delay, epoch := range map[int]int32{0: 2, 60_000: 1} {
				if r := beat1071(t, standalone(t, fmt.Sprint("group.streams.initial.rebalance.delay.ms=", delay)), "a", 0); r.MemberEpoch != epoch {
					t.Errorf("delay %d: the first member is in epoch %d", delay, r.MemberEpoch)
				}
			}
		}},
		"group.streams.max.size": {run: func(t *testing.T) {
			cl := standalone(t, "group.streams.max.size=1")
			e2e.Expect(t, "the first member", beat1071(t, cl, "a", 0).ErrorCode, nil)
			e2e.Expect(t, "the second member", beat1071(t, cl, "b", 0).ErrorCode, kerr.GroupMaxSizeReached)
		}},
		"group.streams.num.standby.replicas": {run: func(t *testing.T) {
			cl := standalone(t, "group.streams.num.standby.replicas=1", "group.streams.assignment.interval.ms=0", "group.streams.initial.rebalance.delay.ms=0")
			if err := e2e.Put(t, cl, "s", 1); err != nil {
				t.Fatal(err)
			}
			beat1071(t, cl, "a", 0)
			e2e.Eventually(t, 20*time.Second, "the second member is a standby", func() error {
				beat1071(t, cl, "a", 0)
				if b := beat1071(t, cl, "b", 0); len(b.StandbyTasks) != 1 {
					return fmt.Errorf("%+v", b)
				}
				return nil
			})
		}},
		"group.streams.session.timeout.ms": {run: func(t *testing.T) {
			cl := standalone(t, "group.streams.session.timeout.ms=1500", "group.streams.heartbeat.interval.ms=500")
			beat1071(t, cl, "a", 0)
			e2e.Eventually(t, 20*time.Second, "the silent member is gone", func() error {
				req := kmsg.NewPtrStreamsGroupDescribeRequest()
				req.Groups = []string{"g"}
				r, err := toCoordinator(t, cl, req)
				if err != nil {
					return err
				}
				if g := r.(*kmsg.StreamsGroupDescribeResponse).Groups[0]; g.State != "Empty" {
					return fmt.Errorf("%+v", g)
				}
				return nil
			})
		}},
		"group.streams.max.assignment.interval.ms": bound("group.streams.max.assignment.interval.ms", 20_000, "streams.assignment.interval.ms", 20_000, 20_001),
		"group.streams.min.assignment.interval.ms": bound("group.streams.min.assignment.interval.ms", 500, "streams.assignment.interval.ms", 500, 499),
		"group.streams.max.heartbeat.interval.ms":  bound("group.streams.max.heartbeat.interval.ms", 20_000, "streams.heartbeat.interval.ms", 20_000, 20_001),
		"group.streams.min.heartbeat.interval.ms":  bound("group.streams.min.heartbeat.interval.ms", 100, "streams.heartbeat.interval.ms", 100, 99),
		"group.streams.max.session.timeout.ms":     bound("group.streams.max.session.timeout.ms", 90_000, "streams.session.timeout.ms", 90_000, 90_001),
		"group.streams.min.session.timeout.ms":     bound("group.streams.min.session.timeout.ms", 6_000, "streams.session.timeout.ms", 6_000, 5_999),
		"group.streams.max.standby.replicas":       bound("group.streams.max.standby.replicas", 4, "streams.num.standby.replicas", 4, 5),
	}
}
