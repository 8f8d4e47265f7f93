//go:build e2e

package simtest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/kerror"
)

func TestRefusedDeletionPausesNoProducer(t *testing.T) {
	_, b := newSites(t, 1, func(c *actortest.Cluster) {
		c.UseObjectStore(nil, actortest.ObjectStoreURL)
		t.Cleanup(c.EndJobs)
	})
	b.linkAsKafka()
	b.enableTable()
	b.wantRows("first")
	b.promote(admincall.LinkPromoteRequest{})
	b.awaitState("t", cluster.Draining)
	r, err := b.client.Await("", &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 3000})
	if err != nil || kerror.Code(r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode) != kerror.PolicyViolation {
		t.Fatalf("%+v, %v", r, err)
	}
	b.awaitState("t", cluster.Promoted)
	if code := b.produce("t", "here"); code != kerror.None {
		t.Fatalf("a write after the promotion got %v", code)
	}
}
