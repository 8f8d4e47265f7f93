package protobuf

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"chronik/protocol/schema/internal/jsontree"
	"chronik/protocol/schema/internal/verdict"
)

// Encode converts JSON to a payload. It accepts what protojson does, and what only Decode writes: unknown fields, and
// well-known types by their fields.
func (s *Schema) Encode(indexes []int, text []byte) (_ []byte, err error) {
	defer recoverLibrary(&err)
	m, failure := s.message(indexes)
	if failure != nil {
		return nil, failure
	}
	tree, err := jsontree.ParseExact(text)
	if err != nil {
		return nil, verdict.Errorf("%v", err)
	}
	if countValues(tree)*s.widest > maxLookups {
		return nil, tooManyValues()
	}
	payload, failure := encoder{s}.marshal(m, tree)
	if failure != nil {
		return nil, failure
	}
	if _, err := new(validator).message(m, nil, payload, 0); err != nil {
		return nil, err
	}
	return payload, nil
}

func countValues(v *jsontree.Value) int {
	n := 1
	for _, item := range v.Items {
		n += countValues(item)
	}
	return n
}

// encoder walks messages, and leaves scalars and the forms of well-known types to protojson.
type encoder struct{ schema *Schema }

func (e encoder) marshal(m *message, v *jsontree.Value) ([]byte, *verdict.PayloadError) {
	value := dynamicpb.NewMessage(m.desc)
	if err := e.message(value, v); err != nil {
		return nil, err
	}
	payload, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.MarshalAppend([]byte{}, value)
	if err != nil {
		return nil, libraryError(err)
	}
	return payload, nil
}

func unmarshalJSON(v *jsontree.Value, into proto.Message) *verdict.PayloadError {
	if err := protojson.Unmarshal(jsontree.Style{}.Append(nil, v), into); err != nil {
		return libraryError(err)
	}
	return nil
}

func expected(what string, v *jsontree.Value) *verdict.PayloadError {
	return verdict.Errorf("expected %s, got %s", what, v.Kind)
}

func (e encoder) message(m protoreflect.Message, v *jsontree.Value) *verdict.PayloadError {
	switch form := e.schema.formOf(m.Descriptor()); {
	case form == anyForm && v.Get(typeKey) != nil:
		return e.packed(m, v)
	case v.Kind == jsontree.Object && form != jsonForm:
		return e.members(m, v.Items)
	case form == objectForm || form == anyForm:
		return expected("an object", v)
	}
	return unmarshalJSON(v, m.Interface())
}

// packed fills an Any.
func (e encoder) packed(m protoreflect.Message, v *jsontree.Value) *verdict.PayloadError {
	url := v.Get(typeKey).Str()
	t := e.schema.messageByURL(url)
	if t == nil {
		return verdict.Errorf(`the schema has no type %.200q; give "type_url", and "value" in base64`, url).In(typeKey)
	}
	content := &jsontree.Value{Kind: jsontree.Object}
	for _, member := range v.Items {
		if member.Name != typeKey {
			content.Items = append(content.Items, member)
		}
	}
	wrapped := len(content.Items) == 1 && content.Items[0].Name == "value"
	switch {
	case wrapped && (t.form != objectForm || t.desc.FullName() == "google.protobuf.Empty"):
		content = content.Items[0]
	case t.form != objectForm:
		return verdict.Errorf(`an Any of %s has only %q and "value"`, t.desc.FullName(), typeKey)
	}
	payload, err := e.marshal(t, content)
	m.Set(m.Descriptor().Fields().ByNumber(1), protoreflect.ValueOfString(url))
	m.Set(m.Descriptor().Fields().ByNumber(2), protoreflect.ValueOfBytes(payload))
	return err
}

func (e encoder) members(m protoreflect.Message, members []*jsontree.Value) *verdict.PayloadError {
	seen := map[protoreflect.FieldNumber]bool{}
	for _, v := range members {
		var err *verdict.PayloadError
		switch f := e.lookUp(m.Descriptor(), v.Name); {
		case v.Name == unknownKey && f == nil:
			err = e.unknown(m, v)
		case f == nil:
			err = verdict.Errorf("unknown field of %s", m.Descriptor().FullName())
		case seen[f.Number()]:
			err = verdict.Errorf("duplicate field %s", f.Name())
		default:
			seen[f.Number()] = true
			err = e.field(m, f, v)
		}
		if err != nil {
			return err.In(v.Name)
		}
	}
	return nil
}

// lookUp returns the field or extension for a JSON key, or nil. A declared name, which Decode writes, takes precedence
// over another field's JSON name.
func (e encoder) lookUp(m protoreflect.MessageDescriptor, key string) protoreflect.FieldDescriptor {
	if name, ok := strings.CutPrefix(key, "["); ok && strings.HasSuffix(name, "]") {
		x, err := fileResolver(e.schema.file).FindExtensionByName(protoreflect.FullName(strings.TrimSuffix(name, "]")))
		if err != nil || x.TypeDescriptor().ContainingMessage().FullName() != m.FullName() {
			return nil
		}
		return x.TypeDescriptor()
	}
	if f := m.Fields().ByTextName(key); f != nil {
		return f
	}
	return m.Fields().ByJSONName(key)
}

func (e encoder) unknown(m protoreflect.Message, v *jsontree.Value) *verdict.PayloadError {
	var raw wrapperspb.BytesValue
	if err := unmarshalJSON(v, &raw); err != nil {
		return err
	}
	// Bytes that are not whole fields would swallow what follows them.
	if _, err := new(validator).message(unknownMessage, nil, raw.Value, 0); err != nil {
		return err
	}
	m.SetUnknown(raw.Value)
	return nil
}

func (e encoder) field(m protoreflect.Message, f protoreflect.FieldDescriptor, v *jsontree.Value) *verdict.PayloadError {
	switch oneof := f.ContainingOneof(); {
	case v.Kind == jsontree.Null && (f.IsList() || !e.schema.holdsNull(f)):
		return nil
	case f.IsMap():
		return e.entries(m.Mutable(f).Map(), f, v)
	case f.IsList():
		return e.list(m.Mutable(f).List(), f, v)
	case oneof != nil && m.WhichOneof(oneof) != nil:
		return verdict.Errorf("oneof %s already has %s", oneof.Name(), m.WhichOneof(oneof).Name())
	}
	value, err := e.value(f, m.NewField(f), v)
	if err == nil {
		m.Set(f, value)
	}
	return err
}

func (e encoder) list(list protoreflect.List, f protoreflect.FieldDescriptor, v *jsontree.Value) *verdict.PayloadError {
	if v.Kind != jsontree.Array {
		return expected("an array", v)
	}
	for i, item := range v.Items {
		value, err := e.value(f, list.NewElement(), item)
		if err != nil {
			return err.At(i)
		}
		list.Append(value)
	}
	return nil
}

func (e encoder) entries(entries protoreflect.Map, f protoreflect.FieldDescriptor, v *jsontree.Value) *verdict.PayloadError {
	if v.Kind != jsontree.Object {
		return expected("an object", v)
	}
	for _, item := range v.Items {
		key, err := mapKey(f.MapKey(), item.Name)
		if err != nil || entries.Has(key.MapKey()) {
			return verdict.Errorf("invalid or duplicate key of %s", typeName(f)).In(item.Name)
		}
		value, failure := e.value(f.MapValue(), entries.NewValue(), item)
		if failure != nil {
			return failure.In(item.Name)
		}
		entries.Set(key.MapKey(), value)
	}
	return nil
}

func mapKey(f protoreflect.FieldDescriptor, text string) (protoreflect.Value, error) {
	switch f.Default().Interface().(type) {
	case bool:
		if text != "true" && text != "false" {
			return protoreflect.Value{}, strconv.ErrSyntax
		}
		return protoreflect.ValueOfBool(text == "true"), nil
	case int32:
		n, err := strconv.ParseInt(text, 10, 32)
		return protoreflect.ValueOfInt32(int32(n)), err
	case int64:
		n, err := strconv.ParseInt(text, 10, 64)
		return protoreflect.ValueOfInt64(n), err
	case uint32:
		n, err := strconv.ParseUint(text, 10, 32)
		return protoreflect.ValueOfUint32(uint32(n)), err
	case uint64:
		n, err := strconv.ParseUint(text, 10, 64)
		return protoreflect.ValueOfUint64(n), err
	}
	return protoreflect.ValueOfString(text), nil
}

// value converts one value of a field, given an empty one.
func (e encoder) value(f protoreflect.FieldDescriptor, empty protoreflect.Value, v *jsontree.Value) (protoreflect.Value, *verdict.PayloadError) {
	var wrapper proto.Message
	switch empty.Interface().(type) {
	case protoreflect.Message:
		return empty, e.message(empty.Message(), v)
	case protoreflect.EnumNumber:
		return e.enum(f, v)
	case bool:
		wrapper = &wrapperspb.BoolValue{}
	case int32:
		wrapper = &wrapperspb.Int32Value{}
	case int64:
		wrapper = &wrapperspb.Int64Value{}
	case uint32:
		wrapper = &wrapperspb.UInt32Value{}
	case uint64:
		wrapper = &wrapperspb.UInt64Value{}
	case float32:
		wrapper = &wrapperspb.FloatValue{}
	case float64:
		wrapper = &wrapperspb.DoubleValue{}
	case string:
		wrapper = &wrapperspb.StringValue{}
	default:
		wrapper = &wrapperspb.BytesValue{}
	}
	if unmarshalJSON(v, wrapper) != nil {
		return empty, invalidValue(f, v)
	}
	m := wrapper.ProtoReflect()
	return m.Get(m.Descriptor().Fields().Get(0)), nil
}

func invalidValue(f protoreflect.FieldDescriptor, v *jsontree.Value) *verdict.PayloadError {
	return verdict.Errorf("invalid value for %s: %.60s", typeName(f), jsontree.Style{}.Append(nil, v))
}

func (e encoder) enum(f protoreflect.FieldDescriptor, v *jsontree.Value) (protoreflect.Value, *verdict.PayloadError) {
	var number wrapperspb.Int32Value
	switch named := f.Enum().Values().ByName(protoreflect.Name(v.Str())); {
	case named != nil:
		return protoreflect.ValueOfEnum(named.Number()), nil
	case v.Kind == jsontree.Null && e.schema.holdsNull(f):
	case v.Kind != jsontree.Number || unmarshalJSON(v, &number) != nil:
		return protoreflect.Value{}, invalidValue(f, v)
	}
	return protoreflect.ValueOfEnum(protoreflect.EnumNumber(number.Value)), nil
}
