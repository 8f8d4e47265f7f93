package e2e

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Binary returns the path of chronik-server, built from this checkout. CHRONIK_BINARY can name an existing
// binary instead.
func Binary(t testing.TB) string {
	t.Helper()
	if path := os.Getenv("CHRONIK_BINARY"); path != "" {
		return path
	}
	return Build(t, "chronik-server")
}

// builds maps the path of a program to a function that builds it once.
var builds sync.Map

// Build returns the path of a program in cmd, built with flags. All test processes use the same path for the
// same flags, so the first one links the program and go build finds it up to date in the others.
// The path is below .cache/e2e, or below CHRONIK_BUILD_DIR.
func Build(t testing.TB, program string, flags ...string) string {
	t.Helper()
	variant := sha256.Sum256(fmt.Append(nil, os.Getenv("GOFLAGS"), flags))
	dir := cmp.Or(os.Getenv("CHRONIK_BUILD_DIR"), filepath.Join(Root(), ".cache", "e2e"))
	path := filepath.Join(dir, fmt.Sprintf("%x", variant[:4]), program)
	once, _ := builds.LoadOrStore(path, sync.OnceValue(func() error { return build(path, flags) }))
	if err := once.(func() error)(); err != nil {
		t.Fatalf("building %s: %v", program, err)
	}
	return path
}

func build(path string, flags []string) error {
	unlock, err := lockPath(path)
	if err != nil {
		return err
	}
	defer unlock()
	args := slices.Concat([]string{"build", "-o", path}, flags, []string{"chronik/cmd/" + filepath.Base(path)})
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return dependOnSources()
}

// dependOnSources walks the source directories so that go test records them as inputs. A change to server code that the
// test does not import then invalidates the cached result.
func dependOnSources() error {
	for _, dir := range []string{"actors", "cmd", "protocol", "raftnode", "wal"} {
		err := filepath.WalkDir(filepath.Join(Root(), dir), func(_ string, _ fs.DirEntry, err error) error { return err })
		if err != nil {
			return err
		}
	}
	return nil
}
