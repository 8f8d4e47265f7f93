package lint

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDeferredTests checks that each entry of .ci/deferred names exactly one integration test, since CI skips by name.
func TestDeferredTests(t *testing.T) {
	root, found := os.DirFS("../../.."), map[string]int{}
	for _, dir := range []string{"actors", "cmd", "protocol", "raftnode", "wal"} {
		err := fs.WalkDir(root, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, path)
			for function := range strings.SplitSeq(string(source), "\nfunc ") {
				if name, body, _ := strings.Cut(function, "("); strings.Contains(body, "suite.Integration)") {
					found[name]++
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	list, err := fs.ReadFile(root, ".ci/deferred")
	if err != nil {
		t.Fatal(err)
	}
	for entry := range strings.FieldsSeq(regexp.MustCompile(`#.*`).ReplaceAllString(string(list), "")) {
		if name, _, _ := strings.Cut(entry, "/"); found[name] != 1 {
			t.Errorf(".ci/deferred: %d integration tests are named %s", found[name], name)
		}
	}
}
