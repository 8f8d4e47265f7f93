package node

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"chronik/cmd/chronik-server/internal/loader"
	"chronik/protocol/config"
	"chronik/wal/vfs"
)

// writeVolumePointer lets a later start notice that the data volume is missing. The node can run without the file, whose
// directory may be read-only.
func writeVolumePointer(s *config.Settings, log *slog.Logger) {
	if s.VolumePointer == "" {
		return
	}
	text := s.DataDir + "\n"
	if old, _ := os.ReadFile(s.VolumePointer); string(old) == text {
		return
	}
	f, err := os.OpenFile(s.VolumePointer, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err == nil {
		vfs.InheritOwner(s.VolumePointer)
		_, err = f.WriteString(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		log.Info("cannot record the location of the data directory", "error", err)
	}
}

// claimDir locks a file beside dir until the process ends, so that only one of two starting nodes chooses dir.
func claimDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	fd, err := unix.Open(dir+".lock", unix.O_RDONLY|unix.O_CREAT|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0o644)
	if err != nil {
		return err
	}
	err = unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB)
	if err != nil {
		_ = unix.Close(fd)
	}
	if errors.Is(err, unix.EWOULDBLOCK) {
		return loader.ErrClaimed
	}
	return err
}

// checkWritable stands in for claimDir in a process that starts no node. It checks dir, or its nearest parent that exists.
func checkWritable(dir string) error {
	err := unix.Access(dir, unix.W_OK|unix.X_OK)
	if errors.Is(err, os.ErrNotExist) && dir != "/" {
		return checkWritable(filepath.Dir(dir))
	}
	return err
}

// DataDirFlag makes Serve print the data directory instead of running a node. The image's scripts use it.
const DataDirFlag = "print-data-dir"

func printDataDir(w io.Writer, g loader.Given) error {
	dir, err := loader.DataDir(g)
	if err == nil {
		_, err = fmt.Fprintln(w, dir)
	}
	return err
}
