package offline

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

// stoppedNode makes a data directory with one partition of three records.
func stoppedNode(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	d, err := wal.OpenDir(vfs.OS{}, dir, 4, wal.DirectoryID{1})
	if err != nil {
		t.Fatal(err)
	}
	log, _, err := wal.Open(vfs.OS{}, filepath.Join(dir, "wal"), wal.Options{FileSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	b := batch.Build(batch.Params{}, []batch.Record{{Timestamp: 1, Value: []byte("a")}, {Timestamp: 2, Value: []byte("b")}, {Timestamp: 3, Key: []byte("k")}})
	batch.Stamp(b, 0, 1)
	w := wal.Write{Group: 2, Birth: &wal.Birth{Group: 2, Name: "t-0", Voters: []wal.ReplicaID{1}}, Entries: []wal.Entry{{Index: 1, Term: 1, Data: b}}, HardState: &wal.HardState{Term: 1, Vote: 1, Commit: 1}}
	for range 2 {
		if err := log.Commit([]wal.Write{w}); err != nil {
			t.Fatal(err)
		}
		w = wal.Write{Group: 2, HardState: w.HardState}
	}
	_ = log.Close()
	_ = d.Close()
	return dir
}

func verifyLog(args ...string) (string, string, error) {
	var out, errs bytes.Buffer
	root := command.Command{Subcommands: []command.Command{VerifyLog()}}
	app := cli.App{Commands: root.Build(), Writer: &out, ErrWriter: &errs}
	err := app.Run(root.FlagsFirst(append([]string{"chronik-server", "verify-log"}, args...)))
	return out.String(), errs.String(), err
}

func TestVerifyLog(t *testing.T) {
	dir := stoppedNode(t)
	out, _, err := verifyLog(dir)
	if err != nil || !strings.Contains(out, "ok: 1 group, 1 batch, 3 records, no corruption") {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, args := range [][]string{{dir, "--dump", "t-0", "--records"}, {"--dump=t-0", "--records", dir}, {"--records", dir, "--dump", "t-0"}} {
		out, _, err = verifyLog(args...)
		if err != nil || !strings.HasPrefix(out, "batch 0-2 epoch 1 ") || !strings.Contains(out, "\n  record 2 time 3 key 1:") || !strings.HasSuffix(out, "\nhigh watermark 3\n") {
			t.Errorf("%v: %v\n%s", args, err, out)
		}
	}
	if _, _, err = verifyLog(dir, "--dump", "t-1"); !errors.Is(err, verify.ErrNoPartition) {
		t.Errorf("no such partition: %v", err)
	}
	var wrong *term.UsageError
	for _, args := range [][]string{{}, {dir, dir}, {dir, "--records"}, {dir, "--nix"}, {dir, "--dump"}} {
		if _, _, err = verifyLog(args...); !errors.As(err, &wrong) {
			t.Errorf("%v: %v", args, err)
		}
	}
	d, err := wal.OpenDir(vfs.OS{}, dir, -1, wal.DirectoryID{})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err = verifyLog(dir); !errors.Is(err, vfs.ErrLocked) || !strings.Contains(err.Error(), "stop the node") {
		t.Errorf("a running node: %v", err)
	}
	_ = d.Close()
}

func TestVerifyLogDamage(t *testing.T) {
	dir := stoppedNode(t)
	name := filepath.Join(dir, "wal", "00000001.wal")
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b[4096+100] ^= 1 // in the first round; the second vouches for it
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs, err := verifyLog(dir)
	if err == nil || !strings.Contains(errs, "00000001.wal at offset 4096") {
		t.Fatalf("%v\n%s", err, errs)
	}
	if _, wrong := errors.AsType[*term.UsageError](err); wrong {
		t.Errorf("corruption is reported as a usage error: %v", err)
	}
	if after, _ := os.ReadFile(name); !bytes.Equal(after, b) {
		t.Error("the file was changed")
	}
}
