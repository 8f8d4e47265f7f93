//go:build e2e

package actortest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/health"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// validationScene has a validated topic with one replica, and a schema for it that no node has cached.
type validationScene struct {
	*lossClients
	node  *Node
	valid []byte
}

func startValidation(t *testing.T, nodes int, mode string) *validationScene {
	w, created := startRegistry(t, nodes), false
	w.client.CreateTopicWith(validatedTopic, 1, 1, map[string]string{config.ValidateValues: "true", config.ValidationMode: mode},
		func() { created = true })
	w.Await("the topic", func() bool { return created })
	id := w.registerSchema(w.c.Nodes[0], validatedTopic+"-value")
	w.c.RunFor(time.Second)
	return &validationScene{w, w.c.Nodes[w.Newest().Topics[validatedTopic].Partitions[0].Replicas[0]-1], Framed(id, "x")}
}

// expect pipelines requests, and compares the offset or error of each batch.
func (s *validationScene) expect(want string, requests ...*kmsg.ProduceRequest) {
	s.t.Helper()
	var got []string
	left := len(requests)
	for _, req := range requests {
		s.client.Ask(KafkaAddr(s.node.ID), req, func(resp kmsg.Response, err error) {
			left--
			if err != nil {
				got = append(got, "closed")
				return
			}
			for _, p := range resp.(*kmsg.ProduceResponse).Topics[0].Partitions {
				if p.ErrorCode != 0 {
					got = append(got, kerror.Code(p.ErrorCode).String())
				} else {
					got = append(got, fmt.Sprint(p.BaseOffset))
				}
			}
		})
	}
	s.Await("the responses", func() bool { return left == 0 })
	if strings.Join(got, " ") != want {
		s.t.Fatalf("got %v, want %s", got, want)
	}
}

func (s *validationScene) plain(values ...[]byte) *kmsg.ProduceRequest {
	return s.c.validatedRequest(nil, values...)
}

func (s *validationScene) sequenced(n kafka.Sequence, value []byte) *kmsg.ProduceRequest {
	return s.c.validatedRequest(&batch.Producer{ID: 7, Sequence: n}, value)
}

func (s *validationScene) onOtherNodes(do func(*Node)) {
	for _, n := range s.c.Nodes {
		if n != s.node {
			do(n)
		}
	}
}

func (s *validationScene) stopRegistry()  { s.onOtherNodes(func(n *Node) { n.Crash() }) }
func (s *validationScene) startRegistry() { s.onOtherNodes(func(n *Node) { n.Start() }) }

func TestValidationKeepsOrder(t *testing.T) {
	s := startValidation(t, 3, "enforce")
	s.expect("0 1 2", s.plain(s.valid, nil), s.plain(nil))
	s.expect("3", s.plain(s.valid))
	if n := s.node.Handle.Node.Metrics.GetOrCreateCounter("chronik_validation_queued_batches_total").Get(); n != 2 {
		t.Errorf("%d batches were queued; only those of the first request lack a cached id", n)
	}
}

func TestValidationAcknowledgesRetries(t *testing.T) {
	s := startValidation(t, 1, "enforce")
	s.expect("0", s.sequenced(0, s.valid))
	_, _ = s.AskRegistry(s.node, "DELETE", "/subjects/"+validatedTopic+"-value", "")
	s.expect("0 INVALID_RECORD 1", s.sequenced(0, s.valid), s.sequenced(1, s.valid), s.sequenced(1, nil))
	s.c.AwaitProblem(t, health.SchemaViolations, "refused")
	s.registerSchema(s.node, validatedTopic+"-value") // the cache still says that it is deleted
	s.expect("2", s.sequenced(2, s.valid))
	s.c.RunFor(5 * time.Minute)
	s.c.AwaitProblem(t, health.SchemaViolations, "")
}

func TestValidationWithoutRegistry(t *testing.T) {
	s := startValidation(t, 3, "enforce")
	s.stopRegistry()
	s.expect("NOT_ENOUGH_REPLICAS OUT_OF_ORDER_SEQUENCE_NUMBER", s.sequenced(0, s.valid), s.sequenced(1, nil))
	s.c.AwaitProblem(t, health.ValidationUnavailable, validatedTopic)
	s.startRegistry()
	s.c.RunFor(10 * time.Second)
	s.expect("0 1", s.sequenced(0, s.valid), s.sequenced(1, nil))
	s.stopRegistry()
	s.expect("2", s.sequenced(2, s.valid))
}

func TestValidationReportNeverWaits(t *testing.T) {
	s := startValidation(t, 3, "report")
	s.stopRegistry()
	began := s.c.Now
	s.expect("0 1", s.plain(s.valid), s.plain([]byte("text")))
	if took := s.c.Now - began; took > time.Second {
		t.Errorf("producing took %v", took)
	}
	s.c.AwaitProblem(t, health.SchemaViolations, "stored")
	s.c.AwaitProblem(t, health.ValidationUnavailable, validatedTopic)
}

func TestValidationWithoutAcks(t *testing.T) {
	s := startValidation(t, 3, "enforce")
	invalid := s.plain([]byte("text"))
	valid := s.plain(s.valid)
	addr := KafkaAddr(s.node.ID)
	invalid.Acks, valid.Acks = 0, 0
	s.expect("closed closed", invalid, s.plain(nil))
	s.expect("0", s.plain(nil))

	s.client.Ask(addr, valid, func(kmsg.Response, error) {})
	s.client.conns[addr].fail(errGivenUp) // closes the socket while the schema is fetched
	s.c.RunFor(time.Second)
	s.expect("2", s.plain(nil))
}

func TestValidationNeedsLevel4(t *testing.T) {
	w := startRegistry(t, 1)
	(&backedUp{Cluster: w.c}).lowerLevel()
	req := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 3000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: validatedTopic, NumPartitions: 1, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: config.ValidateValues, Value: new("true")}}}}}
	w.Ask(w.client.anyBroker, req, func(r kmsg.Response) bool {
		text := r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorMessage
		return text != nil && strings.Contains(*text, "cluster upgrade")
	})
}
