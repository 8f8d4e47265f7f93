//go:build linux && !portable

package process

import (
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how much later than requested the system may wake this process's threads. While any
// thread is in a system call, as a broker's always are, the Go runtime's monitor thread wakes every 20
// µs, which took a sixth of the CPU time. With this slack, a Java producer sent 11 to 14 % more, and
// three nodes took 23 % more batches of 1 KB. With 4 ms, responses came later.
const timerSlack = time.Millisecond

// RelaxTimers sets timerSlack. Threads inherit the slack of the thread that created them, and the
// runtime's monitor thread exists before any code of the program runs. So RelaxTimers executes the
// program again in the same process, which takes some milliseconds. It does nothing if the slack is not
// the system's default, because this is the second execution or the user has set it, or if it cannot be
// changed.
func RelaxTimers() {
	const defaultSlack = 50 * time.Microsecond
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if now, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || time.Duration(now) != defaultSlack {
		return
	}
	program, err := os.Executable()
	if err != nil || unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) != nil {
		return
	}
	_ = unix.Exec(program, os.Args, os.Environ()) // returns only if it fails
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0)
}
