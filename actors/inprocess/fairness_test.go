package inprocess

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/credentials"
	"chronik/protocol/batch"
	"chronik/protocol/sasl"
)

func (s *secured) dialAs(user string) wire {
	return mustDial(s.t, s.saslPlain, credentials.Credentials{Mechanism: sasl.Plain, User: user, Password: "hush-" + user})
}

// TestThrottledProducerIsNotRead runs without users, whose shares would hide the fault.
func TestThrottledProducerIsNotRead(t *testing.T) {
	t.Parallel()
	addr := startWith(t, Options{Configs: map[string]string{"queued.max.request.bytes": "4194304"}}).Addrs()[0]
	admin := kadm.NewClient(clientOf(t, addr))
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("slow")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 10}}}}); err != nil {
		t.Fatal(err)
	}
	req := &kmsg.ProduceRequest{Version: 7, Acks: 1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
		Partitions: []kmsg.ProduceRequestTopicPartition{
			{Records: batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, 200_000)}})}}}}}
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("slow")).AppendRequest(nil, req, 1)
	const throttled = 8
	for range throttled {
		w := mustDial(t, addr, credentials.Credentials{})
		go func() {
			for range 10 {
				_, _ = w.Write(frame) // blocks until the test ends
			}
		}()
		if _, err := w.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	other := mustDial(t, addr, credentials.Credentials{})
	for i := range int64(10) {
		if p := ask[*kmsg.ProduceResponse](other, req).Topics[0].Partitions[0]; p.BaseOffset != throttled+i {
			t.Fatalf("request %d: %+v", i, p)
		}
	}
}

func TestOneUserLeavesConnections(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, map[string]string{"max.connections": "32"})
	open := 0
	for ask[*kmsg.ApiVersionsResponse](s.dialAs("a"), &kmsg.ApiVersionsRequest{}) != nil {
		open++
	}
	if open < 24 || open > 28 || ask[*kmsg.ApiVersionsResponse](s.dialAs("b"), &kmsg.ApiVersionsRequest{}) == nil {
		t.Errorf("one user has %d connections", open)
	}
}

func TestOneUserLeavesCoordinatorMemory(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	s := startSecured(t, 1, map[string]string{"node.memory.bytes": "134217728", "offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1"})
	a, b := s.dialAs("a"), s.dialAs("b")
	for kind, create := range []func(wire, string) int16{
		func(w wire, id string) int16 {
			code := ask[*kmsg.JoinGroupResponse](w, &kmsg.JoinGroupRequest{Version: 4, Group: id, ProtocolType: "p",
				SessionTimeoutMillis: 600_000, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p"}}}).ErrorCode
			if code == kerr.MemberIDRequired.Code {
				return 0
			}
			return code
		},
		func(w wire, id string) int16 {
			return ask[*kmsg.InitProducerIDResponse](w,
				&kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 1000}).ErrorCode
		},
	} {
		waitUntil(t, "the coordinator is ready", func() bool {
			ask[*kmsg.FindCoordinatorResponse](a,
				&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: "x", CoordinatorType: int8(kind)})
			return create(a, "x") == 0
		})
		long, n := strings.Repeat("x", 30_000), 0
		for n < 1000 && create(a, fmt.Sprint(long, n)) == 0 {
			n++
		}
		if code := create(b, long+"other"); n < 50 || n == 1000 || code != 0 {
			t.Errorf("coordinator type %d: after %d ids of one user, another gets error %d", kind, n, code)
		}
	}
}
