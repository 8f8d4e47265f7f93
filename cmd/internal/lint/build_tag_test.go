package lint

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestEndToEndFilesAreTagged keeps `go test ./...` from building the end-to-end tests. Their doc.go files have the tag
// too, so that a command without it fails instead of finding no tests. The harness has none: other tests import it.
func TestEndToEndFilesAreTagged(t *testing.T) {
	tagged := regexp.MustCompile(`^//go:build e2e( && [^|\n]+)?\n`)
	dir := os.DirFS("../e2e")
	err := fs.WalkDir(dir, ".", func(name string, _ fs.DirEntry, err error) error {
		harness := path.Dir(name) == "." && !strings.HasSuffix(name, "_test.go")
		if err != nil || harness || path.Ext(name) != ".go" {
			return err
		}
		source, err := fs.ReadFile(dir, name)
		if err == nil && !tagged.Match(source) {
			t.Errorf("cmd/internal/e2e/%s must begin with //go:build e2e", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
