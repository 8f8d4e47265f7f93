package vfs

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestSharedTmpfs(t *testing.T) {
	fsys, now := &Tmpfs{Size: 96 << 20, dir: t.TempDir()}, time.Now()
	if err := os.WriteFile(filepath.Join(fsys.dir, "own"), []byte(rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	own := allocatedBelow(fsys.dir)
	for _, step := range []struct {
		name             string
		after            time.Duration
		foreign, counted int64
	}{
		{"start", 0, 10 << 20, 0},
		{"others write much", 0, 200 << 20, 0},
		{"no walk for little", 0, 201 << 20, 1 << 20},
		{"later", time.Hour, 201 << 20, 0},
		{"others delete", time.Hour, 0, 0},
	} {
		if got := fsys.used(own+step.foreign, now.Add(step.after)); got != own+step.counted {
			t.Errorf("%s: %d bytes are used, want %d", step.name, got, own+step.counted)
		}
	}
}
