package linkcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/textfile"
	"chronik/wal"
	"chronik/wal/vfs"
)

const checkpointEvery = 5 * time.Second

// checkpointFile stores the progress of `link verify --checkpoint`. Without a path, it stores nothing.
type checkpointFile struct {
	path     string
	progress *admin.VerifyCheckpoint
	saved    time.Time
}

// openCheckpoint reads the file if it exists, and writes it at once so that a bad path fails before the work.
func openCheckpoint(r *command.Run) (*checkpointFile, error) {
	f := &checkpointFile{path: r.CLI.String("checkpoint"), progress: &admin.VerifyCheckpoint{}}
	if !r.CLI.IsSet("checkpoint") {
		return f, nil
	}
	if f.path == "" {
		return nil, term.Usage("--checkpoint must not be empty")
	}
	data, err := os.ReadFile(f.path)
	if err == nil {
		f.progress, err = admin.ParseVerifyCheckpoint(textfile.Decode(data))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot resume from %s: %w; name another file", f.path, err)
	}
	return f, f.save()
}

func (f *checkpointFile) save() error {
	if f.path == "" {
		return nil
	}
	err := wal.ReplaceFile(vfs.OS{}, filepath.Dir(f.path), filepath.Base(f.path), f.progress.Encode())
	f.saved = time.Now()
	if err != nil {
		return fmt.Errorf("cannot save the checkpoint: %w", err)
	}
	return nil
}

func (f *checkpointFile) saveIfDue(r *command.Run) {
	if time.Since(f.saved) < checkpointEvery {
		return
	}
	if err := f.save(); err != nil {
		r.Note("warning: %v", err)
	}
}
