package lint

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestLayers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		chain   string // each imports the next; the first and last have an actor, unless it is the runtime or ends in leaf
		allowed bool
	}{
		{"actors/api/admincall actors/access/audit", false},
		{"actors/api/admincall actors/leaf", true},
		{"cmd/chronik-server/admin actors/x actors", false},
		{"actors/node/health actors/group", false},
		{"actors/objectstore/backup actors/objectstore/restore", false},
		{"actors/objectstore/backup actors/objectstore/leaf", true},
		{"actors/objectstore/table actors/registry", false},
		{"actors/objectstore/table actors/replica", true},
		{"actors/newfeature actors/link", false},
		{"actors/link actors/newfeature", false},
		{"actors/api actors/objectstore/newfeature", false},
		{"actors/api actors/share", true},
		{"actors/link/linksync actors/x actors/registry", false},
		{"actors/link actors/registry/validation actors", false},
		{"actors/link actors/registry/leaf", true},
		{"actors/link actors/link/mirror", true},
		{"actors/api actors/autopilot", false},
		{"actors/broker actors/link", true},
	} {
		root, dirs := t.TempDir(), strings.Fields(c.chain)
		for i, dir := range dirs {
			src := "// Package x.\npackage x\n"
			if i+1 < len(dirs) {
				src += `import _ "chronik/` + dirs[i+1] + `"` + "\n"
			}
			if (i == 0 || i == len(dirs)-1) && dir != "actors" && !strings.HasSuffix(dir, "leaf") {
				src += "func (a *a) Receive() {}"
			} else {
				src += "func (b *box) Receive() bool { return false }"
			}
			if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(root, dir, "x.go"), []byte(src), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if bad, err := Check(root); err != nil || (len(bad) == 0) != c.allowed {
			t.Errorf("%s: got %q, %v", c.chain, bad, err)
		}
	}
}

// TestLayersExist keeps a renamed folder from escaping its rule.
func TestLayersExist(t *testing.T) {
	t.Parallel()
	var folders []string
	for _, name := range core {
		folders = append(folders, "actors/"+name)
	}
	for _, row := range layers(nil) {
		folders = slices.Concat(folders, row.users, row.closed)
	}
	for _, folder := range folders {
		if _, err := os.Stat(filepath.Join("..", "..", "..", folder)); err != nil {
			t.Error(err)
		}
	}
}
