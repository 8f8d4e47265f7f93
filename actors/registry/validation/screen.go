package validation

import (
	"bytes"

	"chronik/protocol/batch"
	"chronik/protocol/schema"
)

// Screen checks ids against the node's cache while batch.Validate reads a batch. It serves one batch at a time.
type Screen struct {
	cached     cache
	inspection batch.Inspection
	rules      Rules
	passed     bool
	accepted   [2][]tag // in this batch
}

// tag is the start of a field or header that decides its verdict: the id or GUID, and perhaps message indexes.
type tag struct {
	bytes    [30]byte
	size     uint8
	inHeader bool
}

// maxTags bounds a Screen's look-ups for one field of a batch.
const maxTags = 32

func newScreen(c cache) *Screen {
	s := &Screen{cached: c}
	s.inspection = batch.Inspection{Headers: headerNames, Head: [2]int{batch.HeaderHead, batch.HeaderHead}, Visit: s.visit}
	return s
}

// Begin returns batch.Options.Inspection for the next batch.
func (s *Screen) Begin(r Rules) *batch.Inspection {
	s.rules, s.passed = r, !r.Payload
	if r.Payload {
		return nil
	}
	for i, checked := range r.Checked {
		s.accepted[i], s.inspection.Known[i] = s.accepted[i][:0], batch.Prefix{}
		if checked {
			s.inspection.Known[i] = batch.PrefixOf(nil)
		}
	}
	return &s.inspection
}

// Passed reports whether the cache sufficed to prove the batch valid. If not, the batch needs a Check.
func (s *Screen) Passed() bool { return s.passed }

func (s *Screen) visit(f *batch.Fields) bool {
	for i, checked := range s.rules.Checked {
		needsLookup := checked && s.passed && f.Data[i] != nil && !s.seen(i, f)
		if !needsLookup {
			continue
		}
		if !s.accept(i, f) {
			s.passed, s.inspection.Known = false, [2]batch.Prefix{}
		}
	}
	return s.passed
}

// schemaIDBytes returns the bytes that begin with a field's schema id or GUID: its header if present, or else its data.
func schemaIDBytes(field int, f *batch.Fields) (b []byte, inHeader bool) {
	if f.Header[field] != nil {
		return f.Header[field], true
	}
	return f.Data[field], false
}

func (s *Screen) seen(field int, f *batch.Fields) bool {
	b, inHeader := schemaIDBytes(field, f)
	for i := range s.accepted[field] {
		if t := &s.accepted[field][i]; t.inHeader == inHeader && bytes.HasPrefix(b, t.bytes[:t.size]) {
			return true
		}
	}
	return false
}

func (s *Screen) accept(field int, f *batch.Fields) bool {
	frame, err := schema.ParseFrame(f.Header[field], f.Data[field])
	if err != nil || len(s.accepted[field]) == maxTags {
		return false
	}
	entry := s.cached(s.rules.key(&frame))
	if entry == nil {
		return false
	}
	format := schema.Avro // has no indexes
	if s.rules.needsIndexes(field) {
		format = entry.Schema.Type()
	}
	indexes, payload, err := frame.Payload(format)
	if err != nil || !entry.LiveIn(s.rules.subject(field, entry, indexes)) {
		return false
	}
	b, inHeader := schemaIDBytes(field, f)
	if !inHeader {
		b = b[:len(b)-len(payload)]
		s.inspection.Known[field] = batch.PrefixOf(b)
	}
	t := tag{inHeader: inHeader}
	t.size = uint8(copy(t.bytes[:], b))
	s.accepted[field] = append(s.accepted[field], t)
	return int(t.size) == len(b)
}
