package pace

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

// TestGuards runs every test that calls Check, on code that counts its steps. CI keeps to the groups,
// which saves compiling the other packages again.
func TestGuards(t *testing.T) {
	suite.Require(t, suite.Integration)
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	sources := moduleSources(t)
	var tests, packages []string
	for path, source := range sources {
		if !strings.Contains(path, suite.Size(t, "actors/group/", "")) {
			continue
		}
		for function := range strings.SplitSeq(source, "\nfunc ") {
			if name, body, _ := strings.Cut(function, "("); strings.Contains(body, "\tpace.Check(") {
				tests, packages = append(tests, name), append(packages, filepath.Dir(path))
			}
		}
	}
	if len(tests) == 0 {
		t.Fatal("no test calls pace.Check")
	}
	replace := map[string]string{}
	for path, source := range sources {
		guarded := slices.ContainsFunc(packages, func(dir string) bool { return strings.HasPrefix(path, dir+"/") })
		if guarded && !strings.HasSuffix(path, "_test.go") {
			replace[path] = write(strconv.Itoa(len(replace)), instrument(t, path, source))
		}
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", append([]string{"test", "-overlay", write("overlay.json", string(overlay)), "-vet=off",
		"-count=1", "-parallel=1", "-v", "-run", "^(" + strings.Join(tests, "|") + ")$"}, packages...)...)
	cmd.Env = append(os.Environ(), instrumented+"=1", suite.Variable+"=quick,integration")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range tests {
		if !strings.Contains(string(out), "--- PASS: "+name+" ") {
			t.Errorf("%s did not run; call pace.Check from the test function itself", name)
		}
	}
	t.Logf("\n%s", strings.Join(regexp.MustCompile(`.* steps\n`).FindAllString(string(out), -1), ""))
}

// moduleSources returns the Go files of the module, by absolute path, without those of actortest.
func moduleSources(t *testing.T) map[string]string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	sources := map[string]string{}
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == "actortest" || d.Name() == "testdata" || (d.IsDir() && path != root && d.Name()[0] == '.'):
			return filepath.SkipDir
		case filepath.Ext(path) != ".go":
			return nil
		}
		source, err := os.ReadFile(path)
		sources[path] = string(source)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sources
}
