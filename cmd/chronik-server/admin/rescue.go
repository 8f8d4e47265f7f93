package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
)

// Rescue finds, exports and replays the committed records that exist only on the old primary, because they had not been
// copied when the mirror was promoted.
type Rescue struct {
	// From is the cluster that holds the records. To is the cluster with the writable target topics, or nil for an export.
	From, To *Client
	// Former, if set, is a cluster that may have received an earlier replay.
	Former *Client
	// Schemas says whether the records' schemas are in the registry of From.
	Schemas bool
	// Overwrite permits a replay into compacted topics. SchemasOnly skips the checks that only a replay of records needs.
	Overwrite, SchemasOnly bool
	// Timeout bounds each step.
	Timeout time.Duration
	// Progress, if set, is told which partition is being read.
	Progress func(TopicPartition)
}

// RescueTopic is the plan for one topic. Its counts leave out what was replayed before.
type RescueTopic struct {
	Topic  string `json:"topic"`
	Target string `json:"target"`
	RescueCounts
	// Surveyed is set if the counts are complete.
	Surveyed   bool               `json:"surveyed"`
	Partitions []*RescuePartition `json:"partitions"`
	// Schemas lists the schema ids that the records use. MissingSchemas lists those that the target lacks, including
	// referenced schemas.
	Schemas        []int32  `json:"schemas"`
	MissingSchemas []int32  `json:"missing_schemas,omitempty"`
	Warnings       []string `json:"warnings"`
	// Problem says why the topic is not rescued.
	Problem string `json:"problem,omitempty"`

	schemas *usedSchemas
	target  rescueTarget
}

// RescueCounts counts committed records. Earlier counts those below the promotion offset: they were copied, but the
// promotion aborted their open transaction on the mirror.
type RescueCounts struct {
	Records       int64 `json:"records"`
	Transactional int64 `json:"transactional"`
	Earlier       int64 `json:"earlier"`
	Bytes         int64 `json:"bytes"`
}

// RescuePartition is the plan for one partition. Earlier replays have covered the offsets from PromotedAt up to ResumesAt.
type RescuePartition struct {
	Partition  int32 `json:"partition"`
	PromotedAt int64 `json:"promoted_at"`
	ResumesAt  int64 `json:"resumes_at"`
	End        int64 `json:"end"`
	RescueCounts

	key  string // in RescueLedger
	tail logTail
}

// rescueTarget describes the topic that a replay writes to.
type rescueTarget struct {
	batchBytes int
	validates  bool
}

// Plan scans the records beyond each topic's promotion offsets, and changes nothing. topics must have been described with
// all their partitions.
func (r *Rescue) Plan(ctx context.Context, topics []admincall.LinkTopicInfo) ([]*RescueTopic, error) {
	replayed := ledger{}
	for _, c := range []*Client{r.To, r.Former} {
		if c == nil {
			continue
		}
		if err := replayed.read(ctx, c, r.Timeout); err != nil && !isNotFound(err) {
			return nil, err
		}
	}
	plan := []*RescueTopic{}
	for _, info := range topics {
		t := &RescueTopic{Topic: info.Name, Target: cmp.Or(info.DivergedFrom, info.Name), Partitions: []*RescuePartition{},
			Schemas: []int32{}, Warnings: []string{}}
		err := r.survey(ctx, t, &info, replayed)
		if err == nil && r.To != nil && t.Records > 0 {
			err = r.checkTarget(ctx, t)
		}
		t.fail(err)
		plan = append(plan, t)
	}
	return plan, ctx.Err()
}

func (t *RescueTopic) fail(err error) {
	if err != nil && t.Problem == "" {
		t.Problem = err.Error()
	}
}

func (t *RescueTopic) warn(format string, args ...any) {
	t.Warnings = append(t.Warnings, fmt.Sprintf(format, args...))
}

// mayHaveTransactions reports whether the topic can share a transaction with another.
func (t *RescueTopic) mayHaveTransactions() bool { return t.Transactional > 0 || !t.Surveyed }

func (r *Rescue) survey(ctx context.Context, t *RescueTopic, info *admincall.LinkTopicInfo, replayed ledger) error {
	detail, err := r.openTails(ctx, t, info, replayed)
	if err != nil {
		return err
	}
	if r.Schemas {
		t.schemas = &usedSchemas{client: r.From, timeout: r.Timeout, topic: t.Topic, target: t.Target}
	}
	for _, p := range t.Partitions {
		at := TopicPartition{t.Topic, p.Partition}
		log := &mirrorCheck{TopicPartition: at, client: r.From, timeout: r.Timeout, topic: detail}
		p.tail.read = func(ctx context.Context, offset int64) (message.LogChunk, error) {
			if r.Progress != nil {
				r.Progress(at)
			}
			return log.retrying("log", log.readMirror)(ctx, offset, true)
		}
		if err := p.tail.survey(ctx, func(b *storedBatch) error { return t.count(ctx, p, b) }); err != nil {
			return fmt.Errorf("partition %d: %w", p.Partition, err)
		}
		if p.tail.start > p.tail.cut {
			t.warn("offsets %d to %d of partition %d have expired or were trimmed", p.tail.cut, p.tail.start-1, p.Partition)
		}
		if p.tail.clipped {
			t.warn("a transaction in partition %d may have begun before the log start, so it may be incomplete", p.Partition)
		}
	}
	t.Surveyed = true
	if t.schemas != nil {
		t.schemas.describe(t)
	}
	return nil
}

// openTails adds each partition to t, with the offset range to rescue. It fails if a partition is still being written, has
// an open transaction, or has no known promotion offset.
func (r *Rescue) openTails(ctx context.Context, t *RescueTopic, info *admincall.LinkTopicInfo, replayed ledger,
) (kadm.TopicDetail, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	detail, err := r.From.topic(ctx, t.Topic)
	if err != nil {
		return detail, err
	}
	parts, _ := selectPartitions(detail, nil)
	stable, err := r.From.undelayed().Records.locate(ctx, parts, End(), readCommitted)
	if err != nil {
		return detail, err
	}
	// Read the high watermarks after the last stable offsets: equal values then prove that no transaction spans them.
	high, err := r.From.undelayed().Records.locate(ctx, parts, End(), readUncommitted)
	if err != nil {
		return detail, err
	}
	for _, at := range parts {
		promotedAt, known := promotionOffset(info, at.Partition)
		if !known {
			return detail, fail(ErrConflict, "the offset at which partition %d was promoted is unknown, as after `recover`; "+
				"compare the topics with `topic consume`", at.Partition)
		}
		if stable[at].end < high[at].end {
			return detail, fail(ErrConflict, "partition %d is still being written, or has an open transaction, at offset %d; "+
				"stop its producers, and repeat the command", at.Partition, stable[at].end)
		}
		p := &RescuePartition{Partition: at.Partition, PromotedAt: promotedAt, End: high[at].end,
			key: fmt.Sprintf("%s/%s/%d/%d", t.Topic, detail.ID, at.Partition, promotedAt)}
		p.ResumesAt = max(promotedAt, replayed[p.key])
		p.tail = logTail{start: stable[at].start, cut: min(p.ResumesAt, p.End), end: p.End}
		t.Partitions = append(t.Partitions, p)
	}
	return detail, nil
}

// promotionOffset returns the first offset that the other cluster has not copied.
func promotionOffset(t *admincall.LinkTopicInfo, partition int32) (offset int64, known bool) {
	p := partitionInfo(t, partition)
	recorded := p.SourceEnd >= 0 || t.Forced // otherwise, End is only where the partition ends now
	if t.DivergedFrom != "" {
		return int64(p.End), p.End == 0 || (p.End > 0 && recorded)
	}
	if int(partition) >= t.PartitionCount || !recorded {
		return 0, true // it was never a mirror
	}
	return int64(p.End), p.End >= 0
}

func (t *RescueTopic) count(ctx context.Context, p *RescuePartition, b *storedBatch) error {
	return p.tail.records(b, func(record *batch.Record) error {
		for _, c := range []*RescueCounts{&t.RescueCounts, &p.RescueCounts} {
			c.Records++
			c.Bytes += int64(recordSize(record))
			if b.Transactional() {
				c.Transactional++
			}
			if int64(record.Offset) < p.PromotedAt {
				c.Earlier++
			}
		}
		if t.schemas == nil {
			return nil
		}
		return t.schemas.note(ctx, record)
	})
}

func recordSize(r *batch.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

func (r *Rescue) checkTarget(ctx context.Context, t *RescueTopic) error {
	step, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	detail, err := r.To.topic(step, t.Target)
	if err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	if m := r.To.Links.Mirrors(step, t.Target)[t.Target]; m != nil {
		return fail(ErrConflict, "the target is read-only: %s", m)
	}
	configs, err := r.To.Configs.OfTopic(step, t.Target)
	if err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	values := map[string]string{}
	for _, c := range configs {
		values[c.Name] = deref(c.Value)
	}
	limit, _ := strconv.Atoi(values["max.message.bytes"])
	t.target = rescueTarget{batchBytes: min(cmp.Or(limit, batchBytes), batchBytes),
		validates: values["confluent.key.schema.validation"] == "true" || values["confluent.value.schema.validation"] == "true"}
	if err := r.carrySchemas(ctx, t, true); err != nil || r.SchemasOnly {
		return err
	}
	if slices.ContainsFunc(t.Partitions, func(p *RescuePartition) bool { return p.Records > 0 && int(p.Partition) >= len(detail.Partitions) }) {
		return fail(ErrConflict, "the target has fewer partitions (%d); add some there, or run %s and produce with --repartition",
			len(detail.Partitions), remedy.ExportRescue.With())
	}
	if len(detail.Partitions) != len(t.Partitions) {
		t.warn("the target has another number of partitions, so a key's newer records may be in another one")
	}
	if values["message.timestamp.type"] == "LogAppendTime" {
		t.warn("the target replaces the timestamps (LogAppendTime)")
	}
	if strings.Contains(values["cleanup.policy"], "compact") {
		const effect = "the target is compacted: a replayed value or tombstone replaces any newer one of its key"
		if !r.Overwrite {
			return fail(ErrConflict, "%s; export the records and choose among them, or add --overwrite", effect)
		}
		t.warn(effect)
	}
	return nil
}

// Export passes the records of a planned topic to write, in order within each partition.
func (t *RescueTopic) Export(ctx context.Context, write func(Record) error) error {
	for _, p := range t.Partitions {
		if p.Records == 0 {
			continue
		}
		err := p.tail.each(ctx, func(b *storedBatch) error {
			return p.tail.records(b, func(r *batch.Record) error {
				out := Record{t.Target, &p.Partition, int64(r.Offset), new(int64(r.Timestamp)), r.Key, r.Value, []Header{}}
				for _, h := range r.Headers {
					out.Headers = append(out.Headers, Header{append(Bytes{}, h.Key...), h.Value})
				}
				return write(out)
			})
		})
		if err != nil {
			return fmt.Errorf("partition %d: %w", p.Partition, err)
		}
	}
	return nil
}
