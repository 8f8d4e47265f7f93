package env

import (
	"errors"
	"syscall"
)

// NoRoute reports whether a dial failed because the network cannot reach the host. Unlike a refused connection, that
// error does not come from the host, which may be gone.
func NoRoute(err error) bool {
	return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
