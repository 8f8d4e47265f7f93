package deadletter

import (
	"errors"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// staged returns a writer on a node with one topic, whose groups have no dead-letter topic.
func staged(t *testing.T, topic *cluster.Topic) (*stage.Stage, *writer) {
	s := stage.New(t, 2)
	s.Peers()
	s.Node.Metrics = metrics.NewSet()
	topic.Partitions = []*cluster.Partition{{Group: 2}}
	s.Node.View.Publish(&cluster.Image{Topics: map[string]*cluster.Topic{topic.Name: topic},
		ByID: map[kafka.TopicID]*cluster.Topic{{}: topic}, ByGroup: map[wal.GroupID]cluster.PartitionRef{2: {Topic: topic}}})
	return s, NewWriter(s.Node).(*writer)
}

func submit(s *stage.Stage, w *writer, group string) {
	j := jobFor(group, 0)
	j.PID, j.Log = s.Self(), 2
	s.Hand(w, j)
}

func TestOneGroupGetsHalfOfTheJobs(t *testing.T) {
	s, w := staged(t, &cluster.Topic{})
	for i, group := range []string{"a", "b", "c"} {
		for range 20 {
			submit(s, w, group)
		}
		if want := min((i+1)*maxActive/2, maxActive); len(w.active) != want {
			t.Fatalf("%d jobs of %d groups are active", len(w.active), i+1)
		}
	}
}

func TestStaleMetadataDiscardsNothing(t *testing.T) {
	s, w := staged(t, &cluster.Topic{})
	submit(s, w, "g")
	barrier := stage.Sent[message.MetaCommand](s)
	s.Hand(w, &message.MetaCommandReply{Answered: message.Answered{Token: barrier.Token}, Reason: kerror.RequestTimedOut})
	if r := stage.Sent[Result](s); r == nil || r.Err == nil {
		t.Fatalf("%+v", r)
	}
}

func TestLeaderChecksTheTopic(t *testing.T) {
	for _, c := range []struct {
		name, enabled string
		appends       bool
	}{{"dlq.a", "true", true}, {"dlq.a", "false", false}, {"__consumer_offsets", "true", false}} {
		s, w := staged(t, &cluster.Topic{Name: c.name, Configs: map[string]string{config.DeadLetterEnable: c.enabled}})
		s.Node.Shares = s.Self()
		_, build := peerlink.DeadLetters.Route(s.Self(), s.Node, 1, time.Second,
			message.DeadLetterBatch{To: 2, Raw: batch.Build(batch.Params{}, []batch.Record{{}})})
		s.Hand(w, build(message.ReplyTo{}))
		if got := stage.Sent[message.AppendBatch](s); (got != nil) != c.appends || (c.appends && got.Acks != -1) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

// TestTopicWithoutLeader: `cluster doctor` quotes the error, so it must name the cause.
func TestTopicWithoutLeader(t *testing.T) {
	s, w := staged(t, &cluster.Topic{Name: "dlq.a", Configs: map[string]string{config.DeadLetterEnable: "true"}})
	im := *s.Node.View.Image()
	im.GroupConfigs = map[string]map[string]string{"g": {config.DeadLetterTopic: "dlq.a"}}
	im.Topics["dlq.a"].Configs["max.message.bytes"] = "100000"
	s.Node.View.Publish(&im)
	submit(s, w, "g")
	s.Hand(w, s.Last())
	if r := stage.Sent[Result](s); r == nil || !errors.Is(r.Err, kerror.LeaderNotAvailable) {
		t.Fatalf("%+v", r)
	}
}
