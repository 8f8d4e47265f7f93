package actortest

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// CreateTiered creates a tiered topic with one partition.
func (w *Scene) CreateTiered(topic string, factor int) {
	created := false
	w.client.CreateTopicWith(topic, 1, int16(factor), map[string]string{"remote.storage.enable": "true",
		"local.retention.bytes": "1", "retention.ms": "-1", "segment.ms": "1000"}, func() { created = true })
	w.Await("the topic", func() bool { return created && w.Newest().Topics[topic] != nil })
}

// Fill produces records whose timestamps are a minute apart, so that each is a segment of a tiered topic.
func (w *Scene) Fill(topic string, records int) {
	w.Await("the topic", func() bool { return w.Newest() != nil && w.Newest().Topics[topic] != nil })
	for range records {
		w.filled++
		w.Send(topic, Epoch.Add(time.Duration(w.filled-10_000)*time.Minute))
	}
	w.c.RunFor(2 * time.Second)
}

// Send produces a record to partition 0.
func (w *Scene) Send(topic string, at time.Time) {
	w.t.Helper()
	record := batch.Record{Timestamp: kafka.Timestamp(at.UnixMilli()), Key: []byte("k"), Value: []byte(at.String())}
	req := produceRequest(topic, 0, batch.Build(batch.Params{}, []batch.Record{record}))
	leader := func() string { addr, _ := w.LeaderOf(w.Newest().Topics[topic].Partitions[0]); return addr }
	w.Ask(leader, req, func(r kmsg.Response) bool {
		return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

// Trim deletes the records of partition 0 before an offset.
func (w *Scene) Trim(topic string, before int64) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic,
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: before}}}}
	leader := func() string { addr, _ := w.LeaderOf(w.Newest().Topics[topic].Partitions[0]); return addr }
	w.Ask(leader, req, func(r kmsg.Response) bool {
		return r.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

// SetConfigs applies the words of the form KEY=VALUE.
func (w *Scene) SetConfigs(topic string, words ...string) {
	w.t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
	for _, word := range words {
		if name, value, ok := strings.Cut(word, "="); ok {
			resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
		}
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	w.Ask(func() string { return KafkaAddr(1) }, req, func(r kmsg.Response) bool {
		return r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0
	})
}

// CreateACLRequest returns the request that creates the ACLs.
func CreateACLRequest(acls ...acl.ACL) kmsg.Request {
	req := &kmsg.CreateACLsRequest{Version: 3}
	for _, a := range acls {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceType(a.Resource),
			ResourceName: a.Name, ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), Principal: a.Principal,
			Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
	}
	return req
}

// Insist sends a request to random nodes until one has carried it out.
func Insist(c *Cluster, req kmsg.Request, then func()) {
	admin := c.NewClient("admin")
	var try func()
	try = func() {
		admin.Ask(admin.anyBroker(), req, func(resp kmsg.Response, _ error) {
			acls, _ := resp.(*kmsg.CreateACLsResponse)
			topics, _ := resp.(*kmsg.CreateTopicsResponse)
			if (acls != nil && acls.Results[0].ErrorCode == 0) ||
				(topics != nil && (topics.Topics[0].ErrorCode == 0 || topics.Topics[0].ErrorCode == 36)) {
				then()
			} else {
				c.After(100*time.Millisecond, try)
			}
		})
	}
	try()
}
