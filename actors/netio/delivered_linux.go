//go:build linux && !portable

package netio

import (
	"encoding/binary"
	"math"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// delivered returns how many bytes of the stream the kernel no longer references: acknowledged, and read if the peer is
// local. conn has the socket's addresses.
func delivered(fd int, conn net.Conn) int64 {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	acked := int64(info.Bytes_acked)
	if info.State == unix.BPF_TCP_CLOSE { // after a reset or a timeout, the queue is discarded
		acked = math.MaxInt64
	}
	// The peer's queue is read second, so that what arrives in between counts as unread.
	return acked - unreadByPeer(conn)
}

// The layout of a query for one socket and of its answer; see sock_diag(7).
const (
	diagRequest   = unix.SizeofNlMsghdr // struct inet_diag_req_v2
	diagID        = diagRequest + 8     // its struct inet_diag_sockid
	diagSize      = diagID + 48
	diagState     = unix.SizeofNlMsghdr + 1  // in struct inet_diag_msg
	diagReadQueue = unix.SizeofNlMsghdr + 56 // also in struct inet_diag_msg
)

// unreadByPeer returns the bytes in the receive queue of a connection's other end. That is only visible within one
// network namespace; otherwise it returns 0.
func unreadByPeer(conn net.Conn) int64 {
	ours, peer := addrPort(conn.LocalAddr()), addrPort(conn.RemoteAddr())
	if !peer.Addr().IsLoopback() && peer.Addr() != ours.Addr() {
		return 0
	}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0
	}
	defer func() { _ = unix.Close(fd) }()
	if _, err := unix.Write(fd, diagQuery(peer, ours)); err != nil {
		return 0
	}
	var answer [diagReadQueue + 4]byte
	n, _ := unix.Read(fd, answer[:]) // the kernel queued the answer during the write
	found := n == len(answer) && binary.NativeEndian.Uint16(answer[4:]) == unix.SOCK_DIAG_BY_FAMILY
	if !found || answer[diagState] == unix.BPF_TCP_LISTEN { // the lookup falls back to a listener on the same port
		return 0
	}
	return int64(binary.NativeEndian.Uint32(answer[diagReadQueue:]))
}

func addrPort(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	at := tcp.AddrPort() // zero for nil
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

// diagQuery asks for the TCP socket with these addresses.
func diagQuery(local, remote netip.AddrPort) []byte {
	b := make([]byte, diagSize)
	binary.NativeEndian.PutUint32(b, diagSize)
	binary.NativeEndian.PutUint16(b[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(b[6:], unix.NLM_F_REQUEST)
	b[diagRequest], b[diagRequest+1] = unix.AF_INET6, unix.IPPROTO_TCP
	if local.Addr().Is4() {
		b[diagRequest] = unix.AF_INET
	}
	binary.BigEndian.PutUint16(b[diagID:], local.Port())
	binary.BigEndian.PutUint16(b[diagID+2:], remote.Port())
	copy(b[diagID+4:], local.Addr().AsSlice())
	copy(b[diagID+20:], remote.Addr().AsSlice())
	binary.NativeEndian.PutUint64(b[diagID+40:], math.MaxUint64) // INET_DIAG_NOCOOKIE
	return b
}
