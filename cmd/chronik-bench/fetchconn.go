package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fetchVersion     = 10 // as old as produceVersion; it names topics, not their ids
	maxFetchResponse = 200 << 20
)

// fetchConn is a socket that reads all responses into one buffer. A client that allocates a buffer for each needs
// more CPU than the broker.
type fetchConn struct {
	net.Conn
	buf []byte
}

var fetchFormatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("chronik-bench"))

// roundTrip returns a response whose batches are valid until the next call.
func (c *fetchConn) roundTrip(req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	req.Version = fetchVersion
	c.buf = fetchFormatter.AppendRequest(c.buf[:0], req, 1)
	if _, err := c.Write(c.buf); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(c, c.buf[:4]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(c.buf))
	if size < 4 || size > maxFetchResponse {
		return nil, fmt.Errorf("invalid response size of %d bytes", size)
	}
	c.buf = slices.Grow(c.buf[:0], size)[:size]
	if _, err := io.ReadFull(c, c.buf); err != nil {
		return nil, err
	}
	resp := &kmsg.FetchResponse{Version: fetchVersion}
	return resp, resp.ReadFrom(c.buf[4:]) // after the correlation id
}
