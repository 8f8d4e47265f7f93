package vfs

import "syscall"

// Erase makes a part of a file read as zeros, and frees its blocks if the file system can.
func Erase(f File, offset, length int64) error {
	if m, ok := modelled(f); ok {
		m.state.dirtyExtents.Add(1) // a hole changes only metadata
		f = m.File
	}
	if o := underlying(f); o != nil && punchHole(o.f, offset, length) == nil {
		return nil
	}
	zeros := make([]byte, min(length, stagingSize))
	for end := offset + length; offset < end; offset += stagingSize {
		if _, err := f.WriteAt(zeros[:min(end-offset, stagingSize)], offset); err != nil {
			return err
		}
	}
	return nil
}

// Allocated returns how much of a file's size has blocks. A copy by another tool may be sparse. On a copy-on-write
// file system blocks reserve nothing, and it returns the size. dir is the file's directory.
func Allocated(fsys FS, f File, dir string) (int64, error) {
	if x, ok := f.(*faultyFile); ok {
		f = x.File
	}
	o := underlying(f)
	if o == nil || Margin(fsys, dir) > 0 {
		return f.Size()
	}
	var st syscall.Stat_t
	err := syscall.Fstat(int(o.f.Fd()), &st)
	return min(st.Size, st.Blocks*512), err
}
