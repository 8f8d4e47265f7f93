//go:build e2e

package simtest

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

var delayed = map[string]string{config.DeliveryDelay: "90000"}

// fetchAs reads the topic "d" with a replica id.
func (s *site) fetchAs(replica int32) kmsg.FetchResponseTopicPartition {
	r, err := s.client.Await(s.client.AwaitLeader("d", 0), &kmsg.FetchRequest{Version: 11, ReplicaID: replica, MaxBytes: 1 << 20, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{{Topic: "d", Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}}}}})
	if err != nil {
		s.t.Fatal(err)
	}
	return r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

func (s *site) setDelay(ms string) {
	if _, err := s.client.Await("", &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "d",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.DeliveryDelay, Value: &ms}}}}}); err != nil {
		s.t.Fatal(err)
	}
	s.RunFor(10 * time.Millisecond)
}

func TestMirrorCopiesAtOnceAndDelaysLikeItsSource(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("d", delayed)
	sent := a.Now
	a.write("d", "later")
	a.RunFor(20 * time.Second)
	b.link()
	b.awaitState("d", cluster.Mirroring)
	b.await("the copy", func() bool { return len(b.fetchAs(extension.Undelayed).RecordBatches) > 0 })
	b.promote(admincall.LinkPromoteRequest{})
	b.awaitState("d", cluster.Promoted)
	b.await("the record", func() bool { return len(b.fetchAs(-1).RecordBatches) > 0 })
	if waited := b.Now - sent; waited < 90*time.Second || waited > 91*time.Second {
		t.Errorf("the mirror served the record after %v", waited)
	}
}

// The link must not go by the configs: it learns of them later than of the records, and they lack the history.
func TestMirrorReleasesWhatItsSourceHas(t *testing.T) {
	for _, linkFirst := range []bool{false, true} {
		a, b := newSites(t, 1)
		a.createTopic("d", nil)
		a.write("d", "readable")
		if linkFirst {
			b.link()
			b.awaitCopy("d")
		}
		a.setDelay("3600000")
		a.write("d", "waiting")
		if !linkFirst {
			b.link()
			b.awaitState("d", cluster.Mirroring)
		}
		b.await("the copy", func() bool { return b.fetchAs(extension.Undelayed).HighWatermark == 2 })
		for range 2 {
			if there, here := a.fetchAs(-1).HighWatermark, b.fetchAs(-1).HighWatermark; there != 1 || here != 1 {
				t.Errorf("link first: %v; the source serves %d records, and the mirror %d", linkFirst, there, here)
			}
			b.RunFor(time.Minute)
		}
		if configs := b.image().Topics["d"].Configs; configs["message.timestamp.type"] != "" || config.DelayOf(configs) == 0 {
			t.Errorf("the mirror's configs are %v", configs)
		}
		a.setDelay("0") // without a new record
		b.await("the release", func() bool { return b.fetchAs(-1).HighWatermark == 2 })
	}
}

func TestIgnoringTheDelayNeedsAlter(t *testing.T) {
	a, b := newSites(t, 1, withACLs)
	a.createTopic("d", delayed)
	a.write("d", "later")
	rule := func(op kmsg.ACLOperation, permission kmsg.ACLPermissionType) kmsg.CreateACLsRequestCreation {
		return kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster",
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:*", Host: "*", Operation: op, PermissionType: permission}
	}
	if _, err := a.client.Await("", &kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{
		rule(kmsg.ACLOperationAll, kmsg.ACLPermissionTypeAllow), rule(kmsg.ACLOperationAlter, kmsg.ACLPermissionTypeDeny)}}); err != nil {
		t.Fatal(err)
	}
	for replica, want := range []kerror.Code{kerror.TopicAuthorizationFailed, kerror.None, kerror.None} {
		if p := a.fetchAs(int32(replica - 2)); kerror.Code(p.ErrorCode) != want || len(p.RecordBatches) > 0 {
			t.Errorf("replica id %d: %+v", replica-2, p)
		}
	}
	b.link()
	b.awaitCopy("t")
	b.await("the advice", func() bool {
		status, _ := json.Marshal(b.status())
		return strings.Contains(string(status), "for the delayed records")
	})
}

// The source's delay is the same before and after the outage, and no record follows.
func TestMirrorLearnsOfAReleaseDuringAnOutage(t *testing.T) {
	a, b := newSites(t, 1)
	a.createTopic("d", map[string]string{config.DeliveryDelay: "3600000"})
	a.write("d", "waiting")
	b.link()
	b.awaitState("d", cluster.Mirroring)
	b.await("the copy", func() bool { return b.fetchAs(extension.Undelayed).HighWatermark == 1 })
	a.Separate(b.Cluster)
	a.setDelay("0")
	a.await("the release at the source", func() bool { return a.fetchAs(-1).HighWatermark == 1 })
	a.setDelay("3600000")
	a.RunFor(time.Minute)
	if b.fetchAs(-1).HighWatermark != 0 {
		t.Fatal("the mirror has released the record without its source")
	}
	a.Net.Heal()
	b.await("the release", func() bool { return b.fetchAs(-1).HighWatermark == 1 })
}

func TestMirrorBelowLevel5RefusesDelayedRecords(t *testing.T) {
	f := cluster.FeatureOf(cluster.ChronikVersion)
	most, levels := f.Max, []int16{f.Max, int16(cluster.Level4)}
	a, b := newSites(t, 1, func(*actortest.Cluster) { f.Max, levels = levels[0], levels[1:] })
	f.Max = most
	a.createTopic("d", nil)
	a.write("d", "readable")
	b.link()
	b.awaitCopy("d")
	a.setDelay("3600000")
	a.write("d", "waiting")
	b.RunFor(time.Minute)
	if end := b.fetchAs(-1).HighWatermark; end != 1 {
		t.Errorf("the mirror serves %d records", end)
	}
	status, _ := json.Marshal(b.status())
	if !strings.Contains(string(status), "mirroring a topic with delivery.delay.ms requires cluster feature level 5") {
		t.Errorf("the status is %s", status)
	}
}
