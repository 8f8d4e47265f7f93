package e2e

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Within returns a context with the default timeout for a request.
func Within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), allow(t, 30*time.Second))
	t.Cleanup(cancel)
	return ctx
}

func Put(t *testing.T, cl *kgo.Client, topic string, size int) error {
	return cl.ProduceSync(Within(t), &kgo.Record{Topic: topic, Value: make([]byte, size)}).FirstErr()
}

func Expect(t *testing.T, what string, code int16, want *kerr.Error) {
	t.Helper()
	if got := kerr.ErrorForCode(code); (want == nil && got != nil) || (want != nil && got != want) {
		t.Errorf("%s: %v, wanted %v", what, got, want)
	}
}

// Beat848 sends a member's first ConsumerGroupHeartbeat (KIP-848), retrying until a coordinator is available.
func Beat848(t *testing.T, cl *kgo.Client, group, member string) *kmsg.ConsumerGroupHeartbeatResponse {
	t.Helper()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group = group
	req.MemberID = member
	req.RebalanceTimeoutMillis = 10_000
	req.SubscribedTopicNames = []string{"read"}
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	var resp *kmsg.ConsumerGroupHeartbeatResponse
	Eventually(t, 30*time.Second, "a coordinator", func() (err error) {
		resp, err = req.RequestWith(Within(t), cl)
		if err == nil && kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	})
	return resp
}

// Pushed sends a PushTelemetry request with size bytes of zeros, which is invalid OTLP, and returns the error code.
func Pushed(t *testing.T, cl *kgo.Client, size int) int16 {
	t.Helper()
	sub, err := kmsg.NewPtrGetTelemetrySubscriptionsRequest().RequestWith(Within(t), cl)
	if err != nil || sub.ErrorCode != 0 {
		t.Fatal(sub, err)
	}
	req := kmsg.NewPtrPushTelemetryRequest()
	req.ClientInstanceID, req.SubscriptionID = sub.ClientInstanceID, sub.SubscriptionID
	req.Metrics = make([]byte, size)
	resp, err := req.RequestWith(Within(t), cl)
	if err != nil {
		t.Fatal(err)
	}
	return resp.ErrorCode
}

// CommittedValues reads a topic with read_committed, and returns its values once they include until.
func CommittedValues(t *testing.T, addrs []string, topic string, until string) []string {
	t.Helper()
	cl := Client(t, addrs, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var got []string
	for !slices.Contains(got, until) {
		fs := cl.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("%v, have %v", err, got)
		}
		fs.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	return got
}
