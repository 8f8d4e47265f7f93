package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math/bits"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// ResentHeader marks a record that was sent again. Its value is the group that failed to process it, so that other groups
// can skip it.
const ResentHeader = "__dlq.resent.group"

const (
	// Letters are sent and recorded in the ledger in chunks of this size, so a crash duplicates at most one chunk.
	resendChunkLetters, resendChunkBytes = 500, 4 << 20
	// duplicateWindow is the number of sent letters that are remembered to detect duplicates.
	duplicateWindow = 100_000
	// clockSkew is how many milliseconds a record's timestamp may be ahead of that of its letter.
	clockSkew = 60_000
	// namedProblems is the number of skipped letters that a result names.
	namedProblems = 20
	// zstdBetter is the level zstd.SpeedBetterCompression.
	zstdBetter = 3
)

// ResendRequest selects dead letters, and says where their records go.
type ResendRequest struct {
	Group string `json:"group"`
	// Queue is the dead-letter topic; by default the group's.
	Queue string `json:"dead_letter_topic"`
	// Topic is the one whose records have failed. It must come from the user, since a letter may be forged.
	Topic string `json:"topic"`
	// To is the target; by default Topic, unless that is compacted. A plan has it filled in.
	To string `json:"to"`
	// Only selects single letters; empty: all.
	Only []LetterID `json:"only,omitempty"`
	// UseCopies sends a letter's own key and value if its record has expired or differs. Nothing can verify them.
	UseCopies bool `json:"use_copies"`
	// IgnoreTopicID accepts letters about an earlier topic of this name, as when Topic was restored from a backup.
	IgnoreTopicID bool `json:"ignore_topic_id"`
	// Again includes the letters that were sent before.
	Again bool `json:"again"`
	// Timeout bounds each request; 0 means 30 seconds.
	Timeout time.Duration `json:"-"`
}

// ResendPlan says what a resend will do, or has done. Each selected letter is in one of Send, Before, Duplicates and Skipped.
type ResendPlan struct {
	ResendRequest
	// Ends holds the end offset of each partition of the dead-letter topic at planning time. Resend stops there, so it does
	// not pick up the new letter of a record that fails again.
	Ends []int64 `json:"ends"`
	// Send counts the records to send. Copies counts those taken from the copy in the letter instead of from the source
	// topic.
	Send       int64 `json:"send"`
	Copies     int64 `json:"copies"`
	Before     int64 `json:"sent_before"`
	Duplicates int64 `json:"duplicates"`
	Skipped    int64 `json:"skipped"`
	// Unverified counts the records in Send that neither a copy nor a topic id proves to be the ones that have failed.
	Unverified int64 `json:"unverified"`
	// OtherTopics counts the group's letters that name another topic.
	OtherTopics int64 `json:"other_topics"`
	// Problems has the reasons for the first skipped letters.
	Problems []LetterProblem `json:"problems"`
	Warnings []string        `json:"warnings"`
	// Notices say why letters may be missing. Unlike Warnings, they matter even if there is nothing to send.
	Notices []string `json:"notices,omitempty"`
}

// LetterProblem says why a letter is skipped. A later run tries it again.
type LetterProblem struct {
	LetterID
	Problem string `json:"problem"`
	// CopyUsable is set if the letter would be sent with UseCopies.
	CopyUsable bool `json:"copy_usable"`
}

// resender is one scan of a dead-letter topic.
type resender struct {
	*ResendPlan
	client *Client
	queue  *logReader
	source *logReader // nil if the topic does not exist
	// written holds the source's spans including open transactions and delayed records.
	written map[TopicPartition]span
	// unread counts, by source partition, the letters since a read began to fail.
	unread map[int32]int
	// producer and ledger are nil while planning.
	producer *kgo.Client
	ledger   *transactionWriter
	// ledgerWorks is set once this run has written to the ledger.
	ledgerWorks bool

	selected map[LetterID]bool // the letters in Only; true once found
	seed     maphash.Seed
	sent     map[letterIdentity]bool // this run only, because the topic may have been recreated between runs

	key        ledgerKey
	ranges     rangeBuilder
	chunk      []*queuedLetter
	chunkBytes int
}

// letterIdentity is the deduplication key: two letters about the same record have the same identity.
type letterIdentity struct {
	partition  int32
	offset     int64
	topicID    uint64 // hashed
	key, value uint64 // hashes of the copy
}

// queuedLetter is a letter whose state is not yet in the ledger.
type queuedLetter struct {
	LetterID
	timestamp  int64
	identity   letterIdentity
	record     *kgo.Record // to send, or nil
	partition  *int32      // of that record, or nil to go by its key
	fromCopy   bool
	unverified bool
	duplicate  bool
	before     bool // an earlier run has sent it
	sent       bool
}

// PlanResend reads the letters and their records. It changes nothing.
func (svc *DeadLetterService) PlanResend(ctx context.Context, req ResendRequest) (*ResendPlan, error) {
	r, err := svc.newResender(ctx, req)
	if err != nil {
		return nil, err
	}
	for partition := range int32(len(r.queue.spans)) {
		r.Ends = append(r.Ends, r.queue.span(partition).end)
	}
	if err := r.scan(ctx); err != nil {
		return nil, err
	}
	for _, id := range req.Only {
		if !r.selected[id] {
			return nil, r.notFound("topic %q has no letter %s of group %q about topic %q", r.Queue, id, r.Group, r.Topic)
		}
	}
	if r.source == nil && r.Send+r.Before+r.Skipped == 0 {
		return nil, r.notFound("topic %q does not exist, and no letter of group %q names it", r.Topic, r.Group)
	}
	if r.Send+r.Duplicates > 0 {
		if _, err := svc.missingLedger(ctx, r.Queue, r.Timeout); err != nil {
			return nil, err
		}
	}
	return r.ResendPlan, nil
}

// notFound returns an error about a missing letter, with the notices that may explain it.
func (r *resender) notFound(format string, args ...any) error {
	texts := append([]string{fmt.Sprintf(format, args...)}, r.Notices...)
	return fail(ErrNotFound, "%s", strings.Join(texts, "; "))
}

// Resend sends the records of a plan's letters, at least once. It takes only the request and Ends from the plan. With an
// error, a non-nil result reports the progress made.
func (svc *DeadLetterService) Resend(ctx context.Context, plan *ResendPlan) (*ResendPlan, error) {
	r, err := svc.newResender(ctx, plan.ResendRequest)
	if err != nil {
		return nil, err
	}
	r.Ends = list(plan.Ends)
	if r.ledger, err = svc.openResendLedger(ctx, r.Queue, r.Timeout); err != nil {
		return nil, err
	}
	defer r.ledger.close(ctx)
	if r.producer, err = svc.client.clone(kgo.RecordPartitioner(partitioner{})); err != nil {
		return nil, err
	}
	defer r.producer.Close()
	return r.ResendPlan, r.scan(ctx)
}

func (svc *DeadLetterService) newResender(ctx context.Context, req ResendRequest) (_ *resender, err error) {
	if req.Topic == "" {
		return nil, fail(ErrInvalid, "name the topic whose records have failed")
	}
	if !utf8.ValidString(req.Group) { // the ledger's JSON would change it
		return nil, fail(ErrInvalid, "the group's name is not UTF-8")
	}
	req.Timeout = cmp.Or(req.Timeout, requestTimeout)
	r := &resender{ResendPlan: &ResendPlan{ResendRequest: req, Problems: []LetterProblem{}, Warnings: []string{}}, client: svc.client,
		selected: map[LetterID]bool{}, seed: maphash.MakeSeed(), sent: map[letterIdentity]bool{}, unread: map[int32]int{}}
	for _, id := range req.Only {
		r.selected[id] = false
	}
	if r.queue, err = svc.openQueue(ctx, req.Group, req.Queue, req.Timeout); err != nil {
		return nil, err
	}
	r.Queue, r.To = r.queue.topic.Topic, cmp.Or(req.To, req.Topic)
	r.Notices = svc.queueNotices(ctx, req.Group, r.queue)
	if err := r.checkTarget(ctx, req.To != ""); err != nil {
		return nil, err
	}
	r.source, err = svc.client.Records.newLogReader(ctx, req.Topic, readCommitted, req.Timeout)
	if isNotFound(err) {
		return r, nil
	} else if err != nil {
		return nil, err
	}
	uncommitted, err := svc.client.undelayed().Records.newLogReader(ctx, req.Topic, readUncommitted, req.Timeout)
	if err != nil {
		return nil, err
	}
	r.written = uncommitted.spans
	return r, nil
}

func (r *resender) checkTarget(ctx context.Context, named bool) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if r.To == r.Queue || r.To == r.Queue+LedgerSuffix {
		return fail(ErrInvalid, "cannot send dead letters to %q; name another target", r.To)
	}
	if _, err := r.client.Topics.userTopic(ctx, r.To, "send records to"); err != nil {
		return err
	}
	const overwrites = "an old record would replace the newer value of its key"
	read := r.client.Configs.OfTopic
	if named {
		read = r.client.Configs.ofTopicIfAllowed
	}
	switch configs, err := read(ctx, r.To); {
	case err != nil && !named:
		return err
	case compacts(configs) && !named:
		return fail(ErrConflict, "topic %q is compacted, so %s; name another target, or this one to accept that", r.To, overwrites)
	case compacts(configs):
		r.Warnings = append(r.Warnings, fmt.Sprintf("topic %s is compacted, so %s", r.To, overwrites))
	}
	if r.To == r.Topic {
		r.Warnings = append(r.Warnings, fmt.Sprintf("every other reader of topic %s gets these records again, after newer ones; "+
			"to avoid that, send them to a topic that only group %q reads", r.To, r.Group))
	}
	return nil
}

func (r *resender) scan(ctx context.Context) error {
	ledger, err := r.client.DeadLetters.readResendLedger(ctx, r.Queue, r.Group, r.Timeout)
	if err != nil {
		return err
	}
	for i, end := range r.Ends[:min(len(r.Ends), len(r.queue.spans))] {
		partition := int32(i)
		r.key = ledgerKey{r.Group, r.Topic, partition}
		r.ranges = rangeBuilder{old: ledger[TopicPartition{r.Topic, partition}]}
		s := r.queue.span(partition)
		err := r.queue.each(ctx, partition, s.start, min(end, s.end), func(record *batch.Record) error {
			l, ok := parseLetter(r.Group, partition, record)
			switch {
			case !ok:
			case l.Source.Topic != r.Topic:
				r.OtherTopics++
			default:
				return r.add(ctx, &l)
			}
			return nil
		})
		if err == nil {
			err = r.flush(ctx)
		}
		if err != nil {
			return err
		}
	}
	if r.Unverified > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%d of the letters cannot be verified by a copy or by the topic's id; "+
			"if topic %s was deleted and created again since they were written, they name the wrong records", r.Unverified, r.Topic))
	}
	return nil
}

// add decides what becomes of a letter, and puts it into the chunk.
func (r *resender) add(ctx context.Context, l *DeadLetter) error {
	q := &queuedLetter{LetterID: l.LetterID, timestamp: l.Timestamp, before: r.ranges.old.covers(l),
		identity: letterIdentity{l.Source.Partition, l.SourceOffset, maphash.String(r.seed, l.topicID),
			maphash.Bytes(r.seed, l.Key), maphash.Bytes(r.seed, l.Value)}}
	r.chunk = append(r.chunk, q)
	_, named := r.selected[l.LetterID]
	if named {
		r.selected[l.LetterID] = true
	}
	selected := named || len(r.Only) == 0
	switch {
	case q.before && (!r.Again || !selected):
		if selected {
			r.Before++
		}
	case selected:
		if err := r.resolve(ctx, l, q); err != nil {
			return err
		}
	}
	if len(r.chunk) < resendChunkLetters && r.chunkBytes < resendChunkBytes {
		return nil
	}
	return r.flush(ctx)
}

// resolve finds the record to send for a letter. A letter is only a hint: the record comes from its topic.
func (r *resender) resolve(ctx context.Context, l *DeadLetter, q *queuedLetter) error {
	if r.sent[q.identity] {
		q.duplicate = true
		return nil
	}
	original, problem, err := r.original(ctx, l)
	if err != nil {
		return err
	}
	switch {
	case original != nil:
	case problem.CopyUsable && r.UseCopies:
		original, q.fromCopy = &batch.Record{Key: l.Key, Value: l.Value, Headers: l.headers}, true
	default:
		r.skip(problem)
		return nil
	}
	if _, exists := r.written[l.Source]; exists && r.To == r.Topic {
		q.partition = new(l.Source.Partition)
	}
	q.unverified = !l.hasCopy() && !r.hasSourceID(l)
	q.record = &kgo.Record{Topic: r.To, Key: original.Key, Value: original.Value}
	for _, h := range original.Headers {
		if h.Key != ResentHeader {
			q.record.Headers = append(q.record.Headers, kgo.RecordHeader(h))
		}
	}
	q.record.Headers = append(q.record.Headers, kgo.RecordHeader{Key: ResentHeader, Value: []byte(r.Group)})
	r.chunkBytes += batchOverhead + recordSize(original)
	r.sent[q.identity] = true
	return nil
}

// hasSourceID reports whether a letter has the id of the source topic, which must exist.
func (r *resender) hasSourceID(l *DeadLetter) bool {
	return l.topicID == kafka.TopicID(r.source.topic.ID).String()
}

// original returns the record that a letter names, or why there is none.
func (r *resender) original(ctx context.Context, l *DeadLetter) (*batch.Record, LetterProblem, error) {
	none := func(copyUsable bool, why string) (*batch.Record, LetterProblem, error) {
		return nil, LetterProblem{l.LetterID, fmt.Sprintf("offset %d of %s %s", l.SourceOffset, l.Source, why), copyUsable && l.hasCopy()}, nil
	}
	const recreated = "; the topic was recreated, or the letter is forged"
	if r.source == nil {
		return none(true, "was deleted with its topic")
	}
	switch s := r.source.span(l.Source.Partition); {
	case l.topicID != "" && !r.hasSourceID(l) && !r.IgnoreTopicID:
		return none(true, "was in an earlier topic of this name; if this one was restored from it, use --ignore-topic-id")
	case l.SourceOffset < s.start:
		return none(true, "has expired or was deleted")
	case l.SourceOffset >= r.written[l.Source].end:
		return none(true, "does not exist"+recreated)
	case l.SourceOffset >= s.end:
		return none(false, "is in or behind a delivery delay or an open transaction; try again when that has ended")
	}
	// A failed read may take the whole timeout, so the number of letters between two attempts doubles.
	failures := r.unread[l.Source.Partition]
	r.unread[l.Source.Partition]++
	if bits.OnesCount(uint(failures)) > 1 {
		return none(false, "was not tried, since the records before it cannot be read; select this letter alone")
	}
	record, err := r.source.at(ctx, l.Source.Partition, l.SourceOffset)
	if err == nil || errors.Is(err, kerr.OffsetOutOfRange) {
		delete(r.unread, l.Source.Partition)
	}
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange):
		return none(true, "has expired or was deleted")
	case err != nil && ctx.Err() != nil, errors.Is(err, kerr.TopicAuthorizationFailed):
		return nil, LetterProblem{}, err
	case err != nil: // no copy, since the record may have been aborted
		return nil, LetterProblem{LetterID: l.LetterID, Problem: err.Error()}, nil
	case record == nil:
		return none(false, "was aborted or removed by compaction, or exceeds 16 MiB")
	case l.hasCopy() && (!bytes.Equal(l.Key, record.Key) || !bytes.Equal(l.Value, record.Value)):
		return none(true, "differs from the letter's copy"+recreated)
	case !l.hasCopy() && int64(record.Timestamp) > l.Timestamp+clockSkew:
		if r.hasSourceID(l) { // a partition that loses records keeps its topic id
			return none(false, "is newer than the letter; its producer's clock was ahead, or the partition lost records and reused the offset; "+
				"check the record, and produce it again yourself")
		}
		return none(false, "is newer than the letter"+recreated)
	}
	return record, LetterProblem{}, nil
}

func (r *resender) skip(p LetterProblem) {
	r.Skipped++
	if len(r.Problems) < namedProblems {
		r.Problems = append(r.Problems, p)
	}
}

// flush sends the chunk's records, and then records them in the ledger.
func (r *resender) flush(ctx context.Context) error {
	if len(r.ranges.ranges()) > maxSentRanges {
		return fail(ErrConflict, "partition %d of %q has too many skipped letters between those that were sent; trim its old letters",
			r.key.Partition, r.Queue)
	}
	// Check that the ledger is writable before sending. Otherwise every run would resend the first chunk and then fail.
	if r.ledger != nil && !r.ledgerWorks && r.chunkBytes > 0 {
		if err := writeRanges(ctx, r.ledger, r.key, r.ranges.ranges()); err != nil {
			return fmt.Errorf("nothing was sent, since topic %s cannot record it: %w", r.ledger.id, err)
		}
		r.ledgerWorks = true
	}
	err := r.produce(ctx)
	changed := false
	for _, q := range r.chunk {
		switch {
		case q.duplicate && r.sent[q.identity]:
			r.Duplicates++
			q.sent = true
		case q.duplicate:
			r.skip(LetterProblem{LetterID: q.LetterID, Problem: "it is a duplicate of a letter that was not sent"})
		case q.sent && q.fromCopy:
			r.Send++
			r.Copies++
		case q.sent && q.unverified:
			r.Send++
			r.Unverified++
		case q.sent:
			r.Send++
		}
		changed = changed || q.sent
		r.ranges.add(q.Offset, q.timestamp, q.sent || q.before)
	}
	r.chunk, r.chunkBytes = nil, 0
	if len(r.sent) > duplicateWindow {
		clear(r.sent)
	}
	if r.ledger == nil || !changed {
		return err
	}
	// What was sent is recorded even after an interrupt.
	if errLedger := writeRanges(context.WithoutCancel(ctx), r.ledger, r.key, r.ranges.ranges()); errLedger != nil {
		return fmt.Errorf("the last records were sent, and may be sent again, since topic %s cannot record that: %w", r.ledger.id, errLedger)
	}
	return err
}
