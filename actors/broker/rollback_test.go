package broker

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"chronik/actors/env"
	"chronik/actors/metadata"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// memberDirectory makes a member's directory whose files all contain text.
func memberDirectory(t *testing.T, disk *memfs.Mem, dir, text string, id wal.DirectoryID) {
	t.Helper()
	d, err := wal.OpenDir(disk, dir, 1, id)
	if err != nil {
		t.Fatal(err)
	}
	f := d.Format
	f.ClusterID = "c"
	err = errors.Join(d.Save(f), d.Close(), metadata.Store(disk, dir, []byte(text)))
	for _, name := range []string{"wal/1.wal", "segments/7/manifest"} {
		in := path.Join(dir, path.Dir(name))
		err = errors.Join(err, disk.MkdirAll(in), wal.ReplaceFile(disk, in, path.Base(name), []byte(text)))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestSetAsideSurvivesCrashes interrupts the replacement of a rolled-back directory at each disk operation.
func TestSetAsideSurvivesCrashes(t *testing.T) {
	for n, finished := 0, false; !finished; n++ {
		disk, random := memfs.NewMem(), rand.New(rand.NewPCG(uint64(n), 1))
		memberDirectory(t, disk, "data", "old", wal.DirectoryID{1})
		memberDirectory(t, disk, "data/rejoining", "new", wal.DirectoryID{2})
		resume := func() error {
			_, err := resumeRejoin(Options{Env: &env.Env{FS: disk, Rand: random, Log: slog.New(slog.DiscardHandler)},
				Settings: &config.Settings{Mode: config.RaftCluster, DataDir: "data", NodeID: 1}})
			return err
		}
		left := n / 3
		disk.Before = func(string, string) error {
			left--
			if left < 0 {
				return errors.New("crashed")
			}
			return nil
		}
		finished = resume() == nil && n%3 == 2
		disk = disk.Crash(random, float64(n%3)/2)
		disk.Before = nil
		if err := resume(); err != nil {
			t.Fatalf("case %d: %v", n, err)
		}
		const aside = "data/rolled-back-02000000"
		for name, want := range map[string]string{"data/metadata.snapshot": "new", aside + "/metadata.snapshot": "old",
			aside + "/wal/1.wal": "old", aside + "/segments/7/manifest": "old"} {
			if got, err := wal.ReadFile(disk, name); !bytes.HasSuffix(got, []byte(want)) {
				t.Fatalf("case %d: %s is %q, %v", n, name, got, err)
			}
		}
		for dir, want := range map[string]wal.DirectoryID{"data": {2}, aside: {1}} {
			if d, err := wal.OpenDir(disk, dir, 1, wal.DirectoryID{}); err != nil || d.Format.Directory != want {
				t.Fatalf("case %d: %s: %+v, %v", n, dir, d, err)
			}
		}
		names, _ := disk.List("data")
		if slices.Contains(names, "wal") || slices.Contains(names, "segments") || slices.Contains(names, rejoinName) {
			t.Fatalf("case %d: the directory has %v", n, names)
		}
	}
}

func TestRollbackIsRecordedBeforeTheRestart(t *testing.T) {
	f := newFixture(t)
	err := errors.New("no restart")
	r := &rollback{env: f.Node.Env, dir: "data", restartNode: func() { _, err = f.Node.Env.FS.List("data/rejoining") }}
	r.rolledBack("entries are missing")
	if err != nil || f.fatal == "" {
		t.Errorf("at the restart: %v; after its failure: %q", err, f.fatal)
	}
}
