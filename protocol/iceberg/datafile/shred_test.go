package datafile

import (
	"bytes"
	"math"
	"testing"

	"chronik/protocol/schema"
)

// A value that its column cannot hold would be stored as another one, or make the file unreadable.
func TestShredderRefusesWhatDoesNotFit(t *testing.T) {
	decimal := schema.Shape{Kind: schema.KindDecimal, Precision: 2}
	for i, c := range []struct {
		shape schema.Shape
		visit func(schema.Visitor)
	}{
		{schema.Shape{Kind: schema.KindDate}, func(v schema.Visitor) { v.Int(math.MaxInt32 + 1) }},
		{schema.Shape{Kind: schema.KindString}, func(v schema.Visitor) { v.Bytes([]byte{0xFF}) }},
		{decimal, func(v schema.Visitor) { v.Bytes([]byte{100}) }},
		{decimal, func(v schema.Visitor) { v.Bytes([]byte{256 - 100}) }},
		{decimal, func(v schema.Visitor) { v.Bytes(append([]byte{1}, bytes.Repeat([]byte{0}, 16)...)) }},
	} {
		table, _ := Evolve(BaseSchema(), &c.shape)
		w := NewWriter(table, nil, 1)
		s := &w.values.shredder
		s.start(0)
		s.startPass(0)
		c.visit(s)
		if err := s.finish(nil); err == nil || s.root.columns[0].size() > 0 {
			t.Errorf("case %d was stored: %v", i, err)
		}
	}
}
