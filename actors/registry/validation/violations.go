package validation

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

const (
	maxRows      = 1000 // of a node
	maxTopicRows = 100
	maxName      = 255 // bytes of a principal or client id
	maxReason    = 600
	// conditionLasts is how long a condition stays after its last record.
	conditionLasts = 5 * time.Minute
)

// violations remembers who sent records that did not pass, and keeps the conditions of their topics.
type violations struct {
	conditions *health.Conditions
	log        *slog.Logger
	since      time.Time
	topics     map[kafka.TopicID]*topicViolations
	rows       []*row // least recently seen first
}

type topicViolations struct {
	name     string
	rows     map[schemaapi.ViolationKey]*row
	unlisted int64
	raised   map[health.Kind]time.Duration // when last; monotonic
}

type row struct {
	schemaapi.Violation
	topic *topicViolations
}

func newViolations(c *health.Conditions, log *slog.Logger, now time.Time) *violations {
	return &violations{conditions: c, log: log, since: now, topics: map[kafka.TopicID]*topicViolations{}}
}

func (v *violations) add(b *Batch, p Producer, found tally, now time.Time, monotonic time.Duration) {
	t := v.topics[b.TopicID]
	if t == nil {
		t = &topicViolations{name: b.Topic, rows: map[schemaapi.ViolationKey]*row{}, raised: map[health.Kind]time.Duration{}}
		v.topics[b.TopicID] = t
	}
	key := schemaapi.ViolationKey{Principal: clip(p.Principal, maxName), ClientID: clip(p.ClientID, maxName),
		Mode: b.Mode(), Cause: found.cause}
	r := t.rows[key]
	if r == nil {
		v.makeRoom(t)
		r = &row{schemaapi.Violation{ViolationKey: key, FirstMs: now.UnixMilli()}, t}
		t.rows[key] = r
	}
	v.rows = append(slices.DeleteFunc(v.rows, func(x *row) bool { return x == r }), r)
	r.Records += int64(found.records)
	r.LastMs = now.UnixMilli()
	r.Host = p.Host
	r.Reason = found.reason

	kind, c := conditionOf(b, found)
	t.raised[kind] = monotonic
	if v.conditions.Raise(kind, c) {
		v.log.Warn(c.Problem, "principal", key.Principal, "client_id", key.ClientID, "error", key.Cause)
	}
}

// conditionOf returns the health condition for a validation failure. It quotes no record, since reading conditions needs no
// access to the topic.
func conditionOf(b *Batch, found tally) (health.Kind, health.Condition) {
	if found.cause == schemaapi.Unchecked {
		return health.ValidationUnavailable, health.Condition{Subject: b.Topic,
			Problem: fmt.Sprintf("records for topic %s cannot be validated: %s", b.Topic, found.reason),
			Advice:  "check the leader of " + cluster.SchemasTopic + " and this node's CPU load"}
	}
	outcome := "refused"
	if b.ReportOnly {
		outcome = "stored anyway (report mode)"
	}
	return health.SchemaViolations, health.Condition{Subject: b.Topic,
		Problem: fmt.Sprintf("records for topic %s fail schema validation and are %s", b.Topic, outcome),
		Advice:  fmt.Sprintf("`chronik-server topic violations %s` shows the producers and the reasons", b.Topic)}
}

// makeRoom evicts the least recently seen row if the topic or the node has reached its row limit.
func (v *violations) makeRoom(t *topicViolations) {
	i := 0
	if len(t.rows) >= maxTopicRows {
		i = slices.IndexFunc(v.rows, func(r *row) bool { return r.topic == t })
	} else if len(v.rows) < maxRows {
		return
	}
	r := v.rows[i]
	r.topic.unlisted += r.Records
	delete(r.topic.rows, r.ViolationKey)
	v.rows = slices.Delete(v.rows, i, i+1)
}

func (v *violations) of(id kafka.TopicID) schemaapi.Violations {
	out, t := schemaapi.Violations{SinceMs: v.since.UnixMilli()}, v.topics[id]
	if t == nil {
		return out
	}
	out.Unlisted = t.unlisted
	for _, r := range v.rows {
		if r.topic == t {
			out.Violations = append(out.Violations, r.Violation)
		}
	}
	return out
}

// sweep ends old conditions, and forgets deleted topics.
func (v *violations) sweep(im *cluster.Image, now time.Duration) {
	for id, t := range v.topics {
		deleted := im.ByID[id] == nil
		for kind, at := range t.raised {
			if deleted || now-at >= conditionLasts {
				v.conditions.Clear(kind, t.name)
				delete(t.raised, kind)
			}
		}
		if deleted {
			delete(v.topics, id)
			v.rows = slices.DeleteFunc(v.rows, func(r *row) bool { return r.topic == t })
		}
	}
}
