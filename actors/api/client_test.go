package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/batch"
)

func TestTopicsAndBatchesNameTheirUser(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.Node.SetBroker(d.Self())
	d.client.SetUser("a")
	d.request(7, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new"}}})
	var created message.CreateTopics
	commanded(t, d, &created)
	one := []kmsg.ProduceRequestTopicPartition{{Records: batch.Build(batch.Params{}, []batch.Record{{}})}}
	d.request(7, &kmsg.ProduceRequest{Acks: 1,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: one}, {Topic: "missing", Partitions: one}}})
	got := [...]string{created.Topics[0].Creator, stage.Sent[message.EnsureTopic](d.Stage).Creator,
		d.asked[0].m.(*message.AppendBatch).User}
	if got != [...]string{"a", "a", "a"} {
		t.Errorf("users of a creation, an automatic creation and a batch: %q", got)
	}
}
