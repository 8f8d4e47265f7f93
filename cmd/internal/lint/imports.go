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

// Each of these names a folder with all packages below it.
const (
	autopilot  = "actors/autopilot"
	backup     = "actors/objectstore/backup"
	link       = "actors/link"
	registry   = "actors/registry"
	remoteIO   = "actors/objectstore/remoteio"
	restore    = "actors/objectstore/restore"
	share      = "actors/share"
	storeOwner = "actors/objectstore/storeowner"
	telemetry  = "actors/telemetry"
	tiering    = "actors/objectstore/tiering"
)

var features = []string{autopilot, backup, link, registry, remoteIO, restore, share, storeOwner, telemetry, tiering}

// layers lists the folders whose actors a package must not depend on, not even through others. It may use their leaves,
// which have no actor and do not import the runtime. Package broker connects the features.
var layers = []struct{ users, closed []string }{
	{[]string{"actors/api/admincall", "actors/node", "cmd/chronik-server/admin"}, []string{"actors"}},
	{features, features},
	// The handlers of produce and of share groups run code of registry and share.
	{[]string{"actors/api"}, []string{autopilot, backup, link, remoteIO, restore, storeOwner, telemetry, tiering, "actors/metadata"}},
}

// graph has the imports within the module, by folder and without tests.
type graph struct {
	imports map[string][]string
	actors  map[string]bool // the packages that are no leaves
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

// check returns, for each package that breaks a row of layers, a shortest chain of imports that does.
func (g *graph) check() (bad []string) {
	for _, dir := range slices.Sorted(maps.Keys(g.imports)) {
		for _, row := range layers {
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

// folderOf returns the folder that is dir or has it, or "".
func folderOf(dir string, folders []string) string {
	for _, f := range folders {
		if inside(dir+"/", f) {
			return f
		}
	}
	return ""
}
