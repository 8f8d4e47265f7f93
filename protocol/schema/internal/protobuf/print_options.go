package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"chronik/protocol/schema/internal/limit"
)

func bracket(options []string) string {
	if len(options) == 0 {
		return ""
	}
	return " [" + strings.Join(options, ", ") + "]"
}

// quote differs from strconv.Quote in not depending on the Unicode version.
func quote(s string) string {
	b, text := []byte{'"'}, utf8.ValidString(s)
	for _, c := range []byte(s) {
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ' || c == 0x7f || (c > 0x7f && !text):
			b = fmt.Appendf(b, `\%03o`, c)
		default:
			b = append(b, c)
		}
	}
	return string(append(b, '"'))
}

func floatText(f float64, bits int) string {
	s := strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(f, 'g', -1, bits), "+"))
	if !strings.ContainsAny(s, ".en") {
		s += ".0"
	}
	return s
}

func (p *printer) fieldOptions(f *pb.FieldDescriptorProto) []string {
	var list []string
	if f.DefaultValue != nil {
		v := f.GetDefaultValue()
		switch t := typeText(f); t {
		case "string":
			v = quote(v)
		case "bytes":
			v = `"` + v + `"` // descriptors have it escaped
		case "float", "double":
			bits := map[string]int{"float": 32, "double": 64}[t]
			if x, err := strconv.ParseFloat(v, bits); err == nil {
				v = floatText(x, bits)
			}
		}
		list = append(list, "default = "+v)
	}
	if f.JsonName != nil && f.GetJsonName() != camelCase(f.GetName()) {
		list = append(list, "json_name = "+quote(f.GetJsonName()))
	}
	return append(list, p.options(f.Options)...)
}

// options returns "name = value" for each option: known ones by number, then unknown ones as written.
func (p *printer) options(options proto.Message) []string {
	m := options.ProtoReflect()
	if !m.IsValid() {
		return nil
	}
	// A descriptor has custom options as unknown fields.
	if b, err := (proto.MarshalOptions{AllowPartial: true}).Marshal(options); err == nil {
		resolved := m.New()
		if (proto.UnmarshalOptions{Resolver: p.resolver, AllowPartial: true, RecursionLimit: limit.Depth}).Unmarshal(b, resolved.Interface()) == nil {
			m = resolved
		}
	}
	var known, unknown []string
	for _, f := range setFields(m) {
		name := string(f.Name())
		if f.IsExtension() {
			name = "(." + string(f.FullName()) + ")"
		}
		switch name {
		case "map_entry":
		case "uninterpreted_option":
			for v := range each(m.Get(f).List()) {
				o := v.Message().Interface().(*pb.UninterpretedOption)
				unknown = append(unknown, optionName(o)+" = "+optionValue(o))
			}
		default:
			for _, v := range p.valueTexts(f, m.Get(f)) {
				known = append(known, p.counted(name)+" = "+v)
			}
		}
	}
	return append(known, unknown...)
}

// counted charges a name in an option to nameBytes and returns it, or "" once the text exceeds the size limit anyway.
// One byte of a descriptor can expand to a long name.
func (p *printer) counted(name string) string {
	if p.nameBytes > limit.Size {
		return ""
	}
	p.nameBytes += len(name)
	return name
}

// setFields returns the populated fields and extensions by number.
func setFields(m protoreflect.Message) []protoreflect.FieldDescriptor {
	var fields []protoreflect.FieldDescriptor
	for f := range m.Range {
		fields = append(fields, f)
	}
	return order(true, fields, protoreflect.FieldDescriptor.Number)
}

func (p *printer) valueTexts(f protoreflect.FieldDescriptor, v protoreflect.Value) []string {
	var texts []string
	switch {
	case f.IsMap():
		for key, value := range v.Map().Range {
			texts = append(texts, fmt.Sprintf("{ key: %s, value: %s }", p.valueText(f.MapKey(), key.Value()), p.valueText(f.MapValue(), value)))
		}
		slices.Sort(texts)
	case f.IsList():
		for item := range each(v.List()) {
			texts = append(texts, p.valueText(f, item))
		}
	default:
		texts = append(texts, p.valueText(f, v))
	}
	return texts
}

func (p *printer) valueText(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch f.Kind() {
	case protoreflect.StringKind:
		return quote(v.String())
	case protoreflect.BytesKind:
		return quote(string(v.Bytes()))
	case protoreflect.FloatKind:
		return floatText(v.Float(), 32)
	case protoreflect.DoubleKind:
		return floatText(v.Float(), 64)
	case protoreflect.EnumKind:
		if value := f.Enum().Values().ByNumber(v.Enum()); value != nil {
			return p.counted(string(value.Name()))
		}
	case protoreflect.MessageKind, protoreflect.GroupKind:
		var members []string
		for _, f := range setFields(v.Message()) {
			texts := p.valueTexts(f, v.Message().Get(f))
			if f.Cardinality() == protoreflect.Repeated {
				members = append(members, p.counted(f.TextName())+":"+bracket(texts))
			} else {
				members = append(members, p.counted(f.TextName())+": "+texts[0])
			}
		}
		return "{ " + strings.Join(members, ", ") + " }"
	}
	return v.String()
}

func optionName(o *pb.UninterpretedOption) string {
	var parts []string
	for _, part := range o.Name {
		if part.GetIsExtension() {
			parts = append(parts, "("+part.GetNamePart()+")")
		} else {
			parts = append(parts, part.GetNamePart())
		}
	}
	return strings.Join(parts, ".")
}

func optionValue(o *pb.UninterpretedOption) string {
	switch {
	case o.PositiveIntValue != nil:
		return strconv.FormatUint(o.GetPositiveIntValue(), 10)
	case o.NegativeIntValue != nil:
		return strconv.FormatInt(o.GetNegativeIntValue(), 10)
	case o.DoubleValue != nil:
		return floatText(o.GetDoubleValue(), 64)
	case o.AggregateValue != nil:
		return "{ " + o.GetAggregateValue() + " }"
	}
	return cmp.Or(o.GetIdentifierValue(), quote(string(o.StringValue)))
}
