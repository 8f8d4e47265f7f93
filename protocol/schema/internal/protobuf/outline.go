package protobuf

import (
	"slices"

	"chronik/protocol/schema/internal/shape"
)

// Outline returns the type of the payload's message.
func (s *Schema) Outline(indexes []int, payload []byte) (*shape.Outline, error) {
	m, err := s.writer(indexes, payload)
	if err != nil {
		return nil, err
	}
	return m.outline, nil
}

// outlineKey identifies a type. One of its fields is set.
type outlineKey struct {
	message  *message
	repeated *field
	scalar   shape.Kind
}

type outliner struct{ shape.Graph[outlineKey] }

func (s *Schema) buildOutlines() {
	var g outliner
	for queue := slices.Clone(s.top); len(queue) > 0; queue = queue[1:] {
		queue[0].outline = g.message(queue[0])
		queue = append(queue, queue[0].nested...)
	}
	s.memory += g.Finish()
}

func (g *outliner) message(m *message) *shape.Outline {
	if kind := m.kind(); kind != shape.Struct {
		return g.scalar(kind)
	}
	return g.Node(outlineKey{message: m}, func() shape.Outline {
		members := make([]shape.Member, len(m.ordered))
		for i, f := range m.ordered {
			members[i] = shape.Member{Name: f.key, Number: int(f.desc.Number()), Type: g.field(f)}
		}
		return shape.Outline{Kind: shape.Struct, Name: string(m.desc.FullName()), Members: members}
	})
}

func (g *outliner) field(f *field) *shape.Outline {
	if !f.repeated {
		return g.value(f)
	}
	return g.Node(outlineKey{repeated: f}, func() shape.Outline {
		if f.isMap {
			return shape.Outline{Kind: shape.Map, Key: g.value(f.message.ordered[0]), Element: g.value(f.message.ordered[1])}
		}
		return shape.Outline{Kind: shape.List, Element: g.value(f)}
	})
}

func (g *outliner) value(f *field) *shape.Outline {
	if f.message != nil {
		return g.message(f.message)
	}
	return g.scalar(f.scalarKind())
}

func (g *outliner) scalar(kind shape.Kind) *shape.Outline {
	return g.Node(outlineKey{scalar: kind}, func() shape.Outline {
		if kind == shape.Decimal {
			return shape.Outline{Kind: kind, Precision: uint64Digits}
		}
		return shape.Outline{Kind: kind}
	})
}
