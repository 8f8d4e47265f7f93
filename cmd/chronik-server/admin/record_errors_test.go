//go:build e2e

package admin

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRefusedRecordsHaveTheBrokersReason(t *testing.T) {
	for _, refusal := range []*kerr.Error{kerr.PolicyViolation, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.TopicAuthorizationFailed} {
		codes := []int16{kerr.NotEnoughReplicas.Code, refusal.Code} // the client retries the first
		node := fakeNode{amend: func(resp kmsg.Response) {
			if r, ok := resp.(*kmsg.ProduceResponse); ok {
				p := kmsg.ProduceResponseTopicPartition{ErrorCode: codes[0], ErrorMessage: new("an earlier reason")}
				codes = codes[len(codes)-1:]
				if p.ErrorCode == refusal.Code {
					p.ErrorMessage = new("the reason")
				}
				r.Topics = []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{p}}}
			}
		}}
		node.run(t, time.Minute, func(ctx context.Context, c *Client) {
			p, err := c.Records.NewProducer(ctx, "t", time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			_, _, one := c.Records.ProduceParsed(ctx, "t", Record{})
			for _, err := range []error{one, errors.Join(p.Write(Record{}), p.Flush(ctx))} {
				if !errors.Is(err, refusal) || !strings.Contains(err.Error(), "the reason") {
					t.Errorf("%s: %v", refusal.Message, err)
				}
			}
		})
	}
}
