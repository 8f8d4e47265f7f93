package schema

import "testing"

// RandomVersion returns a random schema with some valid payloads, or nil. The changed one of a seed is similar to the other.
func RandomVersion(t *testing.T, seed int, changed bool) (s *Schema, payloads [][]byte) {
	g, d := generators[seed%len(generators)], newDice(seed, changed)
	s, err := Parse(define(g.typ, g.schema(d)), nil)
	if err != nil {
		return nil, nil
	}
	generate := g.payloads(t, s)
	for range 8 {
		if payload := generate(d); s.Validate(nil, payload) == nil {
			payloads = append(payloads, payload)
		}
	}
	return s, payloads
}
