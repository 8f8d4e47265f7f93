package audit

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"

	"chronik/wal/vfs"
)

// keptFiles is how many rotated files are kept, as PATH.1 (the newest) and so on.
const keptFiles = 4

// file is the audit log on disk. It is open only while events keep coming.
type file struct {
	fs       vfs.FS
	path     string
	maxBytes int64
	open     vfs.File
	size     int64
}

// probe creates the file if needed, and returns an error if it is not writable.
func (f *file) probe() error {
	err := f.fs.MkdirAll(path.Dir(f.path))
	if err == nil {
		err = f.reopen()
	}
	if err != nil {
		return fmt.Errorf("audit.log.file: %w; name a file that this process may write", err)
	}
	return f.close()
}

// reopen opens the file for appending. It ends a line that a crash has left unfinished.
func (f *file) reopen() (err error) {
	opened, err := f.fs.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		opened, err = f.fs.Create(f.path)
	}
	if err != nil {
		return err
	}
	last := []byte{'\n'}
	f.size, err = opened.Size()
	if err == nil && f.size > 0 {
		_, err = opened.ReadAt(last, f.size-1)
	}
	if err == nil && last[0] != '\n' {
		_, err = opened.WriteAt([]byte{'\n'}, f.size)
		f.size++
	}
	if err != nil {
		return errors.Join(err, opened.Close())
	}
	f.open = opened
	return nil
}

func (f *file) write(line []byte) error {
	if f.open == nil {
		if err := f.reopen(); err != nil {
			return err
		}
	}
	if f.size > 0 && f.size+int64(len(line)) > f.maxBytes {
		if err := f.rotate(); err != nil {
			return err
		}
	}
	if _, err := f.open.WriteAt(line, f.size); err != nil {
		return errors.Join(err, f.close())
	}
	f.size += int64(len(line))
	return nil
}

func (f *file) rotate() error {
	if err := f.close(); err != nil {
		return err
	}
	for i := keptFiles; i > 0; i-- {
		from := f.path
		if i > 1 {
			from += "." + strconv.Itoa(i-1)
		}
		if err := f.fs.Rename(from, f.path+"."+strconv.Itoa(i)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return f.reopen()
}

// close syncs and closes the file.
func (f *file) close() error {
	if f.open == nil {
		return nil
	}
	err := errors.Join(f.open.Sync(), f.open.Close(), f.fs.SyncDir(path.Dir(f.path)))
	f.open = nil
	return err
}
