package backend

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/storetest"
	"chronik/protocol/config"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openDir(t *testing.T, dir string) objectstore.Store {
	s, err := Options{}.Open("file://" + dir)
	must(t, err)
	return s
}

func put(t *testing.T, s objectstore.Store, key string) error {
	return s.Put(t.Context(), key, 1, strings.NewReader("x"))
}

func TestDirConformance(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	storetest.Conformance(t, openDir(t, t.TempDir()+"/prefix"), storetest.Sizes{Objects: 1005, Bytes: 1 << 20})
}

func TestLinksLeadNowhere(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(outside, "file"), []byte("private"), 0o600))
	must(t, os.Symlink(outside, filepath.Join(dir, "link")))
	s := openDir(t, dir)
	if data, err := s.Get(t.Context(), "link/file", 100); err == nil {
		t.Errorf("read %q", data)
	}
	if put(t, s, "link/new") == nil || s.Delete(t.Context(), "link/file") == nil {
		t.Error("a request has followed the link")
	}
	page, err := s.List(t.Context(), "", "")
	if entries, _ := os.ReadDir(outside); len(entries) != 1 || len(page.Objects) > 0 || err != nil {
		t.Errorf("outside are %v; listed %v (%v)", entries, page, err)
	}
}

func TestUnmountedDirectoryIsNotAnEmptyStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	unmounted := openDir(t, dir+"/mount")
	must(t, put(t, unmounted, "owner/a/1"))
	must(t, put(t, unmounted, "segments/x"))
	must(t, os.Rename(dir+"/mount", dir+"/away"))
	must(t, os.Mkdir(dir+"/mount", 0o700))
	for _, s := range []objectstore.Store{unmounted, openDir(t, dir+"/no/parent")} {
		_, getErr := s.Get(t.Context(), "segments/x", 1)
		_, listErr := s.List(t.Context(), "", "")
		for _, err := range []error{getErr, listErr, put(t, s, "segments/y"), s.Delete(t.Context(), "segments/x")} {
			if !errors.Is(err, objectstore.ErrMisconfigured) {
				t.Errorf("got %v", err)
			}
		}
	}
}

func TestDirLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, uploadsDir), 0o700))
	for name, age := range map[string]time.Duration{"abandoned": 2 * abandonedAfter, "running": time.Minute} {
		name = filepath.Join(dir, uploadsDir, name)
		must(t, os.WriteFile(name, nil, 0o600))
		must(t, os.Chtimes(name, time.Time{}, time.Now().Add(-age)))
	}
	s := openDir(t, dir)
	var all sync.WaitGroup
	for i := range 3 { // each deletion may remove the directory of another's put
		all.Go(func() {
			key := fmt.Sprint("segments/topic/partition/", i)
			for range 30 {
				if err := errors.Join(put(t, s, key), s.Delete(t.Context(), key)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	if left, _ := filepath.Glob(dir + "/*/*"); len(left) != 1 || filepath.Base(left[0]) != "running" {
		t.Errorf("left: %v", left)
	}
}

func TestStoreIsNotInTheDataDirectory(t *testing.T) {
	t.Parallel()
	for url, refused := range map[string]bool{"file:///data": true, "file:///data/x": true, "file:///data2": false} {
		if _, err := NewClient(&config.Settings{DataDir: "/data", ObjectStore: url}); (err != nil) != refused {
			t.Errorf("%s: %v", url, err)
		}
	}
}
