package api

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"chronik/actors/access/gate"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/loglimit"
	"chronik/actors/node/recent"
	"chronik/protocol/acl"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	// problemsKept is how long a problem is listed after its last batch.
	problemsKept = 24 * time.Hour
	// problemPeriod is how often a lasting problem is logged and gets a new reason, and how often the table is pruned.
	problemPeriod = time.Minute
	// schemaReason replaces the reason of a schema violation, which may quote a record.
	schemaReason = "schema validation failed; `chronik-server topic violations` has the details"
)

// problemTable has a node's refused and expired batches. Other batches never touch it. It is safe for concurrent use.
type problemTable struct {
	lines loglimit.Limiter

	mu       sync.Mutex
	rows     recent.Table[admincall.ProblemKey]
	prunedMs int64
}

// problem is one refused or expired batch.
type problem struct {
	topic    *cluster.Topic
	clientID string
	records  int32
	cause    string
	// reason is called at most once per row and problemPeriod, so that a backfill of old records formats no text per batch.
	reason func() string
}

// batchSummary is what is remembered of a batch while its replica has it.
type batchSummary struct {
	records int32
	expired bool // on arrival
	newest  kafka.Timestamp
}

// summarize marks a batch as expired if even its newest record is beyond the retention. Retention goes by the newest
// timestamp, so old records that share a batch with a recent one are safe.
func summarize(h *batch.Header, cfg *config.Topic, o *batch.Options) batchSummary {
	byAge := cfg.Delete && cfg.RetentionMs >= 0 && !o.LogAppendTime && h.MaxTimestamp >= 0
	expired := byAge && int64(o.Now-h.MaxTimestamp) > cfg.RetentionMs
	return batchSummary{records: h.RecordCount, expired: expired, newest: h.MaxTimestamp}
}

// claimedRecords returns the record count in the header of a batch that may be invalid, or 0.
func claimedRecords(raw []byte) int32 {
	if h, ok := batch.ParseHeader(raw); ok && h.Magic == 2 {
		return h.RecordCount
	}
	return 0
}

// faultReason returns the error of a batch's first invalid record, or else that of the batch.
func faultReason(fault *batch.Error, raw []byte, o *batch.Options) string {
	if len(fault.Records) == 0 {
		return fault.Text
	}
	if fault.Code != kerror.InvalidTimestamp {
		return fault.Records[0].Text
	}
	// Kafka's text has only milliseconds, and names no config.
	h, _ := batch.ParseHeader(raw)
	if ahead := int64(h.MaxTimestamp - o.Now); h.MaxTimestamp > o.Now && ahead > o.TimestampAfterMaxMs {
		return fmt.Sprintf("a timestamp is out of range, %d minutes ahead of the broker's clock; send current timestamps in "+
			"milliseconds, or raise message.timestamp.after.max.ms", ahead/time.Minute.Milliseconds())
	}
	return fault.Records[0].Text + "; see message.timestamp.before.max.ms and message.timestamp.after.max.ms"
}

// refusalLevel returns the log level of an error code. listed is false if the code is routine in a healthy cluster, or does
// not mean that the batch was refused.
func refusalLevel(code kerror.Code) (level slog.Level, listed bool) {
	switch code {
	case kerror.NotLeaderOrFollower, kerror.NotCoordinator, kerror.CoordinatorNotAvailable, kerror.CoordinatorLoadInProgress,
		kerror.ConcurrentTransactions, kerror.RequestTimedOut, kerror.NotEnoughReplicasAfterAppend, kerror.DuplicateSequenceNumber:
		return 0, false
	case kerror.NotEnoughReplicas, kerror.KafkaStorageError, kerror.ThrottlingQuotaExceeded, kerror.UnknownTopicOrPartition,
		kerror.OutOfOrderSequenceNumber, kerror.UnknownProducerID: // clients recover from these
		return slog.LevelInfo, true
	}
	return slog.LevelWarn, true
}

// noteRefusal records a refused batch. topic is nil if it is unknown or forbidden; `acl why` lists the latter.
func (c *Client) noteRefusal(topic *cluster.Topic, clientID string, records int32, code kerror.Code, text string) {
	level, listed := refusalLevel(code)
	if topic == nil || !listed {
		return
	}
	reason := func() string { return cmp.Or(text, code.Text()) }
	c.noteProblem(problem{topic, clientID, records, code.String(), reason}, level, "produced batch refused")
}

// NoteSilentRefusal records a replica's refusal of a batch with acks=0, which no call awaits.
func (c *Client) NoteSilentRefusal(r *message.AppendBatchReply) {
	c.noteRefusal(c.Node.View.Image().ByGroup[r.Group].Topic, c.id, r.Records, r.Reason, r.Message)
}

// noteRefusal records the refusal of one of the request's batches.
func (p *produceCall) noteRefusal(topic *cluster.Topic, records int32, code kerror.Code, text string) {
	p.Client.noteRefusal(topic, p.Header.ClientID, records, code, text)
}

// noteExpired records a batch that was accepted although it is beyond the retention.
func (p *produceCall) noteExpired(topic *cluster.Topic, b batchSummary) {
	reason := func() string {
		return fmt.Sprintf("the newest timestamp of the batch, %d (%s), is older than retention.ms=%d; send current "+
			"timestamps in milliseconds, or raise the retention", b.newest, time.UnixMilli(int64(b.newest)).UTC().Format(time.RFC3339),
			p.Client.topicConfig(p.im, topic).RetentionMs)
	}
	p.Client.noteProblem(problem{topic, p.Header.ClientID, b.records, admincall.ExpiredOnArrival, reason}, slog.LevelWarn,
		"produced records are older than the retention and may be deleted before they are read")
}

// noteProblem counts a batch. It logs each row once per problemPeriod, within the node's rate limit.
func (c *Client) noteProblem(p problem, level slog.Level, line string) {
	table, e := &c.Shared.problems, c.Node.Env
	row, due := table.add(c, p, e.Clock.Now().UnixMilli())
	if !due {
		return
	}
	if suppressed, ok := table.lines.Allow(e.Clock.Monotonic()); ok {
		e.Log.Log(context.Background(), level, line, "topic", p.topic.Name, "code", row.Key.Cause, "principal", row.Key.Principal,
			"client_id", row.Key.ClientID, "remote", row.Host, "records", row.Records, "error", row.Reason, "suppressed", suppressed)
	}
}

// add returns a copy of the batch's row. due is true for the row's first batch in each problemPeriod.
func (t *problemTable) add(c *Client, p problem, nowMs int64) (_ recent.Row[admincall.ProblemKey], due bool) {
	period := func(ms int64) int64 { return ms / problemPeriod.Milliseconds() }
	key := admincall.ProblemKey{Cause: p.cause, Principal: recent.Clip(c.Principal, recent.MaxName),
		ClientID: recent.Clip(p.clientID, recent.MaxName)}
	t.mu.Lock()
	defer t.mu.Unlock()
	if period(nowMs) != period(t.prunedMs) {
		t.prune(c.Node.View.Image(), nowMs)
	}
	before := t.rows.Find(p.topic.ID, key)
	if before == nil {
		key.ClientID = strings.Clone(key.ClientID)
	}
	due = before == nil || period(before.LastMs) != period(nowMs)
	row := t.rows.Add(p.topic.ID, key, int64(max(p.records, 1)), nowMs)
	if due {
		row.Host = c.Address()
		row.Reason = recent.Clip(p.reason(), recent.MaxReason)
	}
	return *row, due
}

func (t *problemTable) prune(im *cluster.Image, nowMs int64) {
	t.prunedMs = nowMs
	t.rows.Prune(nowMs-problemsKept.Milliseconds(), func(id kafka.TopicID) bool { return im.ByID[id] != nil })
}

func (t *problemTable) of(id kafka.TopicID, im *cluster.Image, nowMs int64) *admincall.Problems {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prune(im, nowMs)
	rows, unlisted := t.rows.Of(id)
	out := &admincall.Problems{Unlisted: unlisted}
	for _, r := range rows {
		out.Problems = append(out.Problems, admincall.Problem{ProblemKey: r.Key, Records: r.Records, FirstMs: r.FirstMs,
			LastMs: r.LastMs, Host: r.Host, Reason: r.Reason})
	}
	return out
}

func produceProblems(c *Call, r *admincall.ProblemsRequest, reply respond[admincall.Problems]) {
	im := c.Image()
	topic := im.Topics[r.Topic]
	if topic == nil {
		reply(nil, extension.Errorf(kerror.UnknownTopicOrPartition, "topic %.255q does not exist", r.Topic))
		return
	}
	out := c.Client.Shared.problems.of(topic.ID, im, c.Now().UnixMilli())
	filter := visibility{call: c}
	if !filter.allows(gate.On(acl.Topic, acl.Read), topic.Name) {
		for i := range out.Problems {
			if p := &out.Problems[i]; p.Principal != c.Client.Principal {
				p.Principal, p.Host = "", ""
			}
		}
	}
	reply(out, filter.stale)
}
