package protobuf

import (
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"chronik/protocol/schema/internal/limit"
	"chronik/protocol/schema/internal/verdict"
)

// builtin holds the files, besides google/protobuf, that serializers import without sending a reference.
//
//go:embed builtin/google builtin/confluent
var builtin embed.FS

const (
	rootName       = "default"
	descriptorFile = "google/protobuf/descriptor.proto"

	maxTokens  = 200_000   // in one file
	maxOptions = 1000      // on one declaration; the library's checks are quadratic
	maxVisible = 512       // paths through public imports, each of which the linker searches
	linkSteps  = 4_000_000 // see compiler.link
)

// compiler compiles a file and its imports.
type compiler struct {
	references   map[string]string
	files        map[string]linker.File // nil while its imports are being loaded
	declarations int                    // in the imports
	memory       int
	work         limit.Work
}

// compile returns a file as its canonical text declares it, and that text.
func (c *compiler) compile(name, text string, strict bool) (linker.Result, string, error) {
	u, err := read(name, text, !strings.Contains(text, "map_entry"))
	if err != nil {
		return nil, "", err
	}
	file, err := c.link(u, strict && u.validated)
	if err != nil {
		return nil, "", err
	}
	canonical := format(file, false)
	// Only parsing normalizes some spellings of a default in a descriptor, so the text may need a second round.
	for round := 0; canonical != text || !u.validated; round++ {
		if round == 2 && strict {
			return nil, "", errors.New("an option or default has no stable text; check its value")
		}
		if round == 2 {
			canonical = text
			break
		}
		if len(canonical) > limit.Size {
			return nil, "", limit.Exceeded("the canonical text exceeds %d bytes", limit.Size)
		}
		u, err = read(name, canonical, true)
		if err == nil {
			file, err = c.link(u, strict)
		}
		if positioned, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
			err = positioned.Unwrap() // the user has not seen this text
		}
		if err != nil {
			return nil, "", err
		}
		text, canonical = canonical, format(file, false)
	}
	c.declarations += u.declarations
	c.memory += 2048 + 560*u.declarations + 400*u.options + 2*u.nameBytes + 2*len(canonical) + 20*u.tokens
	return file, canonical, nil
}

// read parses text or a base64 descriptor. The parser's validation refuses explicit map entries, so for a file
// that may have them it is left to the canonical text, where they are folded.
func read(name, text string, validate bool) (*unit, error) {
	if b, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text)); err == nil {
		file := &pb.FileDescriptorProto{}
		if err := (proto.UnmarshalOptions{RecursionLimit: limit.Depth}).Unmarshal(b, file); err != nil {
			return nil, errors.New("neither Protobuf text nor a base64 FileDescriptorProto")
		}
		file.Name, file.SourceCodeInfo = &name, nil
		return &unit{Result: parser.ResultWithoutAST(file)}, nil
	}
	tokens, err := measure(text)
	if err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, strings.NewReader(text), handler)
	if err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(tree, validate, handler)
	return &unit{Result: result, validated: validate, tokens: tokens}, err
}

// measure refuses text that is too long or too deep before a syntax tree is built for it.
func measure(text string) (tokens int, err error) {
	var s scanner.Scanner
	s.Init(strings.NewReader(text))
	s.Mode &^= scanner.ScanRawStrings
	s.Error = func(*scanner.Scanner, string) {} // the parser reports them
	depth, dots := 0, 0
	for t := s.Scan(); t != scanner.EOF; t = s.Scan() {
		tokens++
		switch t {
		case '{', '<', '[':
			depth++
		case '}', '>', ']':
			depth--
		case '.':
			dots++ // in an option's name, each one nests a message
		case ';', '=', ':', ',':
			dots = 0
		}
		if depth > limit.Depth || dots > limit.Depth {
			return 0, limit.Exceeded("nested more than %d levels deep", limit.Depth)
		}
		if tokens > maxTokens {
			return 0, limit.Exceeded("more than %d tokens; move parts into referenced schemas", maxTokens)
		}
	}
	return tokens, nil
}

func (c *compiler) link(u *unit, strict bool) (linker.Result, error) {
	var imports linker.Files
	var visible []protoreflect.FileDescriptor
	for _, name := range u.FileDescriptorProto().Dependency {
		f, err := c.load(name)
		if err != nil {
			return nil, err
		}
		imports, visible = append(imports, f), append(visible, f)
	}
	for i := 0; i < len(visible); i++ {
		if len(visible) > maxVisible {
			return nil, limit.Exceeded("more than %d direct and public imports", maxVisible)
		}
		for imported := range each(visible[i].Imports()) {
			if imported.IsPublic {
				visible = append(visible, imported.FileDescriptor)
			}
		}
	}
	if err := u.prepare(visible); err != nil {
		return nil, err
	}
	// The linker indexes all imported symbols, and looks for each name in each visible file and enclosing package.
	scopes := 1 + strings.Count(u.FileDescriptorProto().GetPackage(), ".")
	search := u.customOptions * (u.declarations + c.declarations) / 16
	if !c.work.Spend(search + 2*c.declarations + (u.declarations+u.options)*(10+len(visible)*scopes/4)) {
		return nil, limit.Exceeded("too many declarations, custom options and imports to link")
	}
	handler, symbols := reporter.NewHandler(nil), &linker.Symbols{}
	file, err := linker.Link(u.Result, imports, symbols, handler)
	if err != nil {
		return nil, err
	}
	if strict {
		_, err = options.InterpretOptions(file, handler)
		if err == nil {
			err = file.ValidateOptions(handler, symbols)
		}
	} else {
		_, err = options.InterpretOptionsLenient(file)
	}
	if err != nil {
		return nil, err
	}
	for _, restore := range u.hidden {
		restore()
	}
	file.RemoveAST()
	return file, nil
}

func (c *compiler) load(name string) (linker.File, error) {
	if f, ok := c.files[name]; ok {
		if f == nil {
			return nil, fmt.Errorf("import cycle through %.200q", name)
		}
		return f, nil
	}
	c.files[name] = nil
	f, err := c.find(name)
	c.files[name] = f
	return f, err
}

func (c *compiler) find(name string) (linker.File, error) {
	nothing := func(string) (protocompile.SearchResult, error) { return protocompile.SearchResult{}, fs.ErrNotExist }
	if found, err := protocompile.WithStandardImports(protocompile.ResolverFunc(nothing)).FindFileByPath(name); err == nil {
		c.memory += 1024 * found.Desc.Messages().Len()
		return linker.NewFileRecursive(found.Desc)
	}
	text, ok := c.references[name]
	if !ok {
		b, err := builtin.ReadFile("builtin/" + name)
		if err != nil {
			return nil, fmt.Errorf("import %.200q not found; register that file, and add a reference with this name", name)
		}
		text = string(b)
	}
	f, _, err := c.compile(name, text, false)
	return f, err
}

// describe rewrites a protocompile error for a user who submitted schema text rather than a file.
func describe(err error) error {
	positioned, ok := errors.AsType[reporter.ErrorWithPos](err)
	if !ok {
		return err
	}
	pos, text := positioned.GetPosition(), positioned.Unwrap().Error()
	if pos.Line > 0 {
		text = fmt.Sprintf("line %d, column %d: %s", pos.Line, pos.Col, text)
	}
	if pos.Filename != rootName {
		text = fmt.Sprintf("in %q: %s", pos.Filename, text)
	}
	return errors.New(verdict.Clip(text))
}
