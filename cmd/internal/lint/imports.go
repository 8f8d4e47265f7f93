package lint

import (
	"fmt"
	"go/ast"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// core lists the folders in actors that have actors but are not features. Any other folder with actors is a feature,
// so a new one is checked without being listed.
var core = []string{
	"access", "actortest", "api", "broker", "connection", "coordinator", "group", "httpserver", "inprocess",
	"metadata", "peerlink", "producerid", "raftgroup", "replica", "segmentio", "transaction", "walwriter",
}

// layer forbids the packages in users to depend, even transitively, on the actor packages in closed. They may import
// leaves: packages that define no actor and do not import the runtime. Each entry is a folder with all packages below
// it.
type layer struct{ users, closed []string }

// layers returns the rules for the given features. Package broker connects the features.
func layers(features []string) []layer {
	// The handlers of produce and of share groups run code of registry and share.
	closedToAPI := slices.DeleteFunc(slices.Clone(features), func(f string) bool {
		return f == "actors/registry" || f == "actors/share"
	})
	return []layer{
		{[]string{"actors/api/admincall", "actors/node", "cmd/chronik-server/admin"}, []string{"actors"}},
		{features, features},
		{[]string{"actors/api"}, append(closedToAPI, "actors/metadata")},
	}
}

// graph is the module's internal import graph, by folder and without tests.
type graph struct {
	imports map[string][]string
	actors  map[string]bool // packages that define an actor or import the runtime
}

func (g *graph) add(rel string, f *ast.File) {
	dir := path.Dir(rel)
	for _, i := range f.Imports {
		p, _ := strconv.Unquote(i.Path.Value)
		if p, own := strings.CutPrefix(p, "chronik/"); own {
			g.imports[dir] = append(g.imports[dir], p)
		}
	}
	receives := slices.ContainsFunc(f.Decls, func(d ast.Decl) bool {
		method, ok := d.(*ast.FuncDecl)
		return ok && method.Recv != nil && method.Name.Name == "Receive" && method.Type.Results == nil
	})
	if receives || dir == "actors" || slices.Contains(g.imports[dir], "actors") {
		g.actors[dir] = true
	}
}

// features returns the folders in actors and in actors/objectstore that have actors and are not in core.
func (g *graph) features() []string {
	found := map[string]bool{}
	for dir := range g.actors {
		parts := strings.Split(dir, "/")
		switch {
		case len(parts) < 2, parts[0] != "actors", slices.Contains(core, parts[1]):
		case parts[1] != "objectstore":
			found[path.Join(parts[:2]...)] = true
		case len(parts) > 2:
			found[path.Join(parts[:3]...)] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// check returns a shortest offending import chain for each package that breaks a layering rule.
func (g *graph) check() (bad []string) {
	rows := layers(g.features())
	for _, dir := range slices.Sorted(maps.Keys(g.imports)) {
		for _, row := range rows {
			own := folderOf(dir, row.users)
			if own == "" {
				continue
			}
			chain := g.chain(dir, func(p string) bool {
				folder := folderOf(p, row.closed)
				return g.actors[p] && folder != "" && folder != own
			})
			if chain != nil {
				bad = append(bad, fmt.Sprintf("%s depends on the actors of %s; move what it needs to a leaf: %s",
					dir, chain[len(chain)-1], strings.Join(chain, " -> ")))
			}
		}
	}
	return bad
}

func (g *graph) chain(from string, forbidden func(string) bool) []string {
	seen := map[string]bool{from: true}
	for queue := [][]string{{from}}; len(queue) > 0; queue = queue[1:] {
		for _, p := range g.imports[queue[0][len(queue[0])-1]] {
			if seen[p] {
				continue
			}
			seen[p] = true
			chain := append(slices.Clone(queue[0]), p)
			if forbidden(p) {
				return chain
			}
			queue = append(queue, chain)
		}
	}
	return nil
}

// folderOf returns the folder that equals or contains dir, or "".
func folderOf(dir string, folders []string) string {
	for _, f := range folders {
		if inside(dir+"/", f) {
			return f
		}
	}
	return ""
}
