package wal

import (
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
	if _, err = f.WriteAt(b, 0); err == nil {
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
