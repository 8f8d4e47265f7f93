package e2e

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

func syncFS(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

func mountTmpfs(dir, size string) error { return unix.Mount("none", dir, "tmpfs", 0, "size="+size) }

func DetachMount(dir string) error { return unix.Unmount(dir, unix.MNT_DETACH) }

func LimitOpenFiles(pid int, limit uint64) error {
	return unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: limit, Max: limit}, nil)
}
