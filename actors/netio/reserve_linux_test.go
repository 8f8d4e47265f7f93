package netio

import (
	"fmt"
	"net"
	"testing"
)

func TestReservedPortsAreNotAssigned(t *testing.T) {
	listen := func(port int) int {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		return l.Addr().(*net.TCPAddr).Port
	}
	reserved := map[int]bool{}
	for range 100 {
		port, err := ReservePort()
		if err != nil {
			t.Fatal(err)
		}
		reserved[port] = true
	}
	for range 1000 {
		if port := listen(0); reserved[port] {
			t.Fatalf("reserved port %d was assigned to another listener", port)
		}
	}
	for port := range reserved {
		listen(port)
	}
}
