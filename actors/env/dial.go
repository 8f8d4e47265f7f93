package env

import (
	"errors"
	"net"
	"syscall"
)

// NoRoute reports whether a dial failed because the host's name does not resolve, or the network cannot reach the host.
// Unlike a refused connection, such an error does not come from the host, which may be gone.
func NoRoute(err error) bool {
	_, unresolved := errors.AsType[*net.DNSError](err)
	return unresolved || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
