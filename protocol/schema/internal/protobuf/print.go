package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

type printer struct {
	out       strings.Builder
	depth     int
	syntax    string
	sorted    bool
	resolver  linker.Resolver
	nameBytes int // see counted
}

func format(file linker.Result, sorted bool) string {
	f := file.FileDescriptorProto()
	p := printer{syntax: cmp.Or(f.GetSyntax(), "proto2"), sorted: sorted, resolver: fileResolver(file)}
	if p.syntax == "editions" {
		p.line("edition = %s;", quote(strings.TrimPrefix(f.GetEdition().String(), "EDITION_")))
	} else {
		p.line("syntax = %s;", quote(p.syntax))
	}
	prefix := "."
	if f.GetPackage() != "" {
		p.line("package %s;", f.GetPackage())
		prefix += f.GetPackage() + "."
	}
	var imports []string
	for i, name := range f.Dependency {
		if slices.Contains(f.PublicDependency, int32(i)) {
			imports = append(imports, "public "+quote(name))
		} else {
			imports = append(imports, quote(name))
		}
	}
	p.gap()
	p.statements("import", order(sorted, imports, strings.Clone))
	p.gap()
	p.statements("option", p.options(f.Options))
	p.gap()
	s := p.newScope(prefix, f.MessageType, f.Extension)
	p.finish(s, f.EnumType, f.Extension)
	for _, service := range f.Service {
		p.service(service)
	}
	return strings.TrimRight(p.out.String(), "\n") + "\n"
}

// order returns the list sorted by key, or as it is.
func order[T any, K cmp.Ordered](sorted bool, list []T, key func(T) K) []T {
	if !sorted {
		return list
	}
	return slices.SortedStableFunc(slices.Values(list), func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

func (p *printer) line(format string, args ...any) {
	p.out.WriteString(strings.Repeat("  ", p.depth) + fmt.Sprintf(format, args...) + "\n")
}

func (p *printer) gap() {
	if !strings.HasSuffix(p.out.String(), "\n\n") {
		p.out.WriteByte('\n')
	}
}

func (p *printer) statements(keyword string, list []string) {
	for _, s := range list {
		p.line("%s %s;", keyword, s)
	}
}

func (p *printer) open(head string, options []string) {
	p.line("%s {", head)
	p.depth++
	p.statements("option", options)
}

func (p *printer) close() {
	p.depth--
	p.line("}")
}

// scope tracks the messages nested in a file or message. A map or group field implies a message, which also occupies an index.
type scope struct {
	prefix  string
	nested  []*pb.DescriptorProto // nil if implied
	printed int
	implied map[*pb.FieldDescriptorProto]impliedMessage
	groups  bool
}

type impliedMessage struct {
	*pb.DescriptorProto
	index int
}

func (p *printer) newScope(prefix string, nested []*pb.DescriptorProto, fields []*pb.FieldDescriptorProto) *scope {
	s := &scope{prefix: prefix, nested: slices.Clone(nested), implied: map[*pb.FieldDescriptorProto]impliedMessage{}}
	index := map[string]int{}
	for i, m := range nested {
		index[prefix+m.GetName()] = i
	}
	for _, f := range fields {
		i, ok := index[f.GetTypeName()]
		group := f.GetType() == pb.FieldDescriptorProto_TYPE_GROUP && p.syntax == "proto2"
		if ok && s.nested[i] != nil && (group || isMap(f, nested[i])) {
			s.implied[f], s.nested[i] = impliedMessage{nested[i], i}, nil
			s.groups = s.groups || group
		}
	}
	return s
}

// isMap reports whether a field and its entry can be written as map<K, V>. Other entries become plain messages,
// which are encoded alike.
func isMap(f *pb.FieldDescriptorProto, entry *pb.DescriptorProto) bool {
	if !entry.Options.GetMapEntry() || f.GetLabel() != pb.FieldDescriptorProto_LABEL_REPEATED || f.Extendee != nil {
		return false
	}
	kv := entry.Field
	return entry.GetName() == camelCase("_"+f.GetName())+"Entry" && len(kv) == 2 && kv[0].GetNumber() == 1 && kv[1].GetNumber() == 2
}

func camelCase(name string) string {
	parts := strings.Split(name, "_")
	for i, part := range parts {
		if i > 0 && part != "" {
			parts[i] = strings.ToUpper(part[:1]) + part[1:]
		}
	}
	return strings.Join(parts, "")
}

// flush prints the declared messages below an index.
func (p *printer) flush(s *scope, end int) {
	for ; s.printed < end; s.printed++ {
		if m := s.nested[s.printed]; m != nil {
			p.message("message "+m.GetName(), s.prefix, m)
		}
	}
}

func (p *printer) finish(s *scope, enums []*pb.EnumDescriptorProto, extensions []*pb.FieldDescriptorProto) {
	if !s.groups {
		p.flush(s, len(s.nested))
	}
	for _, f := range extensions {
		p.flush(s, s.implied[f].index)
		p.open("extend "+f.GetExtendee(), nil)
		p.field(s, f)
		p.close()
	}
	p.flush(s, len(s.nested))
	for _, e := range enums {
		p.enum(e)
	}
}

func inOneof(f *pb.FieldDescriptorProto) bool { return f.OneofIndex != nil && !f.GetProto3Optional() }

func (p *printer) message(head, prefix string, m *pb.DescriptorProto) {
	p.open(head, p.options(m.Options))
	s := p.newScope(prefix+m.GetName()+".", m.NestedType, slices.Concat(m.Field, m.Extension))
	// Text printed from a descriptor loses the position of map entries. It is dropped here too, unless records need
	// it to tell several declared messages apart.
	if len(s.implied) > 0 && !s.groups && (p.sorted || len(s.nested)-len(s.implied) == 1) {
		p.flush(s, len(s.nested))
	}
	for _, r := range order(p.sorted, m.ReservedRange, (*pb.DescriptorProto_ReservedRange).GetStart) {
		p.line("reserved %s;", rangeText(r.GetStart(), r.GetEnd()-1, int32(protowire.MaxValidNumber)))
	}
	p.reservedNames(m.ReservedName)
	fields := order(p.sorted && !s.groups, m.Field, (*pb.FieldDescriptorProto).GetNumber)
	members := map[int32][]*pb.FieldDescriptorProto{}
	for _, f := range fields {
		if inOneof(f) {
			members[f.GetOneofIndex()] = append(members[f.GetOneofIndex()], f)
		}
	}
	for _, f := range fields {
		if i := f.GetOneofIndex(); !inOneof(f) {
			p.flush(s, s.implied[f].index)
			p.field(s, f)
		} else if members[i][0] == f {
			p.oneof(s, m.OneofDecl[i], members[i])
		}
	}
	for _, r := range order(p.sorted, m.ExtensionRange, (*pb.DescriptorProto_ExtensionRange).GetStart) {
		p.line("extensions %s%s;", rangeText(r.GetStart(), r.GetEnd()-1, int32(protowire.MaxValidNumber)), bracket(p.options(r.Options)))
	}
	p.finish(s, m.EnumType, m.Extension)
	p.close()
}

func (p *printer) oneof(s *scope, o *pb.OneofDescriptorProto, members []*pb.FieldDescriptorProto) {
	for _, f := range members {
		p.flush(s, s.implied[f].index)
	}
	p.open("oneof "+o.GetName(), p.options(o.Options))
	for _, f := range members {
		p.field(s, f)
	}
	p.close()
}

func rangeText(first, last, highest int32) string {
	switch last {
	case first:
		return strconv.Itoa(int(first))
	case highest:
		return fmt.Sprintf("%d to max", first)
	}
	return fmt.Sprintf("%d to %d", first, last)
}

func (p *printer) reservedNames(names []string) {
	for _, name := range order(p.sorted, names, strings.Clone) {
		if p.syntax != "editions" {
			name = quote(name)
		}
		p.line("reserved %s;", name)
	}
}

func typeText(f *pb.FieldDescriptorProto) string {
	return cmp.Or(f.GetTypeName(), strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_")))
}

func (p *printer) field(s *scope, f *pb.FieldDescriptorProto) {
	var label string
	switch {
	case f.GetLabel() == pb.FieldDescriptorProto_LABEL_REPEATED:
		label = "repeated "
	case f.GetLabel() == pb.FieldDescriptorProto_LABEL_REQUIRED:
		label = "required "
	case f.GetProto3Optional() || (p.syntax == "proto2" && !inOneof(f)):
		label = "optional "
	}
	tail := fmt.Sprintf(" = %d%s", f.GetNumber(), bracket(p.fieldOptions(f)))
	switch m := s.implied[f].DescriptorProto; {
	case m == nil:
		p.line("%s%s %s%s;", label, typeText(f), f.GetName(), tail)
	case isMap(f, m):
		p.line("map<%s, %s> %s%s;", typeText(m.Field[0]), typeText(m.Field[1]), f.GetName(), tail)
	default:
		p.message(label+"group "+m.GetName()+tail, s.prefix, m)
	}
}

func (p *printer) enum(e *pb.EnumDescriptorProto) {
	p.open("enum "+e.GetName(), p.options(e.Options))
	for _, r := range order(p.sorted, e.ReservedRange, (*pb.EnumDescriptorProto_EnumReservedRange).GetStart) {
		p.line("reserved %s;", rangeText(r.GetStart(), r.GetEnd(), math.MaxInt32))
	}
	p.reservedNames(e.ReservedName)
	first := min(1, len(e.Value)) // is the default, and must stay first
	for _, v := range slices.Concat(e.Value[:first], order(p.sorted, e.Value[first:], (*pb.EnumValueDescriptorProto).GetNumber)) {
		p.line("%s = %d%s;", v.GetName(), v.GetNumber(), bracket(p.options(v.Options)))
	}
	p.close()
}

func (p *printer) service(s *pb.ServiceDescriptorProto) {
	stream := map[bool]string{true: "stream "}
	p.open("service "+s.GetName(), p.options(s.Options))
	for _, m := range s.Method {
		head := fmt.Sprintf("rpc %s (%s%s) returns (%s%s)", m.GetName(),
			stream[m.GetClientStreaming()], m.GetInputType(), stream[m.GetServerStreaming()], m.GetOutputType())
		if options := p.options(m.Options); len(options) > 0 {
			p.open(head, options)
			p.close()
		} else {
			p.line("%s;", head)
		}
	}
	p.close()
}
