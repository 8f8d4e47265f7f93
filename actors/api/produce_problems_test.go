package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/recent"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// produceAged sends one batch to topic t, with a record of each age.
func (d *desk) produceAged(acks int16, ages ...time.Duration) {
	var records []batch.Record
	for _, age := range ages {
		records = append(records, batch.Record{Timestamp: kafka.Timestamp(d.Now().Add(-age).UnixMilli())})
	}
	partitions := []kmsg.ProduceRequestTopicPartition{{Records: batch.Build(batch.Params{}, records)}}
	d.request(9, &kmsg.ProduceRequest{Acks: acks, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: partitions}}})
}

func (d *desk) problems() *admincall.Problems {
	im := d.Node.View.Image()
	return d.client.Shared.problems.of(im.Topics["t"].ID, im, d.Now().UnixMilli())
}

func TestProduceProblems(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for name, c := range map[string]struct {
		acks        int16
		ages        []time.Duration
		answer      kerror.Code
		want, level string
	}{
		"current":             {1, []time.Duration{0}, kerror.None, "", ""},
		"one old record":      {1, []time.Duration{month, 0}, kerror.None, "", ""},
		"expired":             {1, []time.Duration{month, month}, kerror.None, "EXPIRED_ON_ARRIVAL 2", "WARN"},
		"expired with acks=0": {0, []time.Duration{month}, kerror.None, "EXPIRED_ON_ARRIVAL 1", "WARN"},
		"expired, not stored": {1, []time.Duration{month}, kerror.NotLeaderOrFollower, "", ""},
		"one record ahead":    {0, []time.Duration{0, -2 * time.Hour, 0}, kerror.None, "INVALID_TIMESTAMP 3", "WARN"},
		"fenced":              {1, []time.Duration{0, 0}, kerror.InvalidProducerEpoch, "INVALID_PRODUCER_EPOCH 2", "WARN"},
		"retriable":           {1, []time.Duration{0}, kerror.NotEnoughReplicas, "NOT_ENOUGH_REPLICAS 1", "INFO"},
		"outcome unknown":     {1, []time.Duration{0}, kerror.RequestTimedOut, "", ""},
	} {
		d := newDesk(t)
		d.pass(2 * month) // so that no timestamp is negative
		log := d.captureLog()
		d.produceAged(c.acks, c.ages...)
		if c.acks != 0 {
			answer(d, func(_ *message.AppendBatch, to message.Answered) any {
				return &message.AppendBatchReply{Answered: to, Reason: c.answer}
			})
		}
		got := ""
		for _, p := range d.problems().Problems {
			got += fmt.Sprint(p.Cause, " ", p.Records)
		}
		logged := strings.Contains(log.String(), "level="+c.level) && strings.Contains(log.String(), "topic=t ")
		if got != c.want || logged != (c.level != "") {
			t.Errorf("%s: got %q, want %q; log: %s", name, got, c.want, log)
		}
	}
}

func TestProduceProblemsAreBounded(t *testing.T) {
	d := newDesk(t)
	log, topic := d.captureLog(), d.indexGroups()
	for range 50 {
		d.client.NoteSilentRefusal(&message.AppendBatchReply{Reason: kerror.PolicyViolation, Group: partitionGroup, Records: 2})
	}
	if got := d.problems().Problems; len(got) != 1 || got[0].Records != 100 || strings.Count(log.String(), "\n") != 1 {
		t.Errorf("one client: %+v\n%s", got, log)
	}
	long := strings.Repeat("\n", 30_000)
	for i := range 3 * recent.MaxTopicRows {
		d.client.noteRefusal(topic, fmt.Sprint(i, long), 1, kerror.InvalidRecord, long)
	}
	got, lines := d.problems(), strings.Count(log.String(), "\n")
	size := len(got.Problems[0].ClientID) + len(got.Problems[0].Reason)
	if len(got.Problems) != recent.MaxTopicRows || got.Unlisted != 100+2*recent.MaxTopicRows || size > 1000 || lines != 10 {
		t.Errorf("%d rows of %d bytes, %d unlisted records, %d lines", len(got.Problems), size, got.Unlisted, lines)
	}
	d.pass(problemsKept / 2)
	d.produceAged(0, -2*time.Hour)
	d.pass(problemsKept/2 + time.Second)
	if got := d.problems().Problems; len(got) != 1 {
		t.Errorf("after a day, %d rows are left", len(got))
	}
	d.pass(problemsKept)
	if got := d.problems(); len(got.Problems) > 0 || got.Unlisted > 0 {
		t.Errorf("after two days: %+v", got)
	}
}
