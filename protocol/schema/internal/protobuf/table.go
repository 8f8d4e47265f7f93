package protobuf

import (
	"slices"

	"github.com/bufbuild/protocompile/protoutil"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"chronik/protocol/schema/internal/shape"
)

// message caches the parts of a descriptor that validation and decoding need, to avoid interface calls.
type message struct {
	desc       protoreflect.MessageDescriptor
	form       form
	imported   bool // from the file of a well-known type
	fields     []*field
	extensions []*field
	dense      []*field // by number, for the low ones
	sparse     map[protowire.Number]*field
	required   []*field
	ordered    []*field   // fields and extensions, by number
	implicit   []int      // the slots of those that are implicit
	nested     []*message // in order, without map entries
	maps       int
	oneofs     int
	shape      *shape.Shape // of a message that a record can name
	shapeErr   error
	outline    *shape.Outline // likewise
}

type field struct {
	wire     protowire.Type
	repeated bool
	utf8     bool
	required int // 1 + its index in message.required, or 0
	message  *message
	desc     protoreflect.FieldDescriptor

	kind     protoreflect.Kind
	implicit bool // it has a value even when absent
	isMap    bool
	slot     int    // its index in message.ordered
	choice   int    // 1 + the index of its oneof, or 0
	key      string // its name in JSON and in shapes
	enum     *enum
}

type enum struct {
	names  map[int32]string // the first name declared for each number
	values int
	first  int32 // the default, which for a closed enum need not be 0
}

// hasUnknown reports whether the sorted spans include an unknown field.
func (m *message) hasUnknown(spans []span) bool {
	return len(spans) > 0 && last(spans).slot == len(m.ordered)
}

func (f *field) name() string { return string(f.desc.Name()) }

func (m *message) field(number protowire.Number) *field {
	if int(number) < len(m.dense) {
		return m.dense[number]
	}
	return m.sparse[number]
}

// table returns the message for d, building it on first use.
func (s *Schema) table(d protoreflect.MessageDescriptor) *message {
	if m := s.messages[d.FullName()]; m != nil {
		return m
	}
	m := &message{desc: d, form: wellKnownForm(d), dense: make([]*field, 8+2*d.Fields().Len()), sparse: map[protowire.Number]*field{}}
	s.messages[d.FullName()] = m
	m.imported, m.oneofs = inWellKnownFile(d), d.Oneofs().Len()
	s.memory += 384 + 160*d.Fields().Len()
	for fd := range each(d.Fields()) {
		m.fields = append(m.fields, s.addField(m, fd))
	}
	for nested := range each(d.Messages()) {
		if nested.IsMapEntry() {
			m.maps++
		} else {
			m.nested = append(m.nested, s.table(nested))
		}
	}
	return m
}

// addAll makes tables for all messages and extensions of a file, since an Any or an extension can bring in any of them.
func (s *Schema) addAll(c container) {
	for d := range each(c.Messages()) {
		s.table(d)
		s.addAll(d)
	}
	for x := range each(c.Extensions()) {
		if x.ContainingMessage().ParentFile().Path() != descriptorFile { // not a custom option
			m := s.table(x.ContainingMessage())
			m.extensions = append(m.extensions, s.addField(m, x))
		}
	}
}

// assignSlots orders the fields, once all extensions are known.
func (m *message) assignSlots() {
	for _, f := range order(true, slices.Concat(m.fields, m.extensions), func(f *field) protowire.Number { return f.desc.Number() }) {
		if m.field(f.desc.Number()) != f { // extensions in different files can share a number
			continue
		}
		f.slot = len(m.ordered)
		m.ordered = append(m.ordered, f)
		f.implicit = !f.desc.HasPresence() && !f.desc.IsExtension()
		if f.implicit {
			m.implicit = append(m.implicit, f.slot)
		}
	}
}

func (s *Schema) enum(d protoreflect.EnumDescriptor) *enum {
	e := s.enums[d.FullName()]
	if e == nil {
		e = &enum{names: map[int32]string{}, values: d.Values().Len()}
		for i := e.values - 1; i >= 0; i-- {
			e.first = int32(d.Values().Get(i).Number())
			e.names[e.first] = string(d.Values().Get(i).Name())
		}
		s.enums[d.FullName()] = e
		s.memory += 256 + 48*e.values
	}
	return e
}

func (s *Schema) addField(m *message, fd protoreflect.FieldDescriptor) *field {
	f := &field{desc: fd, wire: wireType(fd.Kind()), repeated: fd.Cardinality() == protoreflect.Repeated, utf8: needsUTF8(fd)}
	f.kind = fd.Kind()
	f.isMap = fd.IsMap()
	f.key = fd.TextName()
	if oneof := fd.ContainingOneof(); oneof != nil && !fd.HasOptionalKeyword() {
		f.choice = 1 + oneof.Index()
	}
	s.widest = max(s.widest, m.desc.Fields().Len())
	if fd.Enum() != nil {
		f.enum = s.enum(fd.Enum())
		s.widest = max(s.widest, f.enum.values)
	}
	if fd.Message() != nil {
		f.message = s.table(fd.Message())
	}
	if fd.Cardinality() == protoreflect.Required {
		m.required = append(m.required, f)
		f.required = len(m.required)
	}
	if int(fd.Number()) < len(m.dense) {
		m.dense[fd.Number()] = f
	} else {
		m.sparse[fd.Number()] = f
	}
	return f
}

func needsUTF8(f protoreflect.FieldDescriptor) bool {
	if f.Kind() != protoreflect.StringKind {
		return false
	}
	if f.Syntax() != protoreflect.Editions {
		return f.Syntax() == protoreflect.Proto3
	}
	v, err := protoutil.ResolveFeature(f, new(pb.FeatureSet).ProtoReflect().Descriptor().Fields().ByName("utf8_validation"))
	return err != nil || v.Enum() == pb.FeatureSet_VERIFY.Number()
}

func wireType(k protoreflect.Kind) protowire.Type {
	switch k {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}
