package lint

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// TestOtherPlatforms type-checks all code and tests for the platforms on which nothing runs them. Compiling them would
// take minutes.
func TestOtherPlatforms(t *testing.T) {
	suite.Require(t, suite.Integration)
	c := &platformChecker{t: t, fset: token.NewFileSet(), parsed: map[string]*ast.File{}}
	c.check("darwin", "arm64")
	c.check("linux", "arm64")
}

type platformChecker struct {
	t      *testing.T
	fset   *token.FileSet
	parsed map[string]*ast.File // by path
}

// listedPackage is a package of `go list -test`, which names one that is built for a test "PATH [TESTED.test]".
type listedPackage struct {
	ImportPath, Dir, ForTest string
	GoFiles                  []string
	ImportMap                map[string]string
	DepOnly                  bool

	checked map[string]*types.Package
}

// Import implements types.Importer.
func (p *listedPackage) Import(path string) (*types.Package, error) {
	if path == "unsafe" {
		return types.Unsafe, nil
	}
	return p.checked[cmp.Or(p.ImportMap[path], path)], nil
}

func (c *platformChecker) check(goos, goarch string) {
	list := exec.Command("go", "list", "-tags=e2e", "-deps", "-test",
		"-json=ImportPath,Dir,ForTest,GoFiles,ImportMap,DepOnly", "chronik/...")
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	if err != nil {
		c.t.Fatalf("go list for %s/%s: %v", goos, goarch, err)
	}
	checked := map[string]*types.Package{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); { // dependencies come first
		p := &listedPackage{checked: checked}
		if err := d.Decode(p); err != nil {
			c.t.Fatal(err)
		}
		if strings.HasSuffix(p.ImportPath, ".test") { // a generated main
			continue
		}
		path, _, _ := strings.Cut(p.ImportPath, " ")
		own := !p.DepOnly && (p.ForTest == "" || p.ForTest == strings.TrimSuffix(path, "_test"))
		config := types.Config{Importer: p, Sizes: types.SizesFor("gc", goarch), IgnoreFuncBodies: !own}
		if checked[p.ImportPath], err = config.Check(path, c.fset, c.parse(p), nil); err != nil {
			c.t.Fatalf("%s/%s: %v", goos, goarch, err)
		}
	}
}

func (c *platformChecker) parse(p *listedPackage) (files []*ast.File) {
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		if c.parsed[path] == nil {
			file, err := parser.ParseFile(c.fset, path, nil, parser.SkipObjectResolution)
			if err != nil {
				c.t.Fatal(err)
			}
			c.parsed[path] = file
		}
		files = append(files, c.parsed[path])
	}
	return files
}
