//go:build linux && !portable

package vfs

import "golang.org/x/sys/unix"

// Exclusive takes a write lease for a moment, which the kernel grants only to a file's sole user. If somebody opens the file
// meanwhile, the process gets a SIGIO, which Go ignores.
func (o *osFile) Exclusive() bool {
	if _, err := unix.FcntlInt(o.f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(o.f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}
