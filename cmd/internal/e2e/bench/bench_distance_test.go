//go:build e2e

package bench

import (
	"io"
	"net"
	"testing"
	"time"
)

// distanceWindow is what a connection carries in a round trip: Linux's default limit of a send buffer.
const distanceWindow = 4 << 20

// startDistance forwards connections from addr to target until the test ends. Responses have the whole delay.
func startDistance(t *testing.T, addr, target string, roundTrip time.Duration) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				_ = client.Close()
				continue
			}
			go func() {
				_, _ = io.Copy(server, client)
				_ = server.Close()
			}()
			go func() {
				copyDelayed(client, server, roundTrip)
				_ = client.Close()
			}()
		}
	}()
}

// copyDelayed copies until from ends. The bytes under way are in a ring of distanceWindow.
func copyDelayed(to io.Writer, from io.Reader, delay time.Duration) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	const maxChunks, maxChunk = 4096, 256 << 10
	chunks, delivered := make(chan chunk, maxChunks), make(chan int, 2*maxChunks)
	go func() {
		defer close(chunks)
		ring := make([]byte, distanceWindow)
		for at, free := 0, len(ring); ; {
			for free == 0 || len(delivered) > 0 {
				free += <-delivered
			}
			n, err := from.Read(ring[at:min(at+min(free, maxChunk), len(ring))])
			chunks <- chunk{ring[at : at+n], time.Now().Add(delay)}
			if err != nil {
				return
			}
			at, free = (at+n)%len(ring), free-n
		}
	}()
	for c := range chunks {
		<-time.After(time.Until(c.due))
		_, _ = to.Write(c.bytes) // the other direction notices a closed connection
		delivered <- len(c.bytes)
	}
}
