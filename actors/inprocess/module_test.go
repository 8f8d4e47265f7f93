package inprocess_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// TestFromAnotherModule runs an application's test in a module that requires this one, as the manual describes.
func TestFromAnotherModule(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{"testdata/inprocess/app_test.go", "testdata/inprocess/later_test.go", "go.sum"} {
		b, err := os.ReadFile(filepath.Join(root, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, filepath.Base(name)), b, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	var out []byte
	// A workspace uses the compiled packages again; a replaced module has them compiled under another path.
	workspace := [][]string{{"work", "init", ".", root}, {"test", "-count=1", "-v", "."}}
	replaced := [][]string{
		{"mod", "edit", "-require=chronik@v0.0.0", "-replace=chronik=" + root},
		{"test", "-mod=mod", "-count=1", "-v", "."},
	}
	for _, args := range append([][]string{{"mod", "init", "example.com/app"}}, suite.Size(t, workspace, replaced)...) {
		cmd := exec.Command("go", args...)
		cmd.Dir = dir
		if out, err = cmd.CombinedOutput(); err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, out)
		}
	}
	if !strings.Contains(string(out), "--- PASS: TestRecordSurvivesRestart") {
		t.Errorf("the application's test did not run:\n%s", out)
	}
}
