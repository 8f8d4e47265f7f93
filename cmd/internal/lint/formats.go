package lint

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// formatConstants matches the constants whose values are stored or transmitted, as package.name.
var formatConstants = regexp.MustCompile(`^(message\.Cmd|peerlink\.kind|replica\.(cmd|checkpoint)|cluster\.Vote)[A-Z]`)

// Formats describes everything that the broker encodes as JSON.
type Formats struct {
	// Lines has one line per field ("package.Type name type") and per constant, sorted.
	Lines []string
	// Unnamed lists the fields that have no explicit JSON name.
	Unnamed []string

	fset     *token.FileSet
	structs  map[string]*types.Struct
	encoders map[string]bool // "function#parameter" for the parameters that reach encoding/json
}

type checkedPackage struct {
	types *types.Package
	files []*ast.File
	info  *types.Info
}

// FindFormats type-checks the packages that patterns name in the module at root. A type is a format if it reaches
// encoding/json, directly or through parameters of interface type, if it has a JSON tag, or if a format contains it.
func FindFormats(root string, patterns ...string) (*Formats, error) {
	f := &Formats{fset: token.NewFileSet(), structs: map[string]*types.Struct{}, encoders: map[string]bool{
		"encoding/json.Marshal#0": true, "encoding/json.MarshalIndent#0": true, "encoding/json.Unmarshal#1": true,
		"(*encoding/json.Encoder).Encode#0": true, "(*encoding/json.Decoder).Decode#0": true,
	}}
	packages, err := f.load(root, patterns)
	if err != nil {
		return nil, err
	}
	for known := 0; known != len(f.encoders); {
		known = len(f.encoders)
		for _, p := range packages {
			f.visitCalls(p)
		}
	}
	for _, p := range packages {
		f.visitDeclarations(p.types)
	}
	slices.Sort(f.Lines)
	f.Lines = slices.Compact(f.Lines)
	slices.Sort(f.Unnamed)
	return f, nil
}

func (f *Formats) load(root string, patterns []string) ([]*checkedPackage, error) {
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles,DepOnly"}
	cmd := exec.Command("go", append(args, patterns...)...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = root, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, &stderr)
	}
	exports := map[string]string{}
	config := types.Config{Importer: importer.ForCompiler(f.fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})}
	var packages []*checkedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); ; { // dependencies come first
		var listed struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
			DepOnly                 bool
		}
		if err := d.Decode(&listed); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, err
		}
		exports[listed.ImportPath] = listed.Export
		if listed.DepOnly || strings.Contains(listed.ImportPath, "/actortest") {
			continue
		}
		p := &checkedPackage{info: &types.Info{Types: map[ast.Expr]types.TypeAndValue{},
			Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}}
		for _, name := range listed.GoFiles {
			file, err := parser.ParseFile(f.fset, filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			p.files = append(p.files, file)
		}
		if p.types, err = config.Check(listed.ImportPath, f.fset, p.files, p.info); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
}

// visitCalls describes the arguments of encoders, and adds the functions that pass a parameter on to one.
func (f *Formats) visitCalls(p *checkedPackage) {
	for _, file := range p.files {
		for _, d := range file.Decls {
			decl, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			caller := p.info.Defs[decl.Name].(*types.Func)
			ast.Inspect(decl, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok {
					f.visitCall(p, caller, call)
				}
				return true
			})
		}
	}
}

func (f *Formats) visitCall(p *checkedPackage, caller *types.Func, call *ast.CallExpr) {
	name, _ := call.Fun.(*ast.Ident)
	if s, ok := call.Fun.(*ast.SelectorExpr); ok {
		name = s.Sel
	}
	callee, ok := p.info.Uses[name].(*types.Func)
	if !ok {
		return
	}
	for i, arg := range call.Args {
		if !f.encoders[fmt.Sprintf("%s#%d", callee.FullName(), i)] {
			continue
		}
		t := p.info.TypeOf(arg)
		if !types.IsInterface(t) {
			f.describe(t, p.types.Name()+"."+caller.Name())
			continue
		}
		id, _ := arg.(*ast.Ident)
		for k, params := 0, caller.Signature().Params(); k < params.Len(); k++ {
			if p.info.Uses[id] == params.At(k) {
				f.encoders[fmt.Sprintf("%s#%d", caller.FullName(), k)] = true
			}
		}
	}
}

func (f *Formats) visitDeclarations(p *types.Package) {
	for _, name := range p.Scope().Names() {
		switch o := p.Scope().Lookup(name).(type) {
		case *types.Const:
			if full := p.Name() + "." + name; formatConstants.MatchString(full) {
				f.Lines = append(f.Lines, fmt.Sprintf("%s = %s", full, o.Val()))
			}
		case *types.TypeName:
			s, _ := o.Type().Underlying().(*types.Struct)
			for i := 0; s != nil && i < s.NumFields(); i++ {
				if reflect.StructTag(s.Tag(i)).Get("json") != "" {
					f.describe(o.Type(), "")
				}
			}
		}
	}
}

// describe returns how a type is encoded, and records the fields of the structs in it. where names a struct that
// has no name of its own.
func (f *Formats) describe(t types.Type, where string) string {
	if n, ok := types.Unalias(t).(*types.Named); ok && n.Obj().Pkg() != nil {
		where = n.Obj().Pkg().Name() + "." + n.Obj().Name()
		if where == "jsontext.Value" { // from Go 1.27 on, json.RawMessage is an alias
			where = "json.RawMessage"
		}
		methods := types.NewMethodSet(types.NewPointer(n))
		if methods.Lookup(nil, "MarshalJSON") != nil || methods.Lookup(nil, "MarshalText") != nil {
			return "custom(" + where + ")"
		}
	}
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return f.describe(u.Elem(), where)
	case *types.Slice:
		return "[]" + f.describe(u.Elem(), where)
	case *types.Array:
		return fmt.Sprintf("[%d]%s", u.Len(), f.describe(u.Elem(), where))
	case *types.Map:
		return "map[" + f.describe(u.Key(), where) + "]" + f.describe(u.Elem(), where)
	case *types.Struct:
		if f.structs[where] == nil {
			f.structs[where] = u
			f.describeFields(u, where)
		}
		return where
	case *types.Basic:
		return types.Typ[u.Kind()].Name() // uint8, not byte
	}
	return "any"
}

func (f *Formats) describeFields(s *types.Struct, owner string) {
	for i := range s.NumFields() {
		field, tag := s.Field(i), reflect.StructTag(s.Tag(i)).Get("json")
		name, _, _ := strings.Cut(tag, ",")
		switch {
		case tag == "-", !field.Exported() && !field.Embedded():
		case name == "" && field.Embedded():
			f.Lines = append(f.Lines, owner+" embeds "+f.describe(field.Type(), owner))
		default:
			if name == "" {
				tag = field.Name() + tag
				at := f.fset.Position(field.Pos())
				f.Unnamed = append(f.Unnamed, fmt.Sprintf("%s:%d: %s.%s needs an explicit name: `json:%q`",
					at.Filename, at.Line, owner, field.Name(), tag))
			}
			f.Lines = append(f.Lines, owner+" "+tag+" "+f.describe(field.Type(), owner+"."+field.Name()))
		}
	}
}

// Compare returns the pinned lines that no longer hold, and the lines that are not pinned yet.
func (f *Formats) Compare(pinned []string) (changed, added []string) {
	for _, line := range pinned {
		if !slices.Contains(f.Lines, line) {
			changed = append(changed, line)
		}
	}
	for _, line := range f.Lines {
		if !slices.Contains(pinned, line) {
			added = append(added, line)
		}
	}
	return changed, added
}
