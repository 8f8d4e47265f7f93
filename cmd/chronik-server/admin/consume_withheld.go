package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"chronik/cmd/chronik-server/internal/term"
)

// describeWithheld returns a notice of the partitions in which an open transaction ends the read, or "". It compares the
// last stable offsets with the high watermarks, which must have been read first.
func describeWithheld(parts []TopicPartition, stable map[TopicPartition]span, high map[TopicPartition]int64) string {
	var places []string
	for _, p := range parts {
		if end := stable[p].end; end < high[p] {
			name := fmt.Sprint(p.Partition)
			if parts[0].Topic != parts[len(parts)-1].Topic {
				name = p.String()
			}
			places = append(places, fmt.Sprintf("partition %s at offset %d of %d", name, end, high[p]))
		}
	}
	if len(places) == 0 {
		return ""
	}
	if most := 5; len(places) > most {
		places = append(places[:most], fmt.Sprintf("and %d more", len(places)-most))
	}
	return "stopped at an open transaction: " + strings.Join(places, ", ") +
		"; read again when it has ended (see `transaction list`), or add --uncommitted"
}

// describeWaiting returns a notice for each topic with records that the query omits because they are not due yet. r.spans
// must not have been truncated to Query.Until; high may hold later end offsets.
func (r *reader) describeWaiting(ctx context.Context, parts []TopicPartition, high map[TopicPartition]int64) []string {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	ends, err := r.undelayed().Records.askOffsets(ctx, parts, latest, readUncommitted)
	due := func(p TopicPartition) int64 { return max(r.spans[p].end, high[p]) }
	parts = slices.DeleteFunc(slices.Clone(parts), func(p TopicPartition) bool {
		return ends[p].Timestamp <= 0 || ends[p].Offset <= due(p) // the timestamp is the delay
	})
	var from, until map[TopicPartition]span
	if err == nil {
		from, err = r.undelayed().Records.locate(ctx, parts, r.From, readUncommitted)
	}
	if err == nil {
		until, err = r.undelayed().Records.locate(ctx, parts, r.Until, readUncommitted)
	}
	if err != nil {
		return []string{fmt.Sprintf("cannot tell whether delayed records were left out: %v", err)}
	}
	counts, delays := map[string]int64{}, map[string]int64{}
	for _, p := range parts {
		first, end := due(p), until[p].at
		if r.From.absolute() && r.Group == "" {
			first = max(first, from[p].at)
		}
		if r.Until == End() || r.Until.absolute() {
			counts[p.Topic] += max(end-first, 0)
			delays[p.Topic] = ends[p].Timestamp
		}
	}
	var notices []string
	for _, topic := range r.names() {
		if n := counts[topic]; n > 0 {
			notices = append(notices, fmt.Sprintf("left out %s not due yet: topic %q delays delivery by %v; read again later",
				term.Plural(n, "record"), topic, time.Duration(delays[topic])*time.Millisecond))
		}
	}
	return notices
}
