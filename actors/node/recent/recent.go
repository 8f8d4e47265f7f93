// Package recent counts records by topic and by a key, such as a client and a cause, in bounded memory.
package recent

import (
	"slices"
	"strings"

	"chronik/protocol/kafka"
)

// The limits of a Table, and of the texts in its rows.
const (
	MaxRows      = 1000
	MaxTopicRows = 100
	MaxName      = 255 // bytes of a principal or client id
	MaxReason    = 600 // bytes
)

// Table keeps the most recently updated rows. Its zero value is ready. It is not safe for concurrent use.
type Table[K comparable] struct {
	topics map[kafka.TopicID]*topic[K]
	rows   []*Row[K] // least recently updated first
}

type topic[K comparable] struct {
	rows     map[K]*Row[K]
	unlisted int64 // records of evicted rows
	lastMs   int64
}

// Row counts the records of one key. Host and Reason are for the caller to set.
type Row[K comparable] struct {
	Key             K
	Records         int64
	FirstMs, LastMs int64
	Host, Reason    string

	topic *topic[K]
}

// Find returns a key's row, or nil.
func (t *Table[K]) Find(id kafka.TopicID, key K) *Row[K] {
	if of := t.topics[id]; of != nil {
		return of.rows[key]
	}
	return nil
}

// Add counts records, and returns their row. A new row keeps key, which must not point into a reused buffer.
func (t *Table[K]) Add(id kafka.TopicID, key K, records, nowMs int64) *Row[K] {
	of := t.topics[id]
	if of == nil {
		if t.topics == nil {
			t.topics = map[kafka.TopicID]*topic[K]{}
		}
		of = &topic[K]{rows: map[K]*Row[K]{}}
		t.topics[id] = of
	}
	r := of.rows[key]
	if r == nil {
		t.makeRoom(of)
		r = &Row[K]{Key: key, FirstMs: nowMs, topic: of}
		of.rows[key] = r
	} else {
		i := slices.Index(t.rows, r)
		t.rows = slices.Delete(t.rows, i, i+1)
	}
	t.rows = append(t.rows, r)
	r.Records += records
	r.LastMs = nowMs
	of.lastMs = nowMs
	return r
}

// makeRoom evicts the least recently updated row if the topic or the table has reached its limit.
func (t *Table[K]) makeRoom(of *topic[K]) {
	i := 0
	if len(of.rows) >= MaxTopicRows {
		i = slices.IndexFunc(t.rows, func(r *Row[K]) bool { return r.topic == of })
	} else if len(t.rows) < MaxRows {
		return
	}
	r := t.rows[i]
	r.topic.unlisted += r.Records
	delete(r.topic.rows, r.Key)
	t.rows = slices.Delete(t.rows, i, i+1)
}

// Of returns copies of a topic's rows, least recently updated first, and the number of records in its evicted rows.
func (t *Table[K]) Of(id kafka.TopicID) (rows []Row[K], unlisted int64) {
	of := t.topics[id]
	if of == nil {
		return nil, 0
	}
	for _, r := range t.rows {
		if r.topic == of {
			rows = append(rows, *r)
		}
	}
	return rows, of.unlisted
}

// Len returns the number of rows.
func (t *Table[K]) Len() int { return len(t.rows) }

// Prune forgets the rows that were last updated before sinceMs, and the topics that are as old or no longer exist.
func (t *Table[K]) Prune(sinceMs int64, exists func(kafka.TopicID) bool) {
	for id, of := range t.topics {
		if of.lastMs < sinceMs || !exists(id) {
			clear(of.rows)
			delete(t.topics, id)
		}
	}
	t.rows = slices.DeleteFunc(t.rows, func(r *Row[K]) bool {
		if r.LastMs < sinceMs {
			delete(r.topic.rows, r.Key)
		}
		return r.topic.rows[r.Key] == nil
	})
}

// Clip shortens a text to about n bytes of valid UTF-8. A shortened result is a copy, so it does not keep the original alive.
func Clip(text string, n int) string {
	if len(text) > n {
		text = text[:n] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}
