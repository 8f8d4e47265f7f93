package wal

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"path"

	"chronik/wal/vfs"
	"chronik/wal/vfs/failpoint"
)

// ReplaceFile replaces a small file durably. After a crash it has either the old or the new content.
func ReplaceFile(fsys vfs.FS, dir, name string, b []byte) error {
	tmp := path.Join(dir, name+".new")
	f, err := fsys.Create(tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return err
	}
	failpoint.Here(failpoint.ReplacementWritten)
	if err := fsys.Rename(tmp, path.Join(dir, name)); err != nil {
		return err
	}
	failpoint.Here(failpoint.ReplacementRenamed)
	return fsys.SyncDir(dir)
}

// ReadFile reads a whole small file.
func ReadFile(fsys vfs.FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	return readAll(f, size)
}

// LinkOrCopy gives a file a second name, or makes a synced copy where there are no hard links. The name must be new.
func LinkOrCopy(fsys vfs.FS, from, to string) error {
	if err := fsys.Link(from, to); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	src, err := fsys.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = src.Close() }()
	dst, err := fsys.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(dst, 0), io.NewSectionReader(src, 0, math.MaxInt64))
	return errors.Join(err, dst.Sync(), dst.Close())
}
