package validation

import (
	"time"

	"chronik/actors/registry/registrycall"
	"chronik/protocol/config"
	"chronik/protocol/schema"
)

const (
	maxSchemas = 128      // of a batch
	maxSteps   = 32 << 20 // of a batch
	maxField   = 16 << 20 // bytes of a compressed key or value whose payload is checked
	maxListed  = 100      // record errors of a request, beyond the first of each batch
	// maxUnknown is how many unknown ids a request looks up, beyond the first of each batch. Plain data that begins
	// with byte 0 may seem to have another id in each record.
	maxUnknown = 8

	lookupTimeout = 4 * time.Second
	// checkTimeout is how long after its arrival a request may start a look-up or a batch.
	checkTimeout = 20 * time.Second
	// timeSlice is how long a worker stays with a job, apart from finishing a batch.
	timeSlice = 10 * time.Millisecond
)

var (
	fieldNames  = [2]string{"key", "value"}
	headerNames = [2]string{schema.KeyHeader, schema.ValueHeader}
)

// cache returns a schema that the node has, or nil.
type cache func(registrycall.Key) *registrycall.Entry

// Rules are what a topic demands of its records.
type Rules struct {
	Topic string
	config.Validation
}

func (r *Rules) key(f *schema.Frame) registrycall.Key {
	if f.HasGUID {
		return registrycall.Key{GUID: f.GUID, ID: noID(f.GUID)}
	}
	return registrycall.Key{Context: r.Context, ID: f.ID}
}

// noID returns the ID for a key that names a GUID: -1 for the all-zero GUID, whose key would otherwise mean schema id 0.
func noID(g schema.GUID) int32 {
	if g == (schema.GUID{}) {
		return -1
	}
	return 0
}

// needsIndexes reports whether a field's verdict depends on its Protobuf message.
func (r *Rules) needsIndexes(field int) bool {
	return r.Payload || r.Strategy[field] != config.TopicNameStrategy
}

// subject returns the subject under which a field's schema must be registered, or "" if the strategy needs a record name and
// the schema has none. If the indexes can denote several messages, any of their subjects is accepted.
func (r *Rules) subject(field int, e *registrycall.Entry, indexes []int) (subject string) {
	if r.Strategy[field] == config.TopicNameStrategy {
		return r.Context + r.Topic + "-" + fieldNames[field]
	}
	prefix := r.Context
	if r.Strategy[field] != config.RecordNameStrategy {
		prefix += r.Topic + "-"
	}
	for _, name := range e.Schema.RecordNames(indexes) {
		subject = prefix + name
		if e.LiveIn(subject) {
			break
		}
	}
	return subject
}

// Mode returns off, report or enforce.
func (r *Rules) Mode() string {
	if !r.Enabled() {
		return "off"
	}
	if r.ReportOnly {
		return "report"
	}
	return "enforce"
}
