package admin

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/batch"
	"chronik/protocol/config"
)

// shownLetterBytes is the length to which a listing truncates a letter's key, value and reason.
const shownLetterBytes = 1024

// LetterID is the place of a letter in its dead-letter topic.
type LetterID struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

func (id LetterID) String() string {
	return strconv.Itoa(int(id.Partition)) + ":" + strconv.FormatInt(id.Offset, 10)
}

// DeadLetter ("letter" for short) is a record in a dead-letter topic, which describes a record that a share group failed to
// process. Anyone who may write to that topic can forge its contents.
type DeadLetter struct {
	LetterID
	Timestamp    int64          `json:"timestamp"`
	Source       TopicPartition `json:"source"`
	SourceOffset int64          `json:"source_offset"`
	Deliveries   int            `json:"deliveries"` // -1 if unknown
	Reason       string         `json:"reason"`
	// Key and Value are omitted if the letter lacks them. Truncated is set if either was cut short.
	Key       Bytes `json:"key,omitzero"`
	Value     Bytes `json:"value,omitzero"`
	Truncated bool  `json:"truncated,omitempty"`
	// Resent is set if Resend has sent the record, for this letter or for a duplicate.
	Resent bool `json:"resent"`

	topicID string               // of the source; "" if the letter lacks it
	headers []batch.RecordHeader // of the original record
}

func (l *DeadLetter) hasCopy() bool { return l.Key != nil || l.Value != nil }

// parseLetter decodes a dead letter. It returns false if r is not a valid letter of the group.
func parseLetter(group string, partition int32, r *batch.Record) (DeadLetter, bool) {
	header := func(name string) string {
		i := slices.IndexFunc(r.Headers, func(h batch.RecordHeader) bool { return h.Key == "__dlq.errors."+name })
		if i < 0 {
			return ""
		}
		return string(r.Headers[i].Value)
	}
	index, errIndex := strconv.ParseUint(header("partition"), 10, 31)
	offset, errOffset := strconv.ParseUint(header("offset"), 10, 63)
	l := DeadLetter{LetterID: LetterID{partition, int64(r.Offset)}, Timestamp: int64(r.Timestamp), Key: r.Key, Value: r.Value,
		Source: TopicPartition{header("topic"), int32(index)}, SourceOffset: int64(offset), Deliveries: -1, Reason: header("message")}
	l.topicID = header("topic.id")
	l.headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h batch.RecordHeader) bool { return strings.HasPrefix(h.Key, "__dlq.errors.") })
	if n, err := strconv.ParseUint(header("delivery.count"), 10, 15); err == nil {
		l.Deliveries = int(n)
	}
	return l, header("group") == group && errIndex == nil && errOffset == nil && cluster.CheckTopicName(l.Source.Topic) == ""
}

// shorten cuts the letter's texts to shownLetterBytes.
func (l *DeadLetter) shorten() {
	l.headers = nil
	l.Truncated = max(len(l.Key), len(l.Value)) > shownLetterBytes
	l.Key, l.Value = truncateText(l.Key), truncateText(l.Value)
	l.Reason = strings.ToValidUTF8(string(truncateText([]byte(l.Reason))), "?")
}

// truncateText returns a copy of at most the first shownLetterBytes of b, without splitting a UTF-8 sequence.
func truncateText(b []byte) []byte {
	n := min(len(b), shownLetterBytes)
	for n < len(b) && n > shownLetterBytes-utf8.UTFMax && !utf8.RuneStart(b[n]) {
		n--
	}
	return bytes.Clone(b[:n])
}

// LetterQuery selects the dead letters of a group.
type LetterQuery struct {
	Group string
	// Queue is the dead-letter topic; by default the group's.
	Queue string
	// Max is the number of letters to return, the newest ones.
	Max int
	// Last, if positive, limits the search to so many of the newest offsets of each partition.
	Last int64
	// Timeout bounds each request; 0 means 30 seconds.
	Timeout time.Duration
}

// DeadLetterList is the result of a LetterQuery.
type DeadLetterList struct {
	Group string `json:"group"`
	Queue string `json:"dead_letter_topic"`
	// Letters are sorted by time, the newest last.
	Letters []DeadLetter `json:"letters"`
	// Total counts the group's letters. Resent counts the resent ones; if that is unknown, it is -1 and Warning gives the
	// reason.
	Total  int64 `json:"total"`
	Resent int64 `json:"resent"`
	// Other counts the records that are not letters of the group, and Unread the offsets that LetterQuery.Last left out.
	Other   int64  `json:"other"`
	Unread  int64  `json:"unread"`
	Warning string `json:"warning,omitempty"`
	// Notices say why letters may be missing.
	Notices []string `json:"notices,omitempty"`
	// Stuck is nil unless dead letters cannot be written, or that is unknown.
	Stuck *StuckLetters `json:"stuck_letters,omitempty"`
}

// ConfiguredQueue returns the name of a group's dead-letter topic, or "" if it has none.
func (svc *DeadLetterService) ConfiguredQueue(ctx context.Context, group string) (string, error) {
	configs, err := svc.client.Configs.OfResource(ctx, GroupConfigs, group)
	if err != nil {
		return "", err
	}
	return ValuesOf(configs)[config.DeadLetterTopic], nil
}

// openQueue opens a dead-letter topic, by default the group's.
func (svc *DeadLetterService) openQueue(ctx context.Context, group, queue string, timeout time.Duration) (*logReader, error) {
	if queue == "" {
		step, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		configured, err := svc.ConfiguredQueue(step, group)
		if err != nil {
			return nil, err
		}
		queue = configured
	}
	if queue == "" {
		return nil, fail(ErrNotFound, "group %q has no dead-letter topic", group)
	}
	return svc.client.Records.newLogReader(ctx, queue, readCommitted, timeout)
}

// queueNotices says why a reader of a dead-letter topic may miss letters: compaction, a delivery delay or an open transaction.
// It also warns if the topic does not accept letters, provided that the group's config is readable and names the topic.
func (svc *DeadLetterService) queueNotices(ctx context.Context, group string, queue *logReader) (notices []string) {
	ctx, cancel := context.WithTimeout(ctx, queue.timeout)
	defer cancel()
	name := queue.topic.Topic
	configs, _ := svc.client.Configs.ofTopicIfAllowed(ctx, name) // reading letters does not require DescribeConfigs
	if len(configs) > 0 && !acceptsLetters(ValuesOf(configs)) {
		configured, err := svc.ConfiguredQueue(ctx, group)
		if err == nil && configured == name {
			notices = append(notices, stallWarning(name))
		}
	}
	if compacts(configs) {
		notices = append(notices, fmt.Sprintf("topic %q is compacted, so it loses letters; set its cleanup.policy=delete", name))
	}
	// The high watermarks are read first, so that a new letter does not count as withheld.
	parts, _ := selectPartitions(queue.topic, nil)
	high, errHigh := svc.client.Records.listOffsets(ctx, parts, latest, readUncommitted)
	stable, errStable := svc.client.Records.listOffsets(ctx, parts, latest, readCommitted)
	if err := cmp.Or(errHigh, errStable); err != nil {
		return append(notices, fmt.Sprintf("cannot tell whether topic %q withholds letters: %v", name, err))
	}
	var unstable int64
	for _, p := range parts {
		unstable += max(high[p]-stable[p], 0)
	}
	if unstable > 0 {
		notices = append(notices, fmt.Sprintf("left out up to %s in or behind an open transaction in topic %q; read again when it has ended",
			term.Plural(unstable, "record"), name))
	}
	whole := reader{Client: svc.client, Query: Query{Topic: name, From: Start(), Until: End()}, spans: queue.spans}
	return append(notices, whole.describeWaiting(ctx, parts, high)...)
}

// List lists a group's letters. If the group has no dead-letter topic, the error wraps ErrNotFound.
func (svc *DeadLetterService) List(ctx context.Context, q LetterQuery) (*DeadLetterList, error) {
	timeout := cmp.Or(q.Timeout, requestTimeout)
	stuck := svc.Stuck(ctx, q.Group)
	queue, err := svc.openQueue(ctx, q.Group, q.Queue, timeout)
	if err != nil && stuck != nil && stuck.Total > 0 {
		return nil, fmt.Errorf("%w; %s", err, strings.Join(stuck.Lines(), "; "))
	}
	if err != nil {
		return nil, err
	}
	out := &DeadLetterList{Group: q.Group, Queue: queue.topic.Topic, Letters: []DeadLetter{}, Stuck: stuck}
	out.Notices = svc.queueNotices(ctx, q.Group, queue)
	ledger, err := svc.readResendLedger(ctx, out.Queue, q.Group, timeout)
	if err != nil {
		out.Resent, out.Warning = -1, err.Error()
	}
	keepNewest := func() {
		slices.SortStableFunc(out.Letters, func(a, b DeadLetter) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
		out.Letters = slices.Delete(out.Letters, 0, max(len(out.Letters)-q.Max, 0))
	}
	for partition := range int32(len(queue.spans)) {
		s := queue.span(partition)
		if q.Last > 0 {
			s.at = max(s.start, s.end-q.Last)
		}
		out.Unread += s.at - s.start
		err := queue.each(ctx, partition, s.at, s.end, func(r *batch.Record) error {
			l, ok := parseLetter(q.Group, partition, r)
			if !ok {
				out.Other++
				return nil
			}
			out.Total++
			l.Resent = ledger[TopicPartition{l.Source.Topic, partition}].covers(&l)
			if l.Resent {
				out.Resent++
			}
			l.shorten()
			out.Letters = append(out.Letters, l)
			if len(out.Letters) > 2*q.Max {
				keepNewest()
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	keepNewest()
	return out, nil
}
