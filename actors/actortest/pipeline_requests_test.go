//go:build e2e

package actortest

import (
	"math/rand/v2"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// requestSource makes requests of every API out of few values, so that they concern the same topics, groups and
// transactions, and mostly succeed.
type requestSource struct {
	*rand.Rand
	topicIDs   map[string][16]byte
	member     string // of the classic group "classic"
	generation int32
	producer   batch.Producer // of the transactional id "txn"
	key        kmsg.Key
}

func oneOf[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// request returns a request for an API in a random version.
func (s *requestSource) request(key kmsg.Key) kmsg.Request {
	row, _ := api.Find(int16(key), 0)
	req := key.Request()
	req.SetVersion(row.From + int16(s.IntN(int(row.Max-row.From)+1)))
	s.key = key
	s.fill(reflect.ValueOf(req).Elem(), "")
	if p, ok := req.(*kmsg.ProduceRequest); ok {
		s.records(p)
	}
	return req
}

func (s *requestSource) records(req *kmsg.ProduceRequest) {
	var params batch.Params
	if req.Acks == -1 && s.IntN(2) == 0 {
		producer := s.producer
		params = batch.Params{Producer: &producer, Transactional: true}
		s.producer.Sequence++
	} else {
		req.TransactionID = nil
	}
	req.Topics = req.Topics[:1]
	t := &req.Topics[0]
	t.Partitions = t.Partitions[:1]
	if req.Acks == 0 || params.Transactional { // a refusal of acks=0 would close the connection
		t.Topic = "kept"
		t.TopicID = s.topicIDs["kept"]
		t.Partitions[0].Partition = 0
	}
	record := batch.Record{Timestamp: kafka.Timestamp(Epoch.UnixMilli()), Key: []byte{1}, Value: []byte{byte(s.Int())}}
	t.Partitions[0].Records = batch.Build(params, []batch.Record{record})
}

func (s *requestSource) fill(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Struct:
		if d, ok := v.Addr().Interface().(interface{ Default() }); ok {
			d.Default()
		}
		for i := range v.NumField() {
			switch f := v.Type().Field(i).Name; f {
			case "UnknownTags", "Version", "InstanceID", "ReplicaAssignment", "Assignment", "SubscribedTopicRegex",
				"ServerAssignor", "Cursor", "ReplicaID", "ReplicaState", "CurrentLeaderEpoch", "LastFetchedEpoch",
				"SessionID", "ForgottenTopics", "ValidateOnly":
			default:
				s.fill(v.Field(i), f)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		s.fill(v.Elem(), name)
	case reflect.Slice:
		const n = 1 // the parts of one request are in no order
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			s.fill(v.Index(i), name)
		}
	case reflect.Array:
		v.Set(reflect.ValueOf(s.topicIDs[s.topicName()]).Convert(v.Type()))
	case reflect.String:
		v.SetString(s.text(name))
	case reflect.Bool:
		v.SetBool(s.IntN(2) == 0)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		v.SetUint(uint64(s.IntN(3)))
	case reflect.Float64:
		v.SetFloat(1 << 30)
	default:
		v.SetInt(s.number(name))
	}
}

// topicName never returns "kept" for requests that could make it refuse a batch.
func (s *requestSource) topicName() string {
	switch s.key {
	case kmsg.DeleteTopics, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs:
		return oneOf(s.Rand, "other", "new")
	}
	return oneOf(s.Rand, "kept", "kept", "kept", "other", "new")
}

func (s *requestSource) text(name string) string {
	switch {
	case strings.Contains(name, "Topic"), name == "ResourceName":
		return s.topicName()
	case strings.Contains(name, "Member"):
		return s.member
	case strings.Contains(name, "Transaction"):
		return "txn"
	case strings.Contains(name, "Group"):
		for _, kind := range []string{"Consumer", "Share", "Streams"} {
			if strings.Contains(s.key.Name(), kind) {
				return kind
			}
		}
		return "classic"
	case name == "ProtocolType":
		return "test"
	case name == "Name", name == "Protocol", name == "ConfigNames":
		return "retention.bytes"
	case name == "Value":
		return oneOf(s.Rand, "1000000", "2000000")
	}
	return "text"
}

func (s *requestSource) number(name string) int64 {
	switch name {
	case "Acks":
		return oneOf[int64](s.Rand, -1, 0, 1)
	case "Generation":
		return int64(s.generation)
	case "ProducerID":
		return int64(s.producer.ID)
	case "ProducerEpoch":
		return int64(s.producer.Epoch)
	case "SessionTimeoutMillis", "TransactionTimeoutMillis":
		return 600_000
	case "TimeoutMillis":
		return 5000
	case "RebalanceTimeoutMillis":
		return 10_000
	case "MaxWaitMillis":
		return 100
	case "Timestamp", "RetentionTimeMillis", "SessionEpoch", "DurationFilterMillis":
		return -1
	case "ResourceType":
		return int64(kmsg.ConfigResourceTypeTopic)
	case "Offset":
		return int64(s.IntN(4))
	case "ReplicationFactor", "NumPartitions":
		return 1
	case "Count":
		return int64(2 + s.IntN(3))
	case "MaxBytes", "PartitionMaxBytes", "MaxRecords", "ResponsePartitionLimit":
		return 1 << 20
	}
	return int64(s.IntN(5) / 4)
}
