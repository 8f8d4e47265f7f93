package lint

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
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

// TestQuickSuiteHasNoLargeLibraries guards the time of `go test ./...`, which compiles and vets whatever a file without
// the tag e2e imports, even for a test that is skipped.
func TestQuickSuiteHasNoLargeLibraries(t *testing.T) {
	t.Parallel()
	small := regexp.MustCompile(`/(hdrhistogram-go|porcupine|datadriven|go-difflib|keystore-go|pkcs8|go-pkcs12|jsonschema|x/text|x/time)(/|$)`)
	// Large, but the simulation needs a reader of Parquet that is not ours.
	parquet := regexp.MustCompile(`/(parquet-go|brotli|go-geom)(/|$)`)
	libraries := func(args ...string) []string {
		const format = `{{with .Module}}{{if not .Main}}{{$.ImportPath}}{{end}}{{end}}`
		list := exec.Command("go", append([]string{"list", "-tags=", "-deps", "-f", format}, args...)...)
		list.Dir, list.Stderr = "../../..", os.Stderr
		out, err := list.Output()
		if err != nil {
			t.Fatalf("go list: %v", err)
		}
		return strings.Fields(string(out))
	}
	server := libraries("./cmd/chronik-server")
	for _, p := range libraries("-test", "./...") {
		if !slices.Contains(server, p) && !small.MatchString(p) && !parquet.MatchString(p) {
			t.Errorf("the server does not need %s; import it only in files with //go:build e2e, or list it as small", p)
		}
	}
}
