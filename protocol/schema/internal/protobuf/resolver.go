package protobuf

import (
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// fileResolver returns a resolver that is safe for concurrent use. The wrapper hides the file's type from the linker,
// which would otherwise record each import that a look-up uses in a map of the file.
func fileResolver(file linker.File) linker.Resolver {
	return linker.ResolverFromFile(struct{ linker.File }{file})
}

func (s *Schema) messageByURL(url string) *message {
	return s.messages[protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])]
}
