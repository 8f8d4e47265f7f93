package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	maxFileLines     = 500
	maxFunctionLines = 90
)

// free are the directories in which goroutines, locks and channels are allowed. actors/doc.go has the same
// list.
var free = []string{"actors/netio", "actors/objectstore", "wal/vfs", "cmd", "actors/actortest", "actors/inprocess",
	"actors/httpserver"}

// freeFiles are single files in which they are allowed, too.
var freeFiles = []string{"actors/mailbox.go", "actors/system.go", "actors/warm_dispatcher.go",
	"actors/node/background/scheduler.go", "actors/node/budget/pool.go", "actors/node/budget/prefix.go",
	"actors/node/divergence/divergence.go",
	"actors/node/background/tasks.go", "actors/node/health/condition.go", "actors/node/health/transactions.go",
	"actors/node/replicaload/replicaload.go", "actors/node/traffic/counters.go",
	"actors/api/fetch_activity.go", "actors/api/no_leader.go", "actors/api/produce_problems.go",
	"actors/broker/peers.go", "actors/cluster/view.go", "actors/peerlink/mesh.go", "actors/registry/cache.go",
	"wal/recycle.go", "wal/segment/cache.go", "wal/segment/catalog.go", "wal/segment/mappings.go", "wal/segment/streams.go"}

// The mailbox and the workers are the runtime itself. View, the broker's table of links and the catalog of segments
// are maps with many readers and one writer.

// initFiles are the only files that may have an init function, one each.
var initFiles = []string{
	"actors/actortest/shards.go", // sets a library's global before any actor system exists
	"actors/api/registry.go",     // the table refers to itself through ApiVersions
	"actors/netio/wall_jumps.go", // only with the build tag failpoints
	"wal/vfs/failpoint/on.go",    // likewise
	"wal/segment/verify_test.go", // the package's own tests cannot import wal/verify
}

// apart lists forbidden direct imports (see also layers): for each directory, prefixes of packages that it must not import.
var apart = map[string][]string{
	"raftnode":           {"chronik/actors", "chronik/protocol", "chronik/cmd"},
	"wal":                {"chronik/actors", "chronik/raftnode", "chronik/protocol/config", "chronik/cmd"},
	"protocol":           {"chronik/actors", "chronik/raftnode", "chronik/wal", "chronik/cmd"},
	"actors/httpserver":  {"chronik/cmd"},
	"actors/inprocess":   {"chronik/cmd"},
	"actors/api":         {"chronik/raftnode", "chronik/actors/replica", "chronik/actors/raftgroup"},
	"actors/coordinator": {"chronik/raftnode", "chronik/actors/replica", "chronik/actors/raftgroup", "chronik/actors/group", "chronik/actors/share", "chronik/actors/transaction"},
	"actors/group":       {"chronik/raftnode", "chronik/actors/replica", "chronik/actors/raftgroup"},
	"actors/peerlink":    {"chronik/raftnode", "chronik/actors/replica", "chronik/actors/metadata"},
}

// clocks are functions that core code must not call. It gets the time and random numbers passed in.
var clocks = map[string]map[string]bool{
	"time":         {"Now": true, "After": true, "AfterFunc": true, "Sleep": true, "Tick": true, "NewTimer": true, "NewTicker": true, "Since": true, "Until": true},
	"math/rand/v2": {"Int": true, "IntN": true, "Int64N": true, "Uint32": true, "Uint64": true, "Float64": true, "Perm": true, "Shuffle": true, "N": true},
}

// Check returns all violations of the rules in the Go files below root.
func Check(root string) ([]string, error) {
	var bad []string
	documented := map[string]bool{}
	all := &names{identifiers: map[string]bool{}, docs: map[string]string{}}
	packages := &graph{imports: map[string][]string{}, actors: map[string]bool{}}
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, name)
		rel = filepath.ToSlash(rel)
		if d.IsDir() {
			if base := d.Name(); rel != "." && (strings.HasPrefix(base, ".") || base == "testdata" || base == "node_modules") {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(rel, ".go") {
			return nil
		}
		found, doc, err := checkFile(name, rel, all, packages)
		bad = append(bad, found...)
		if dir := path.Dir(rel); !strings.HasSuffix(rel, "_test.go") {
			documented[dir] = documented[dir] || doc
		}
		return err
	})
	for dir, ok := range documented {
		if !ok {
			bad = append(bad, dir+": no package comment says what it is")
		}
	}
	return slices.Concat(bad, all.check(), packages.check()), err
}

func checkFile(name, rel string, all *names, packages *graph) (bad []string, doc bool, err error) {
	fset := token.NewFileSet()
	src, err := os.ReadFile(name)
	if err != nil {
		return nil, false, err
	}
	f, err := parser.ParseFile(fset, name, src, parser.ParseComments)
	if err != nil {
		return nil, false, err
	}
	say := func(pos token.Pos, format string, args ...any) {
		bad = append(bad, fmt.Sprintf("%s:%d: %s", rel, fset.Position(pos).Line, fmt.Sprintf(format, args...)))
	}
	test := strings.HasSuffix(rel, "_test.go")
	generated := ast.IsGenerated(f)
	if lines := strings.Count(string(src), "\n"); lines > maxFileLines && !generated {
		say(f.Package, "%d lines, the limit is %d", lines, maxFileLines)
	}
	imports := map[string]string{}
	for _, i := range f.Imports {
		p, _ := strconv.Unquote(i.Path.Value)
		local := path.Base(p)
		if p == "math/rand/v2" {
			local = "rand"
		}
		if i.Name != nil {
			local = i.Name.Name
		}
		imports[local] = p
		for room, closed := range apart {
			if !inside(rel, room) || test {
				continue
			}
			for _, c := range closed {
				if p == c || strings.HasPrefix(p, c+"/") {
					say(i.Pos(), "%s must not know %s", room, p)
				}
			}
		}
	}
	if !test {
		packages.add(rel, f)
	}
	all.files = append(all.files, rel)
	if path.Base(rel) == "doc.go" {
		all.docs[rel] = f.Doc.Text()
	}
	v := visitor{say: say, imports: imports, names: all.identifiers, test: test, free: test || allowed(rel), mayInit: slices.Contains(initFiles, rel)}
	ast.Inspect(f, v.visit)
	v.checkAdvice(f, rel)
	v.checkReads(f, rel)
	v.checkAsking(f, rel)
	return bad, f.Doc != nil, nil
}

func inside(rel, room string) bool { return strings.HasPrefix(rel, room+"/") }

func allowed(rel string) bool {
	for _, d := range free {
		if inside(rel, d) {
			return true
		}
	}
	for _, f := range freeFiles {
		if rel == f {
			return true
		}
	}
	return false
}

type visitor struct {
	say     func(token.Pos, string, ...any)
	imports map[string]string
	names   map[string]bool
	test    bool
	free    bool
	mayInit bool
}

func (v *visitor) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		v.names[n.Name] = true
	case *ast.GoStmt:
		v.only(n.Pos(), "a goroutine")
	case *ast.ChanType:
		v.only(n.Pos(), "a channel")
	case *ast.SendStmt:
		v.only(n.Pos(), "a channel")
	case *ast.SelectStmt:
		v.only(n.Pos(), "a channel")
	case *ast.CallExpr:
		v.logCall(n)
	case *ast.SelectorExpr:
		v.selector(n)
	case *ast.FuncDecl:
		if n.Name.Name == "init" && n.Recv == nil {
			if !v.mayInit {
				v.say(n.Pos(), "an init function: put the rows in the table itself, or call the setup explicitly")
			}
			v.mayInit = false
		}
		if !v.test && n.Body != nil && strings.Count(bodyText(n), "") > maxFunctionLines {
			v.say(n.Pos(), "%s has more than %d statements", n.Name.Name, maxFunctionLines)
		}
	}
	return true
}

// bodyText returns a string with one character per statement of a function.
func bodyText(f *ast.FuncDecl) string {
	var b strings.Builder
	ast.Inspect(f.Body, func(n ast.Node) bool {
		if _, ok := n.(ast.Stmt); ok {
			b.WriteByte('.')
		}
		return true
	})
	return b.String()
}

func (v *visitor) only(pos token.Pos, what string) {
	if !v.free {
		v.say(pos, "%s outside the places that actors/doc.go lists", what)
	}
}

func (v *visitor) selector(s *ast.SelectorExpr) {
	x, ok := s.X.(*ast.Ident)
	if !ok || x.Obj != nil {
		return
	}
	p := v.imports[x.Name]
	switch {
	case p == "sync" && (s.Sel.Name == "Mutex" || s.Sel.Name == "RWMutex" || s.Sel.Name == "Cond" || s.Sel.Name == "Map" || s.Sel.Name == "WaitGroup"):
		v.only(s.Pos(), "sync."+s.Sel.Name)
	case clocks[p][s.Sel.Name] && v.test && s.Sel.Name == "Sleep":
		v.say(s.Pos(), "a test that sleeps")
	case clocks[p][s.Sel.Name] && !v.free:
		v.say(s.Pos(), "%s.%s: it is to be handed in", p, s.Sel.Name)
	}
}
