package protobuf

import (
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// resolver finds the types that a payload names in the schema's tables. The linker's would search every file.
type resolver struct {
	linker.Resolver
	schema *Schema
}

func (s *Schema) resolver() resolver { return resolver{fileResolver(s.file), s} }

// fileResolver returns a resolver that is safe for concurrent use. The wrapper hides the file's type from the linker,
// which would otherwise record each import that a look-up uses in a map of the file.
func fileResolver(file linker.File) linker.Resolver {
	return linker.ResolverFromFile(struct{ linker.File }{file})
}

func (s *Schema) messageByURL(url string) *message {
	return s.messages[protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])]
}

func (r resolver) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if m := r.schema.messageByURL(url); m != nil {
		return dynamicpb.NewMessageType(m.desc), nil
	}
	return nil, protoregistry.NotFound
}

func (r resolver) FindExtensionByNumber(name protoreflect.FullName, number protoreflect.FieldNumber) (protoreflect.ExtensionType, error) {
	if m := r.schema.messages[name]; m != nil && m.field(number) != nil {
		if x, ok := m.field(number).desc.(protoreflect.ExtensionTypeDescriptor); ok {
			return x.Type(), nil
		}
	}
	return nil, protoregistry.NotFound
}
