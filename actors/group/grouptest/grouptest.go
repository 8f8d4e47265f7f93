package grouptest

import (
	"bytes"
	"encoding/base64"
	"maps"
	"reflect"
	"slices"
	"testing"

	"chronik/protocol/kafka"
)

// Topics are the topics of a cluster. The id of a topic is its name.
type Topics struct {
	Sizes   map[string]int
	Changes int64
}

// IDOf returns the id of a topic.
func IDOf(name string) (id kafka.TopicID) {
	copy(id[:], name)
	return id
}

// Topic finds a topic by name.
func (t *Topics) Topic(name string) (kafka.TopicID, int, bool) {
	n, ok := t.Sizes[name]
	return IDOf(name), n, ok
}

// Name finds a topic by id.
func (t *Topics) Name(id kafka.TopicID) (string, int, bool) {
	for name, n := range t.Sizes {
		if IDOf(name) == id {
			return name, n, true
		}
	}
	return "", 0, false
}

// StoredAs returns the id, since no topic is a mirror.
func (t *Topics) StoredAs(id kafka.TopicID) kafka.TopicID { return id }

// Mark returns 0, since the order of creation is not kept.
func (t *Topics) Mark() int64 { return 0 }

// NamesSince lists all topics.
func (t *Topics) NamesSince(int64) []string { return slices.Collect(maps.Keys(t.Sizes)) }

// Version rises with every change.
func (t *Topics) Version() int64 { return t.Changes }

// With returns the topics after one has been created or changed to have this number of partitions.
func (t *Topics) With(name string, partitions int) *Topics {
	next := &Topics{Sizes: maps.Clone(t.Sizes), Changes: t.Changes + 1}
	next.Sizes[name] = partitions
	return next
}

// Record is a record that Kafka wrote: a name for it, then key and value in base64. The value of a
// tombstone is empty.
type Record [3]string

// Bytes returns the decoded key and value.
func (r Record) Bytes() (key, value []byte) {
	key, _ = base64.StdEncoding.DecodeString(r[1])
	if r[2] != "" {
		value, _ = base64.StdEncoding.DecodeString(r[2])
	}
	return key, value
}

// Fuzz tests a decoder of records with arbitrary bytes: it must return, and what it has decoded must be the
// same after it was encoded and decoded again. take compares the two.
func Fuzz[F any](f *testing.F, records []Record, known func(kind int16) bool, encode func(f F, group string) (key, value []byte),
	decode func(key, value []byte) (string, F, error), take func(was, again F) bool) {
	for _, r := range records {
		key, value := r.Bytes()
		f.Add(key, value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if len(key) < 2 || !known(int16(key[0])<<8|int16(key[1])) {
			return
		}
		group, fact, err := decode(key, value)
		if err != nil {
			return
		}
		k, v := encode(fact, group)
		if g, again, err := decode(k, v); err != nil || g != group || !take(fact, again) {
			t.Fatalf("%v: %+v", err, again)
		}
	})
}

// Kafkas checks that facts of group "g" are encoded exactly like Kafka's records and decoded from them, and
// that records that are cut short or have extra bytes are rejected.
func Kafkas[F any](t *testing.T, records []Record, facts []F, encode func(f F, group string) (key, value []byte), decode func(key, value []byte) (string, F, error)) {
	t.Helper()
	if len(records) != len(facts) {
		t.Fatalf("%d facts and %d records", len(facts), len(records))
	}
	for i, f := range facts {
		name := records[i][0]
		key, value := records[i].Bytes()
		if k, v := encode(f, "g"); !bytes.Equal(k, key) || !bytes.Equal(v, value) {
			t.Errorf("%s: %x %x, Kafka's is %x %x", name, k, v, key, value)
		}
		group, again, err := decode(key, value)
		if err != nil || group != "g" || !reflect.DeepEqual(again, f) {
			t.Errorf("%s: %v, %+v", name, err, again)
		}
		for n := range value {
			if _, _, err := decode(key, value[:n:n]); err == nil {
				t.Errorf("%s, cut to %d bytes, is taken", name, n)
			}
		}
		if _, _, err := decode(key, append(bytes.Clone(value), 0)); value != nil && err == nil {
			t.Errorf("%s with a byte too many is taken", name)
		}
	}
}
