package process

import (
	"log/slog"

	"golang.org/x/sys/unix"
)

// enoughFiles is what a small node needs: each connection, link and open segment takes a descriptor.
const enoughFiles = 4096

// RaiseFileLimit raises the limit of open files as far as the process is allowed to, and warns if that is
// too low.
func RaiseFileLimit(log *slog.Logger) {
	var l unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		log.Warn("cannot read the open file limit", "error", err)
		return
	}
	if l.Cur < l.Max {
		raised := unix.Rlimit{Cur: l.Max, Max: l.Max}
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &raised); err == nil {
			l = raised
		}
	}
	if l.Cur < enoughFiles {
		log.Warn(
			"open file limit is too low for many clients or partitions; raise it, for example with ulimit -n 65536",
			"limit", l.Cur, "recommended", enoughFiles)
		return
	}
	log.Debug("open file limit", "limit", l.Cur)
}
