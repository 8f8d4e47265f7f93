package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"chronik/protocol/schema/internal/limit"
)

const maxDeclarations = 20_000 // in one file

// unit is a file that is parsed, but not linked.
type unit struct {
	parser.Result
	validated bool
	hidden    []func() // each restores an option that prepare hid from the linker

	tokens, declarations, options, customOptions, nameBytes int
}

// prepare measures the file, and hides what the linker refuses but other registries accept: explicit map entries
// and unknown options.
func (u *unit) prepare(visible []protoreflect.FileDescriptor) error {
	file := u.FileDescriptorProto()
	if file.GetPackage() != "" && !protoreflect.FullName(file.GetPackage()).IsValid() {
		return fmt.Errorf("invalid package %.200q", file.GetPackage())
	}
	extensions, seen := suffixes{}, map[string]bool{}
	for _, f := range visible {
		if !seen[f.Path()] {
			seen[f.Path()] = true
			extensions.addExtensions(f)
		}
	}
	owners := []proto.Message{file}
	err := walk.DescriptorProtos(file, func(name protoreflect.FullName, d proto.Message) error {
		owners = append(owners, d)
		switch d := d.(type) {
		case *pb.FieldDescriptorProto:
			if d.Extendee != nil {
				extensions.add(name)
			}
		case *pb.DescriptorProto:
			for _, r := range d.ExtensionRange {
				owners = append(owners, r)
			}
			if !u.validated {
				u.hideMapEntry(d)
			}
		}
		u.declarations, u.nameBytes = len(owners), u.nameBytes+len(name)
		switch {
		case len(name) > limit.Name:
			return limit.Exceeded("the name %.60q... exceeds %d bytes", name, limit.Name)
		case u.declarations > maxDeclarations:
			return limit.Exceeded("more than %d declarations; move parts into referenced schemas", maxDeclarations)
		case !name.IsValid():
			return fmt.Errorf("invalid name %q", name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, owner := range owners {
		if err := u.hideUnknownOptions(owner.ProtoReflect(), extensions); err != nil {
			return err
		}
	}
	return nil
}

func (u *unit) hideMapEntry(m *pb.DescriptorProto) {
	if m.Options == nil {
		return
	}
	entry := m.Options.GetMapEntry()
	m.Options.MapEntry = nil
	m.Options.UninterpretedOption = slices.DeleteFunc(m.Options.UninterpretedOption, func(o *pb.UninterpretedOption) bool {
		found := optionName(o) == "map_entry"
		entry = entry || (found && o.GetIdentifierValue() == "true")
		return found
	})
	if entry {
		u.hidden = append(u.hidden, func() { m.Options = &pb.MessageOptions{MapEntry: new(true)} })
	}
}

// uninterpretedOptions returns the options of a declaration, and the list of those that are still text.
func uninterpretedOptions(owner protoreflect.Message) (protoreflect.Message, protoreflect.List) {
	options := owner.Mutable(owner.Descriptor().Fields().ByName("options")).Message()
	return options, options.Mutable(options.Descriptor().Fields().ByName("uninterpreted_option")).List()
}

func (u *unit) hideUnknownOptions(owner protoreflect.Message, extensions suffixes) error {
	if !owner.Has(owner.Descriptor().Fields().ByName("options")) {
		return nil
	}
	options, list := uninterpretedOptions(owner)
	if list.Len() > maxOptions {
		return limit.Exceeded("more than %d options on one declaration", maxOptions)
	}
	u.options += list.Len()
	if len(options.GetUnknown()) > 0 {
		u.customOptions++
	}
	_, isField := owner.Interface().(*pb.FieldDescriptorProto)
	all := slices.Collect(each(list))
	list.Truncate(0)
	for _, v := range all {
		parts := v.Message().Interface().(*pb.UninterpretedOption).Name
		if len(parts) == 0 {
			continue
		}
		name := parts[0].GetNamePart()
		known := extensions[strings.TrimPrefix(name, ".")]
		if parts[0].GetIsExtension() {
			u.customOptions++
		} else {
			known = options.Descriptor().Fields().ByName(protoreflect.Name(name)) != nil || (isField && (name == "default" || name == "json_name"))
		}
		// A descriptor's options have not been measured, so they are interpreted only from the canonical text.
		if known && u.AST() != nil {
			list.Append(v)
			continue
		}
		u.hidden = append(u.hidden, func() {
			_, list := uninterpretedOptions(owner)
			list.Append(v)
		})
	}
	return nil
}

// suffixes is a set of names, each in its fully qualified, partly qualified and unqualified forms.
type suffixes map[string]bool

func (s suffixes) add(full protoreflect.FullName) {
	for name := string(full); name != ""; _, name, _ = strings.Cut(name, ".") {
		s[name] = true
	}
}

// container is a file or a message.
type container interface {
	Messages() protoreflect.MessageDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

func (s suffixes) addExtensions(c container) {
	for x := range each(c.Extensions()) {
		s.add(x.FullName())
	}
	for m := range each(c.Messages()) {
		s.addExtensions(m)
	}
}
