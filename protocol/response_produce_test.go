package protocol

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAppendProduceMatchesKmsg(t *testing.T) {
	var resp kmsg.ProduceResponse
	var p *kmsg.ProduceResponseTopicPartition
	for name, change := range map[string]func(){
		"plain":         func() {},
		"error code":    func() { p.ErrorCode = 6 },
		"error message": func() { p.ErrorMessage = new("") },
		"error records": func() { p.ErrorRecords = make([]kmsg.ProduceResponseTopicPartitionErrorRecord, 1) },
		"leader":        func() { p.CurrentLeader.LeaderID = 0 },
		"leader epoch":  func() { p.CurrentLeader.LeaderEpoch = 0 },
		"brokers":       func() { resp.Brokers = make([]kmsg.ProduceResponseBroker, 1) },
		"leader tag":    func() { p.CurrentLeader.UnknownTags.Set(9, nil) },
		"partition tag": func() { p.UnknownTags.Set(9, nil) },
		"topic tag":     func() { resp.Topics[1].UnknownTags.Set(9, nil) },
		"response tag":  func() { resp.UnknownTags.Set(9, nil) },
	} {
		plain := kmsg.NewProduceResponseTopicPartition()
		plain.Partition, plain.BaseOffset = 1, 2
		plain.LogAppendTime, plain.LogStartOffset = 3, 4
		resp = kmsg.ProduceResponse{ThrottleMillis: 5, Topics: []kmsg.ProduceResponseTopic{{Topic: "empty"},
			{Topic: "t", TopicID: [16]byte{7}, Partitions: []kmsg.ProduceResponseTopicPartition{plain, plain}}}}
		p = &resp.Topics[1].Partitions[1]
		change()
		for resp.Version = range resp.MaxVersion() + 1 {
			if got, want := appendProduce([]byte{8}, &resp), resp.AppendTo([]byte{8}); !bytes.Equal(got, want) {
				t.Errorf("%s, version %d: got %x, want %x", name, resp.Version, got, want)
			}
		}
	}
}
