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

func describe848(t *testing.T, cl *kgo.Client, group string) kmsg.ConsumerGroupDescribeResponseGroup {
	t.Helper()
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(e2e.Within(t), cl)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Groups[0]
}

// bound proves that a bound of groups' own configs is the one that was set: good is allowed by it, and bad is not.
func bound(broker string, limit int, name string, good, bad int) proof {
	return proof{run: func(t *testing.T) {
		cl := standalone(t, fmt.Sprintf("%s=%d", broker, limit))
		set := func(value int) int16 {
			req := kmsg.NewPtrIncrementalAlterConfigsRequest()
			r := kmsg.NewIncrementalAlterConfigsRequestResource()
			r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, "g"
			c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			text := fmt.Sprint(value)
			c.Name, c.Value = name, &text
			r.Configs = append(r.Configs, c)
			req.Resources = append(req.Resources, r)
			resp, err := req.RequestWith(e2e.Within(t), cl)
			if err != nil {
				t.Fatal(err)
			}
			return resp.Resources[0].ErrorCode
		}
		e2e.Expect(t, fmt.Sprintf("%s=%d", name, good), set(good), nil)
		e2e.Expect(t, fmt.Sprintf("%s=%d", name, bad), set(bad), kerr.InvalidConfig)
	}}
}

func groupProofs() map[string]proof {
	return map[string]proof{
		"group.consumer.assignment.interval.ms": {run: func(t *testing.T) {
			for interval, epoch := range map[int]int32{0: 3, 60_000: 2} {
				cl := standalone(t, fmt.Sprint("group.consumer.assignment.interval.ms=", interval))
				e2e.Beat848(t, cl, "g", "a")
				if b := e2e.Beat848(t, cl, "g", "b"); b.MemberEpoch != epoch {
					t.Errorf("interval %d: the second member is in epoch %d", interval, b.MemberEpoch)
				}
			}
		}},
		"group.consumer.assignors": {run: func(t *testing.T) {
			cl := standalone(t, "group.consumer.assignors=range,uniform")
			e2e.Beat848(t, cl, "g", "a")
			if g := describe848(t, cl, "g"); g.AssignorName != "range" {
				t.Errorf("%+v", g)
			}
		}},
		"group.consumer.heartbeat.interval.ms": {run: func(t *testing.T) {
			if r := e2e.Beat848(t, standalone(t, "group.consumer.heartbeat.interval.ms=7000"), "g", "a"); r.HeartbeatIntervalMillis != 7000 {
				t.Errorf("%+v", r)
			}
		}},
		"group.consumer.max.size": {run: func(t *testing.T) {
			cl := standalone(t, "group.consumer.max.size=1")
			e2e.Expect(t, "the first member", e2e.Beat848(t, cl, "g", "a").ErrorCode, nil)
			e2e.Expect(t, "the second member", e2e.Beat848(t, cl, "g", "b").ErrorCode, kerr.GroupMaxSizeReached)
		}},
		"group.consumer.migration.policy": {run: func(t *testing.T) {
			for policy, want := range map[string]*kerr.Error{"downgrade": kerr.GroupIDNotFound, "upgrade": nil} {
				cl := standalone(t, "group.initial.rebalance.delay.ms=0", "group.consumer.migration.policy="+policy)
				req := kmsg.NewPtrJoinGroupRequest() // a member with a subscription that can be taken over
				req.Version, req.Group, req.ProtocolType, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 3, "g", "consumer", 10_000, 10_000
				p := kmsg.NewJoinGroupRequestProtocol()
				s := kmsg.NewConsumerMemberMetadata()
				p.Name, p.Metadata = "range", s.AppendTo(nil)
				req.Protocols = append(req.Protocols, p)
				e2e.Eventually(t, 30*time.Second, "a classic member", func() error {
					r, err := req.RequestWith(e2e.Within(t), cl)
					if err == nil && r.MemberID != "" {
						req.MemberID = r.MemberID
					}
					if err == nil {
						err = kerr.ErrorForCode(r.ErrorCode)
					}
					return err
				})
				e2e.Expect(t, policy, e2e.Beat848(t, cl, "g", "new").ErrorCode, want)
			}
		}},
		"group.consumer.session.timeout.ms": {run: func(t *testing.T) {
			cl := standalone(t, "group.consumer.session.timeout.ms=1500", "group.consumer.heartbeat.interval.ms=500")
			if r := e2e.Beat848(t, cl, "g", "a"); r.MemberEpoch <= 0 {
				t.Fatalf("%+v", r)
			}
			e2e.Eventually(t, 20*time.Second, "the silent member is gone", func() error {
				if g := describe848(t, cl, "g"); len(g.Members) != 0 {
					return fmt.Errorf("%+v", g)
				}
				return nil
			})
		}},
		"group.consumer.max.assignment.interval.ms": bound("group.consumer.max.assignment.interval.ms", 20_000, "consumer.assignment.interval.ms", 20_000, 20_001),
		"group.consumer.min.assignment.interval.ms": bound("group.consumer.min.assignment.interval.ms", 500, "consumer.assignment.interval.ms", 500, 499),
		"group.consumer.max.heartbeat.interval.ms":  bound("group.consumer.max.heartbeat.interval.ms", 20_000, "consumer.heartbeat.interval.ms", 20_000, 20_001),
		"group.consumer.min.heartbeat.interval.ms":  bound("group.consumer.min.heartbeat.interval.ms", 100, "consumer.heartbeat.interval.ms", 100, 99),
		"group.consumer.max.session.timeout.ms":     bound("group.consumer.max.session.timeout.ms", 90_000, "consumer.session.timeout.ms", 90_000, 90_001),
		"group.consumer.min.session.timeout.ms":     bound("group.consumer.min.session.timeout.ms", 6_000, "consumer.session.timeout.ms", 6_000, 5_999),
	}
}
