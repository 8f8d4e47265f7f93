package netio

import (
	"net"
	"syscall"
)

// ListenTCP is like net.Listen, but on Linux the port is free as soon as Close returns. With net.Listen, a child process
// that has forked but not yet called exec keeps the socket listening. During Close, Accept may fail with EINVAL.
func ListenTCP(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return tcpListener{l.(*net.TCPListener)}, nil
}

type tcpListener struct{ *net.TCPListener }

// Close shuts the socket down first, which affects all of its descriptors. Systems other than Linux may refuse that.
func (l tcpListener) Close() error {
	if raw, err := l.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) })
	}
	return l.TCPListener.Close()
}
