package protobuf

import (
	"encoding/base64"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// Schema is a parsed Protobuf file.
type Schema struct {
	file       linker.Result
	canonical  string
	serialized []byte
	messages   map[protoreflect.FullName]*message // of the file and its imports
	enums      map[protoreflect.FullName]*enum
	top        []*message
	widest     int // most fields of a message or values of an enum
	memory     int
}

// Parse parses text or a base64 FileDescriptorProto. References has the texts of imports by name.
// Unless strict, it accepts invalid values of options.
func Parse(text string, references map[string]string, strict bool) (s *Schema, err error) {
	// The linker trusts descriptors to come from a compiler, and panics on some that do not.
	defer func() {
		if r := recover(); r != nil {
			s, err = nil, fmt.Errorf("malformed Protobuf schema: %v", r)
		}
	}()
	c := compiler{references: references, files: map[string]linker.File{rootName: nil}, work: limit.Work{Steps: linkSteps}}
	s = &Schema{messages: map[protoreflect.FullName]*message{}, enums: map[protoreflect.FullName]*enum{}}
	if s.file, s.canonical, err = c.compile(rootName, text, strict); err != nil {
		return nil, describe(err)
	}
	if s.serialized, err = (proto.MarshalOptions{Deterministic: true}).Marshal(s.file.FileDescriptorProto()); err != nil {
		return nil, err
	}
	s.memory = c.memory + len(s.serialized)
	for d := range each(s.file.Messages()) {
		s.top = append(s.top, s.table(d))
	}
	c.files[rootName] = s.file
	delete(c.files, descriptorFile) // large, and imported only to declare options
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		s.addAll(c.files[name])
	}
	for _, m := range s.messages {
		m.assignSlots()
	}
	s.buildShapes()
	s.buildOutlines()
	return s, nil
}

// Canonical returns the file printed anew, with qualified type names and without comments.
func (s *Schema) Canonical() string { return s.canonical }

// Normalized is like Canonical, with sorted imports, fields, enum values and reservations.
func (s *Schema) Normalized() string { return format(s.file, true) }

// Serialized returns the file as a base64 FileDescriptorProto.
func (s *Schema) Serialized() string { return base64.StdEncoding.EncodeToString(s.serialized) }

// Memory estimates the bytes that s holds.
func (s *Schema) Memory() int { return s.memory }

// RecordName returns the full name of a message, or "" if there is none at the indexes.
func (s *Schema) RecordName(indexes []int) string {
	m, err := s.message(indexes)
	if err != nil {
		return ""
	}
	return string(m.desc.FullName())
}

// MessageIndexes returns the path of a message of this file. The empty name means the first one.
func (s *Schema) MessageIndexes(name string) ([]int, error) {
	if name == "" {
		_, err := s.message(nil)
		return nil, err.Err()
	}
	for _, full := range []string{strings.TrimPrefix(name, "."), string(s.file.Package()) + "." + name} {
		m := s.messages[protoreflect.FullName(full)]
		if m == nil || m.desc.IsMapEntry() || m.desc.ParentFile().Path() != rootName {
			continue
		}
		return m.indexes(), nil
	}
	return nil, fmt.Errorf("unknown message %.200q; available: %s", name, verdict.Clip(strings.Join(names(s.top), ", ")))
}

func (m *message) indexes() (path []int) {
	for d := protoreflect.Descriptor(m.desc); d.Parent() != nil; d = d.Parent() {
		path = slices.Insert(path, 0, d.Index())
	}
	return path
}

// each ranges over one of protoreflect's lists.
func each[T any](list interface {
	Len() int
	Get(int) T
}) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range list.Len() {
			if !yield(list.Get(i)) {
				return
			}
		}
	}
}
