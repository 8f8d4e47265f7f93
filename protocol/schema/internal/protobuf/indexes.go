package protobuf

import (
	"cmp"
	"slices"
	"strings"

	"chronik/protocol/schema/internal/verdict"
)

const (
	maxCandidates = 16 // messages that one path of indexes may mean
	useTopLevel   = "clients number the messages beside a map differently, so declare the record's type at the top level"
)

// candidates returns the messages that a producer may mean by the indexes; there is at least one.
// A map's entry takes an index among the nested messages, but some clients skip it, and printing or normalizing
// moves it. Only the order of the declared messages is certain.
func (s *Schema) candidates(indexes []int) ([]*message, *verdict.PayloadError) {
	if len(s.top) == 0 {
		return nil, verdict.Errorf("the schema declares no message")
	}
	if len(indexes) == 0 {
		return s.top[:1], nil
	}
	found := window(s.top, indexes[0], 0)
	for _, i := range indexes[1:] {
		parents := found
		found = nil
		for _, m := range parents {
			next := window(m.nested, i, m.maps)
			if len(found)+len(next) > maxCandidates {
				return nil, verdict.Errorf("the indexes may mean more than %d messages; %s", maxCandidates, useTopLevel)
			}
			if found == nil {
				found = slices.Clip(next)
			} else {
				found = append(found, next...)
			}
		}
	}
	if len(found) == 0 {
		return nil, noMessage(indexes)
	}
	return found, nil
}

// window returns the declared messages that can have index i when the given number of map entry types are interleaved with them.
func window(declared []*message, i, maps int) []*message {
	if i < 0 || i >= len(declared)+maps {
		return nil
	}
	return declared[max(0, i-maps):min(i+1, len(declared))]
}

func noMessage(indexes []int) *verdict.PayloadError {
	return verdict.Errorf("the schema has no message at indexes %v", slices.Clone(indexes))
}

// message is the inverse of MessageIndexes: among several candidates, it follows the canonical text.
func (s *Schema) message(indexes []int) (*message, *verdict.PayloadError) {
	found, err := s.candidates(indexes)
	for _, m := range found {
		if len(found) == 1 || slices.Equal(m.indexes(), indexes) {
			return m, nil
		}
	}
	return nil, cmp.Or(err, noMessage(indexes))
}

// writers narrows several candidates to those that the payload fits, preferring those that declare all its fields.
func (s *Schema) writers(indexes []int, payload []byte) ([]*message, *verdict.PayloadError) {
	found, err := s.candidates(indexes)
	if len(found) < 2 {
		return found, err
	}
	var exact, partial []*message
	for _, m := range found {
		var v validator
		switch _, invalid := v.message(m, nil, payload, 0); {
		case invalid != nil:
			err = invalid
		case v.unknown:
			partial = append(partial, m)
		default:
			exact = append(exact, m)
		}
	}
	switch {
	case len(exact) > 0:
		return exact, nil
	case len(partial) > 0:
		return partial, nil
	}
	return nil, err
}

// writer returns the message of a payload, or an error if it could be one of several.
func (s *Schema) writer(indexes []int, payload []byte) (*message, *verdict.PayloadError) {
	found, err := s.writers(indexes, payload)
	if err != nil {
		return nil, err
	}
	if len(found) > 1 {
		return nil, verdict.Errorf("the message may be %s; %s", strings.Join(names(found), " or "), useTopLevel)
	}
	return found[0], nil
}

// RecordNames returns the full names of the messages that a producer may mean by the indexes.
func (s *Schema) RecordNames(indexes []int) []string {
	found, _ := s.candidates(indexes)
	return names(found)
}

// PayloadName returns the full name of the message that Decode uses, or "".
func (s *Schema) PayloadName(indexes []int, payload []byte) string {
	m, err := s.writer(indexes, payload)
	if err != nil {
		return ""
	}
	return string(m.desc.FullName())
}

func names(messages []*message) (list []string) {
	for _, m := range messages {
		list = append(list, string(m.desc.FullName()))
	}
	return list
}
