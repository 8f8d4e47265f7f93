package validation

import (
	"fmt"
	"log/slog"
	"math"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/recent"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
)

// conditionLasts is how long a condition stays after its last record.
const conditionLasts = 5 * time.Minute

// violations remembers who sent records that did not pass, and keeps the conditions of their topics.
type violations struct {
	conditions *health.Conditions
	log        *slog.Logger
	since      time.Time
	topics     map[kafka.TopicID]*topicViolations
	rows       recent.Table[schemaapi.ViolationKey]
}

type topicViolations struct {
	name   string
	raised map[health.Kind]time.Duration // when last; monotonic
}

func newViolations(c *health.Conditions, log *slog.Logger, now time.Time) *violations {
	return &violations{conditions: c, log: log, since: now, topics: map[kafka.TopicID]*topicViolations{}}
}

func (v *violations) add(b *Batch, p Producer, found tally, now time.Time, monotonic time.Duration) {
	t := v.topics[b.TopicID]
	if t == nil {
		t = &topicViolations{name: b.Topic, raised: map[health.Kind]time.Duration{}}
		v.topics[b.TopicID] = t
	}
	key := schemaapi.ViolationKey{Principal: recent.Clip(p.Principal, recent.MaxName),
		ClientID: recent.Clip(p.ClientID, recent.MaxName), Mode: b.Mode(), Cause: found.cause}
	r := v.rows.Add(b.TopicID, key, int64(found.records), now.UnixMilli())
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

func (v *violations) of(id kafka.TopicID) schemaapi.Violations {
	rows, unlisted := v.rows.Of(id)
	out := schemaapi.Violations{SinceMs: v.since.UnixMilli(), Unlisted: unlisted}
	for _, r := range rows {
		out.Violations = append(out.Violations, schemaapi.Violation{ViolationKey: r.Key, Records: r.Records,
			FirstMs: r.FirstMs, LastMs: r.LastMs, Host: r.Host, Reason: r.Reason})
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
		}
	}
	v.rows.Prune(math.MinInt64, func(id kafka.TopicID) bool { return im.ByID[id] != nil })
}
