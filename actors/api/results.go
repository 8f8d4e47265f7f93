package api

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// target identifies the resource that a part of a response refers to. For the response as a whole, name and id are empty.
type target struct {
	name      string        // of a topic, a group or a member
	id        kafka.TopicID // of a topic without a name
	partition int32
}

const noPartition = -1

var wholeRequest = target{partition: noPartition}

// result is an error code in a response.
type result struct {
	target
	code kerror.Code
}

// eachResult visits all error codes of a response. Like the refusals of the gate, it relies on kmsg's uniform names.
func eachResult(resp kmsg.Response, visit func(result)) {
	walkResults(reflect.ValueOf(resp).Elem(), wholeRequest, visit)
}

func walkResults(v reflect.Value, at target, visit func(result)) {
	for _, field := range [...]string{"Group", "Topic", "MemberID", "InstanceID"} {
		if name := reflect.Indirect(v.FieldByName(field)); name.IsValid() {
			at.name = name.String()
		}
	}
	if id := v.FieldByName("TopicID"); id.IsValid() && at.name == "" {
		at.id = id.Interface().([16]byte)
	}
	if p := v.FieldByName("Partition"); p.IsValid() {
		at.partition = int32(p.Int())
	}
	if code := v.FieldByName("ErrorCode"); code.IsValid() {
		visit(result{at, kerror.Code(code.Int())})
	}
	for i := range v.NumField() {
		if list := v.Field(i); list.Kind() == reflect.Slice && list.Type().Elem().Kind() == reflect.Struct {
			for k := range list.Len() {
				walkResults(list.Index(k), at, visit)
			}
		}
	}
}
