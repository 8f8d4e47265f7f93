package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	produceVersion = 7
	dialTimeout    = time.Second
)

var errClosed = errors.New("connection closed")

// link is a socket to one leader. Its reader matches responses to sends by their order.
type link struct {
	conn   net.Conn  // nil if connecting failed
	sent   chan send // has room for all sends in flight
	view   int       // number of the view with which it was opened
	broken atomic.Bool
}

// linkTo returns the link to a partition's leader. A broken link is opened again only after the leaders were
// looked up again, not for each send.
func (c *connection) linkTo(v *view, partition int32) (*link, error) {
	addr := v.leaders[partition]
	if addr == "" {
		return nil, errors.New("no leader")
	}
	l := c.links[addr]
	if l != nil && !l.broken.Load() {
		return l, nil
	}
	if l != nil && l.view == v.number {
		return nil, errClosed
	}
	if l != nil {
		l.close()
	}
	l = &link{sent: make(chan send, cap(c.places)), view: v.number}
	c.links[addr] = l
	conn, err := c.o.credentials.Dial(addr, dialTimeout)
	if err != nil {
		l.broken.Store(true)
		return nil, err
	}
	_ = conn.SetWriteDeadline(c.m.until.Add(overtime)) // in case the broker stops reading
	l.conn = conn
	c.readers.Go(func() { c.read(l) })
	return l, nil
}

// close ends the reader, after it has handed back the sends without a response.
func (l *link) close() {
	if l.conn != nil {
		l.conn.Close()
	}
	close(l.sent)
}

// read reads responses until the socket is closed, and then hands back every send without one.
func (c *connection) read(l *link) {
	buf := make([]byte, 64<<10)
	for s := range l.sent {
		if !l.broken.Load() {
			answer, err := readAnswer(l.conn, buf)
			if err == nil {
				c.answered(s, answer)
				continue
			}
			l.broken.Store(true)
			l.conn.Close()
		}
		s.why = errClosed.Error()
		c.refused <- s
	}
}

// answer is a broker's response for one batch.
type answer struct {
	partition int32
	code      int16
	offset    int64
}

func readAnswer(from io.Reader, buf []byte) (answer, error) {
	if _, err := io.ReadFull(from, buf[:4]); err != nil {
		return answer{}, err
	}
	n := int(binary.BigEndian.Uint32(buf))
	if n > len(buf) {
		return answer{}, fmt.Errorf("invalid response size of %d bytes", n)
	}
	if _, err := io.ReadFull(from, buf[:n]); err != nil {
		return answer{}, err
	}
	// correlation id, topics(1), name, partitions(1), index, error code, base offset
	at := 10 + int(binary.BigEndian.Uint16(buf[8:])) + 4
	return answer{int32(binary.BigEndian.Uint32(buf[at:])), int16(binary.BigEndian.Uint16(buf[at+4:])), int64(binary.BigEndian.Uint64(buf[at+6:]))}, nil
}

// answered counts an acknowledgement, or hands back a send that was refused with a retriable error.
func (c *connection) answered(s send, a answer) {
	now := time.Now()
	err := kerr.ErrorForCode(a.code)
	if kerr.IsRetriable(err) {
		s.why = err.(*kerr.Error).Message
		c.refused <- s
		return
	}
	<-c.places
	if c.away[s.frame].Load() {
		c.away[s.frame].Store(false)
	}
	if err != nil {
		select {
		case c.failed <- err:
		default: // one error is enough
		}
		return
	}
	if c.acked != nil {
		c.acked.add(a.partition, a.offset, s.number)
	}
	c.lane.record(s.at, now, 1, c.batch.records, len(c.batch.raw))
}
