package lint

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEndToEndFilesAreTagged keeps `go test ./...` from building the tests that run whole nodes. Where a package has
// only tests, its doc.go has the tag too, so that a command without it fails instead of finding no tests.
func TestEndToEndFilesAreTagged(t *testing.T) {
	wholeNodes := regexp.MustCompile(`/simtest/\w+\.go$|/e2e/\w+/\w+\.go$|/(e2e|actortest|storeowner|admin|console|kafkatools)/\w+_test\.go$`)
	tagged := regexp.MustCompile(`^//go:build e2e( && [^|\n]+)?\n`)
	root := os.DirFS("../../..")
	for _, dir := range []string{"actors", "cmd"} {
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !wholeNodes.MatchString(name) {
				return err
			}
			source, err := fs.ReadFile(root, name)
			if err == nil && !tagged.Match(source) {
				t.Errorf("%s must begin with //go:build e2e", name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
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
