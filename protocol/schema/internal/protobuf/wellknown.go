package protobuf

import (
	"cmp"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// The keys in a message's JSON that are not fields.
const (
	typeKey    = "@type"
	unknownKey = "@unknown"
)

// form is how a message looks in JSON.
type form uint8

const (
	objectForm    form = iota // an object of its fields
	wrapperForm               // its only field
	timestampForm             // a string
	durationForm              // a string
	maskForm                  // a string
	jsonForm                  // the JSON that it holds
	anyForm                   // its content, with typeKey
)

var wellKnownFiles = []struct {
	protoreflect.FileDescriptor
	form form
}{
	{wrapperspb.File_google_protobuf_wrappers_proto, wrapperForm},
	{timestamppb.File_google_protobuf_timestamp_proto, timestampForm},
	{durationpb.File_google_protobuf_duration_proto, durationForm},
	{fieldmaskpb.File_google_protobuf_field_mask_proto, maskForm},
	{structpb.File_google_protobuf_struct_proto, jsonForm},
	{anypb.File_google_protobuf_any_proto, anyForm},
}

// wellKnownForm returns m's JSON form. It recognizes well-known types by name and fields, not by file: serializers
// register the file of a record's own type as the schema, even if that type is well-known.
func wellKnownForm(m protoreflect.MessageDescriptor) form {
	for _, file := range wellKnownFiles {
		if known := file.Messages().ByName(m.Name()); known != nil && known.FullName() == m.FullName() && sameFields(known, m) {
			return file.form
		}
	}
	return objectForm
}

func inWellKnownFile(m protoreflect.MessageDescriptor) bool {
	for _, file := range wellKnownFiles {
		if file.Path() == m.ParentFile().Path() {
			return true
		}
	}
	return false
}

func sameFields(a, b protoreflect.MessageDescriptor) bool {
	for f := range each(a.Fields()) {
		other := b.Fields().ByNumber(f.Number())
		sameType := other != nil && (other.Message() == nil) == (f.Message() == nil) && typeName(other) == typeName(f)
		if !sameType || other.Cardinality() != f.Cardinality() || other.HasPresence() != f.HasPresence() {
			return false
		}
	}
	return a.Fields().Len() == b.Fields().Len() && b.ExtensionRanges().Len() == 0
}

func (s *Schema) formOf(m protoreflect.MessageDescriptor) form {
	return cmp.Or(s.messages[m.FullName()], unknownMessage).form
}

// holdsNull reports whether JSON's null is a value of the field, and not its absence.
func (s *Schema) holdsNull(f protoreflect.FieldDescriptor) bool {
	if m := f.Message(); m != nil {
		return m.Name() == "Value" && s.formOf(m) == jsonForm
	}
	return f.Enum() != nil && f.Enum().FullName() == "google.protobuf.NullValue"
}
