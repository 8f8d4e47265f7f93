package netio

import (
	"fmt"
	"testing"
)

func TestCloseFreesThePortDespiteAnInheritedDescriptor(t *testing.T) {
	port, err := ReservePort()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		l, err := ListenTCP(fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := l.(tcpListener).File() // a duplicate, as after fork
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = inherited.Close() })
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
