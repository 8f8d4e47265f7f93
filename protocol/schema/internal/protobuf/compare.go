package protobuf

import (
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"chronik/protocol/schema/internal/verdict"
)

const useNewNumber = "keep the field as it was, and add one with a new number"

type comparer struct {
	*verdict.Comparison
	reader, writer *Schema
	queue          [][2]*message // reader and writer
	next           int           // in the queue
	seen           map[[2]*message]bool
}

// Compare checks that s reads all data of the writer's schema. Messages match by name, and fields by number.
func (s *Schema) Compare(writer *Schema, into *verdict.Comparison) {
	c := comparer{Comparison: into, reader: s, writer: writer, seen: map[[2]*message]bool{}}
	if r, w := string(s.file.Package()), string(writer.file.Package()); r != w {
		c.Refuse("PACKAGE_CHANGED", "", c.Changed("the package", strconv.Quote(r), strconv.Quote(w)), "keep the package, or use another subject")
		return
	}
	c.declared(writer.file)
	c.drain()
	// Confluent's registry does not look at extensions, so their changes pass, with warnings.
	c.Advise(func() {
		for i := 0; i < len(c.queue) && !c.Exhausted(); i++ {
			c.extensions(c.queue[i][0], c.queue[i][1])
			c.drain()
		}
	})
}

// drain compares the messages that were added to the queue.
func (c *comparer) drain() {
	for ; c.next < len(c.queue); c.next++ {
		if r, w := c.queue[c.next][0], c.queue[c.next][1]; c.Spend(len(r.fields) + len(w.fields) + len(r.extensions)) {
			c.fields(r, w)
			c.oneofs(r, w)
		}
	}
}

func (c *comparer) enqueue(r, w *message) {
	if pair := [2]*message{r, w}; !c.seen[pair] {
		c.seen[pair] = true
		c.queue = append(c.queue, pair)
	}
}

func (c *comparer) declared(in container) {
	for d := range each(in.Messages()) {
		switch r := c.reader.messages[d.FullName()]; {
		case d.IsMapEntry():
		case r == nil:
			c.Refuse("MESSAGE_REMOVED", string(d.FullName()), c.Pick("the message was removed", "the message was added, and the old schema cannot read it"),
				c.Pick("keep it, even if it is unused", "declare it in a referenced schema, or use the level BACKWARD"))
		default:
			c.enqueue(r, c.writer.messages[d.FullName()])
			c.declared(d)
		}
	}
}

func path(f *field) string { return string(f.desc.FullName()) }

func (c *comparer) fields(r, w *message) {
	for _, f := range w.required {
		if r.field(f.desc.Number()) == nil {
			c.required(f, c.Forward)
		}
	}
	for _, f := range r.fields {
		other := w.field(f.desc.Number())
		if other != nil {
			c.field(f, other)
		} else if f.required > 0 {
			c.required(f, !c.Forward)
		}
	}
}

func (c *comparer) extensions(r, w *message) {
	for _, f := range r.extensions {
		if other := w.field(f.desc.Number()); other != nil {
			c.field(f, other)
		}
	}
}

func (c *comparer) required(f *field, added bool) {
	if added {
		c.Refuse("REQUIRED_FIELD_ADDED", path(f), "a required field was added", "make it optional")
	} else {
		c.Refuse("REQUIRED_FIELD_REMOVED", path(f), "a required field was removed", "keep it")
	}
}

// family returns the representative of k's group of wire-compatible types.
func family(k protoreflect.Kind) protoreflect.Kind {
	switch k {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	}
	return k
}

// lossless reports whether type r holds all values of w, which is of its family.
func lossless(r, w protoreflect.Kind) bool {
	switch w {
	case r, protoreflect.BoolKind, protoreflect.StringKind, protoreflect.Sint32Kind:
		return true
	case protoreflect.Int32Kind, protoreflect.EnumKind:
		return r == protoreflect.Int32Kind || r == protoreflect.Int64Kind || r == protoreflect.EnumKind
	}
	return w == protoreflect.Uint32Kind && strings.HasSuffix(r.String(), "64")
}

func typeName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return fmt.Sprintf("map<%s, %s>", typeName(f.MapKey()), typeName(f.MapValue()))
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return f.Kind().String()
}

func (f *field) hasLabel() bool { return f.repeated || f.required > 0 || f.desc.HasOptionalKeyword() }

func (c *comparer) field(r, w *field) {
	at := c.Pick(path(r), path(w))
	retyped := func() string {
		return c.Changed(fmt.Sprintf("the type of field %d", r.desc.Number()), typeName(r.desc), typeName(w.desc))
	}
	switch {
	case (r.message == nil) != (w.message == nil):
		c.Refuse("FIELD_KIND_CHANGED", at, retyped(), useNewNumber)
	case family(r.desc.Kind()) != family(w.desc.Kind()):
		c.Refuse("FIELD_SCALAR_KIND_CHANGED", at, retyped(), useNewNumber)
	case !lossless(r.desc.Kind(), w.desc.Kind()):
		c.Warn("FIELD_TYPE_NARROWED", at, retyped()+", so readers may see other values", useNewNumber)
	case r.utf8 && !w.utf8:
		c.Warn("FIELD_UTF8_REQUIRED", at, "the string must be UTF-8 only in the "+c.Pick("new", "old")+" schema, so readers may fail", useNewNumber)
	case r.message == nil:
	case r.message.desc.FullName() == w.message.desc.FullName() || (r.desc.IsMap() && w.desc.IsMap()):
		c.enqueue(r.message, w.message)
	default:
		c.Refuse("FIELD_NAMED_TYPE_CHANGED", at, retyped(), useNewNumber)
	}
	if r.desc.Cardinality() == w.desc.Cardinality() {
		return
	}
	relabeled := c.Changed("the label", r.desc.Cardinality().String(), w.desc.Cardinality().String())
	switch {
	case r.message == nil && r.wire != protowire.BytesType && r.hasLabel() && w.hasLabel():
		c.Refuse("FIELD_NUMERIC_LABEL_CHANGED", at, relabeled, useNewNumber)
	case w.repeated || r.required > 0:
		c.Warn("FIELD_LABEL_CHANGED", at, relabeled+", so readers may lose values or fail", useNewNumber)
	}
}

// oneof returns the name of the field's declared oneof, or "".
func (f *field) oneof() protoreflect.Name {
	if o := f.desc.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return o.Name()
	}
	return ""
}

// readerOneofs maps each of the writer's oneofs to the reader's of the same name, or else to one that has a member of
// it. A oneof's name is not on the wire, so renaming it changes nothing.
func readerOneofs(r, w *message) map[protoreflect.Name]protoreflect.Name {
	matches := map[protoreflect.Name]protoreflect.Name{}
	for _, f := range r.fields {
		matches[f.oneof()] = f.oneof()
	}
	for _, f := range w.fields {
		other := r.field(f.desc.Number())
		if f.oneof() != "" && other != nil && matches[f.oneof()] == "" {
			matches[f.oneof()] = other.oneof()
		}
	}
	return matches
}

func (c *comparer) oneofs(r, w *message) {
	matches, inWriter := readerOneofs(r, w), map[protoreflect.Name]bool{}
	for _, f := range w.fields {
		name, other := f.oneof(), r.field(f.desc.Number())
		inWriter[name] = true
		stays := other != nil && other.oneof() == matches[name]
		if matches[name] != "" && !stays {
			c.Refuse("ONEOF_FIELD_REMOVED", path(f), fmt.Sprintf("the field was %s oneof %s", c.Pick("removed from", "added to"), name),
				c.Pick("keep it there, and mark it deprecated", "declare it outside the oneof"))
		}
	}
	first := map[protoreflect.Name]*field{} // the writer's first field in each oneof that only the reader has
	for _, f := range r.fields {
		name, other := f.oneof(), w.field(f.desc.Number())
		if name == "" || other == nil || other.oneof() == name {
			continue
		}
		moved := fmt.Sprintf("the field was moved %s oneof %s", c.Pick("into", "out of"), name)
		switch {
		case inWriter[name]:
			c.Refuse("FIELD_MOVED_TO_EXISTING_ONEOF", path(f), moved, useNewNumber)
		case first[name] == nil:
			first[name] = other
		case other.oneof() == "" || other.oneof() != first[name].oneof():
			c.Refuse("MULTIPLE_FIELDS_MOVED_TO_ONEOF", path(f), moved+" together with "+first[name].name(), useNewNumber)
		}
	}
}
