package api

import (
	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/registry/validation"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

// outgoing is a produced batch on its way to its replica.
type outgoing struct {
	*message.AppendBatch
	out     *kmsg.ProduceResponseTopicPartition
	topic   *cluster.Topic
	part    *cluster.Partition
	replica *actor.PID
	summary batchSummary
}

func (o outgoing) waiter(p *produceCall) appendWaiter {
	return appendWaiter{call: p, out: o.out, topic: o.topic, part: o.part, summary: o.summary}
}

// schemaChecks is a connection's part of schema validation. While batches wait for their verdicts, no other request
// starts, so nothing overtakes them.
type schemaChecks struct {
	screen  *validation.Screen // nil until it is needed
	waiting []outgoing         // of one request
	batches []validation.Batch // the same, until they are sent to the validator
}

// Validating reports whether batches of the client wait for schema validation.
func (c *Client) Validating() bool { return len(c.schemas.waiting) > 0 }

func (s *schemaChecks) begin(service *validation.Service, r validation.Rules) *batch.Inspection {
	if s.screen == nil {
		s.screen = service.NewScreen()
	}
	return s.screen.Begin(r)
}

// route sends the batch that was just screened to its replica, or queues it for validation by await.
func (s *schemaChecks) route(p *produceCall, r validation.Rules, o outgoing) {
	b := validation.Batch{Rules: r, TopicID: o.topic.ID, Raw: o.Raw, Count: int(o.Header.RecordCount)}
	switch service := p.Client.Shared.Validation; {
	case !r.ReportOnly && (!s.screen.Passed() || len(s.waiting) > 0): // a request may name a partition twice
		s.waiting, s.batches = append(s.waiting, o), append(s.batches, b)
		return
	case !s.screen.Passed():
		p.Tell(service.Validator, service.Report(p.Client.user, p.producer(), b))
	}
	p.send(o)
}

// await gets the verdicts on the waiting batches, and finishes their request.
func (s *schemaChecks) await(p *produceCall) {
	check := &validation.Check{Producer: p.producer(), Batches: s.batches, Free: p.Retain()}
	s.batches = nil
	build := func(to message.ReplyTo) any {
		check.ReplyTo = to
		return check
	}
	askFor(p.Call, p.Client.Shared.Validation.Validator, build, func(r *validation.CheckReply, answered bool) {
		waiting := s.waiting
		s.waiting = nil
		for i, o := range waiting {
			switch {
			case !answered:
				p.sendRefused(o, validation.Undecided(int(o.Header.RecordCount), "the check timed out"))
			case r.Verdicts[i].Code != kerror.None:
				p.sendRefused(o, r.Verdicts[i])
			default:
				p.send(o)
			}
		}
		p.finish()
	})
}

// drop releases the waiting batches of a connection that has ended.
func (s *schemaChecks) drop() {
	for _, o := range s.waiting {
		o.Free()
	}
	s.waiting, s.batches = nil, nil
}

func (p *produceCall) producer() validation.Producer {
	return validation.Producer{Principal: p.Client.Principal, ClientID: p.Header.ClientID, Host: p.Client.Address(),
		Charge: p.quotas.ChargeWorker}
}

// sendRefused handles a batch that did not pass validation. Unless acks=0, the replica decides the outcome, since the batch
// may be a retry of one that is already stored; see message.AppendBatch.Refusal.
func (p *produceCall) sendRefused(o outgoing, v validation.Verdict) {
	if p.req.Acks == 0 {
		o.Free()
		p.refuse(o.out, v.Code, v.Text)
		p.noteRefusal(o.topic, o.summary.records, v.Code, schemaReason)
		return
	}
	p.left++
	build := func(to message.ReplyTo) any {
		o.ReplyTo, o.Refusal = to, v.Code
		return o.AppendBatch
	}
	askWithin(p.Call, p.appendTimeout(), o.replica, build, func(r *message.AppendBatchReply, ok bool) {
		w := o.waiter(p)
		w.violation = v.Code
		p.appended(&w, r, ok)
		if o.out.ErrorCode == int16(v.Code) {
			o.out.ErrorMessage = &v.Text
			addRecordErrors(o.out, v.Records)
		}
		p.arrived()
	})
}
