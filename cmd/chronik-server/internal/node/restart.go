package node

import (
	"os"
	"syscall"
)

// restart replaces the process by a new run of the program, which to the node is a crash and a start. It returns
// only if that fails.
func (n *server) restart() {
	program, err := os.Executable()
	if err == nil {
		err = syscall.Exec(program, os.Args, os.Environ())
	}
	n.log.Error("cannot restart", "error", err)
}
