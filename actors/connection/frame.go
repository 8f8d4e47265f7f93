package connection

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/protocol"
)

const keyProduce = 0

// frame handles a frame from the client, or defers it.
func (c *Connection) frame(f env.Frame) {
	c.pacing.received++
	if c.gone || c.closing {
		free(f)
		return
	}
	c.active = c.monotonic()
	c.shared.bytesIn.Add(len(f.Payload) + 4)
	if len(c.deferred) > 0 || !c.take(f) {
		c.deferred = append(c.deferred, f)
	}
}

// retry handles the deferred frames, in order, as far as they may start.
func (c *Connection) retry() {
	for len(c.deferred) > 0 && !c.closing && !c.gone {
		f := c.deferred[0]
		c.deferred[0] = env.Frame{} // so that it is not freed twice after a panic
		if !c.take(f) {
			c.deferred[0] = f
			return
		}
		c.deferred = c.deferred[1:]
	}
	for _, f := range c.deferred {
		free(f)
	}
	c.deferred = nil
	if c.left && !c.gone && !c.client.Validating() {
		c.stop()
	}
}

// pause has the deferred frames tried again after decodeRetry, and not before.
func (c *Connection) pause() {
	if !c.paused {
		c.paused = true
		c.schedule(decodeRetry, func() { c.paused = false })
	}
}

func free(f env.Frame) {
	if f.Free != nil {
		f.Free()
	}
	f.Credit.Return()
}

// take handles one frame. It returns false if it is not the frame's turn, or there is no memory for it yet.
func (c *Connection) take(f env.Frame) bool {
	if c.shared.Outcast.Load() {
		free(f)
		c.hangUp() // expected after a removal, and the broker has logged why
		return true
	}
	if !c.admitUser() || c.refuseMuted() {
		free(f)
		return true
	}
	h, body, err := protocol.ParseHeader(f.Payload)
	if c.muted(f) || !c.mayStart(h, body) {
		return false
	}
	if err == nil { // a client's first ApiVersions may be too new for its header to be parsed
		c.session.Identify(h.ClientID)
	}
	if c.intercept(f, h.Key) {
		return true
	}
	row, served := api.Find(h.Key, h.Version)
	switch {
	case err != nil && !errors.Is(err, protocol.ErrUnsupportedVersion):
		c.malformed(f, err)
		return true
	case err != nil || !served:
		c.unsupported(f, h)
		return true
	case h.Key == keyProduce && !c.demand.measured && !c.admitProduce(len(body), withoutAcks(h, body)):
		c.pause()
		return false
	}
	cost, ok, err := c.memoryAllows(h, body)
	if err != nil {
		c.malformed(f, err)
		return true
	}
	if !ok || !c.dispatch(f, h, body, row, cost) {
		c.pause()
		return false
	}
	c.demand = demand{}
	return true
}

// mayProduce reports whether the node's backlog allows a produce request of some bytes now. While it is long, or
// memory is nearly exhausted, the connection may send trickle bytes a second, so that only those wait who cause it.
func (c *Connection) mayProduce(size int) bool {
	if !c.node.Backlog.Long() && c.node.Backlog.Pressure() != budget.Throttling {
		return true
	}
	now := c.monotonic()
	if c.node.Backlog.Full() || c.paid > now && !c.left {
		return false
	}
	c.paid = max(c.paid, now-time.Second) + time.Duration(size)*time.Second/trickle
	return true
}

// dispatch decodes a checked request and hands it to its handler. It returns false if there is no memory to
// decompress its batches yet.
func (c *Connection) dispatch(f env.Frame, h protocol.Header, body []byte, row *api.Row, cost int64) bool {
	if h.Key != keyProduce {
		body = bytes.Clone(body)
	}
	req, err := protocol.Decode(h.Key, h.Version, body)
	if err != nil {
		c.shared.decoding.Add(c.user, -cost)
		free(f)
		c.reject(fmt.Sprintf("%s: %v", protocol.Name(h.Key), err))
		return true
	}
	working, ok := c.reserveWorking(req)
	if !ok {
		c.shared.decoding.Add(c.user, -cost)
		return false
	}
	if working > 0 {
		defer c.shared.working.Add(c.user, -working)
	}
	var buffer *api.Buffer
	s := &slot{socket: c.socket, decoded: cost}
	if h.Key == keyProduce {
		s.others.Store(1) // the replicas that read the buffer
		if !withoutAcks(h, body) {
			s.credit, f.Credit = f.Credit, env.Credit{}
		}
		frame := f // captured by value
		buffer = api.NewBuffer(func() { free(frame); s.release() })
	} else {
		free(f)
		buffer = api.NewBuffer(nil)
	}
	defer buffer.Release() // also after a panic, or the node would lose the frame's credit
	call := api.NewCall(c.client, c, h, req, buffer, c.now())
	s.call, call.Size = call, len(f.Payload)
	c.queue = append(c.queue, s)
	row.Serve(call)
	return true
}

// malformed closes the connection: nothing after such a frame can be trusted.
func (c *Connection) malformed(f env.Frame, err error) {
	free(f)
	c.shared.malformed.Inc()
	c.reject(err.Error())
}

// reject closes the connection after all earlier requests are answered.
func (c *Connection) reject(why string) {
	c.complain("malformed request; closing connection", why)
	c.closing = true
	c.flush()
}

// unsupported handles a request whose key or version is not served. It closes the connection if the client
// could not read an error response.
func (c *Connection) unsupported(f env.Frame, h protocol.Header) {
	free(f)
	resp := api.Unsupported(h)
	if resp == nil {
		c.rejectVersion(h)
		return
	}
	s := &slot{answered: true, parts: protocol.EncodeResponse(h.CorrelationID, resp), socket: c.socket}
	for _, p := range s.parts {
		s.size += len(p)
	}
	c.queue = append(c.queue, s)
	c.flush()
}
