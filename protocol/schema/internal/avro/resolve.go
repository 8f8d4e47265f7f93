package avro

import (
	"encoding/binary"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// CanRead checks that s decodes this payload of the writer's schema. Unlike in Compare, only the branches and symbols
// that the payload uses count.
func (s *Schema) CanRead(writer *Schema, payload []byte) error {
	if err := writer.Validate(nil, payload); err != nil {
		return err
	}
	if writer.rawBytes() {
		payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
	}
	r := resolver{newCursor(payload), limit.Work{Steps: limit.Comparison + 64*len(payload)}, newDefaults()}
	return r.read(s.root, writer.root).Err()
}

type resolver struct {
	cursor
	limit.Work
	defaults *defaults
}

func (c *resolver) read(r, w *node) *verdict.PayloadError {
	if w.kind == kindUnion {
		i, _ := c.long()
		w = w.branches[i]
	}
	if r.kind == kindUnion {
		r = branch(r, w, &c.Work)
	}
	switch {
	case !c.Spend(len(r.fields) + len(r.aliases)):
		return verdict.Errorf("the schemas are too complex to resolve")
	case !r.matches(w):
		return verdict.Errorf("written as %s, which cannot be read as %s", w, r)
	case r.size != w.size:
		return verdict.Errorf("written with size %d, not %d", w.size, r.size)
	case r.kind == kindRecord:
		return c.record(r, w)
	case r.kind == kindEnum:
		i, _ := c.long()
		if !r.readsSymbol(w.symbols[i]) {
			return verdict.Errorf("%s has neither the symbol %q nor a default", r, w.symbols[i])
		}
		return nil
	case r.elem != nil:
		return c.items(w, 0, func([]byte) *verdict.PayloadError { return c.read(r.elem, w.elem) })
	case r.kind == kindString:
		return c.check(r, 0) // bytes must be UTF-8
	}
	return c.check(w, 0)
}

// branch returns the branch that reads w, or the union itself if there is none.
func branch(union, w *node, work *limit.Work) *node {
	if i, ok := union.index[w.label()]; ok && union.branches[i].kind == w.kind {
		return union.branches[i]
	}
	for _, b := range union.branches {
		if work.Spend(1+len(b.aliases)) && b.matches(w) {
			return b
		}
	}
	return union
}

func (c *resolver) record(r, w *node) *verdict.PayloadError {
	targets := make([]*node, len(w.fields))
	for _, f := range r.fields {
		c.Spend(len(f.aliases))
		switch from := f.sources(w); {
		case len(from) == 1:
			targets[from[0]] = f.typ
		case len(from) > 1:
			return verdict.Errorf("matches several fields by its aliases").In(f.name)
		case f.def == nil:
			return verdict.Errorf("missing from the record, and has no default").In(f.name)
		case !c.defaults.valid(&f):
			return verdict.Errorf("missing from the record, and its default is not a valid %s", f.typ).In(f.name)
		}
	}
	for i, f := range w.fields {
		var err *verdict.PayloadError
		if targets[i] == nil {
			err = c.check(f.typ, 0)
		} else {
			err = c.read(targets[i], f.typ)
		}
		if err != nil {
			return err.In(f.name)
		}
	}
	return nil
}
