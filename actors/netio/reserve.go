package netio

import "net"

// ReservePort returns a free loopback port for a later Listen. It leaves a connection of that port in TIME_WAIT, so for
// a minute Linux assigns the port to no other socket.
func ReservePort() (int, error) {
	listener, err := ListenTCP("127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer func() { _ = listener.Close() }()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	defer func() { _ = client.Close() }()
	server, err := listener.Accept()
	if err != nil {
		return 0, err
	}
	port := listener.Addr().(*net.TCPAddr).Port
	return port, server.Close() // the side that closes first enters TIME_WAIT
}
