package connection

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api"
	"chronik/actors/env"
	"chronik/actors/node/budget"
	"chronik/protocol"
	"chronik/protocol/config"
)

const (
	// connectionMemory is the node memory required per connection, from which the default connection limit is derived. A
	// connection uses up to a third of it outside any budget.
	connectionMemory = 128 << 10
	// handlingFactor estimates a handler's memory as a multiple of the decoded request's size.
	handlingFactor = 8
	// Requests and responses up to these sizes in memory are not counted.
	uncountedRequest  = 32 << 10
	uncountedResponse = 16 << 10

	// While stalled readers hold over half of the responses' memory, a client must read a pending response within slowReaderGrace,
	// plus one second for every slowReaderRate pending bytes.
	slowReaderGrace = 5 * time.Second
	slowReaderRate  = 1 << 20
)

// maxConnections returns max.connections or, if that is not set, as many as the node's memory allows.
func maxConnections(cfg *config.Broker, b budget.Budget) int64 {
	if cfg.MaxConnections > 0 && cfg.MaxConnections < math.MaxInt32 {
		return int64(cfg.MaxConnections)
	}
	return b.Memory() / connectionMemory
}

// overlaps reports whether requests may start while this one is under way (see order).
func overlaps(payload []byte) bool {
	return len(payload) > 1 && payload[0] == 0 && payload[1] == keyProduce
}

// demand is the memory that the first deferred frame is known to need. It is kept so that a frame that waits is
// not checked and decoded again at each attempt.
type demand struct {
	measured bool
	handling int64 // from decoding until the response
	working  bool  // its handler needs memory for decompression
}

// memoryAllows reports whether the node has the memory to start a request now. If so, cost is counted in
// Shared.decoding. An error means that the request is malformed, or could never be decoded.
func (c *Connection) memoryAllows(h protocol.Header, body []byte) (cost int64, ok bool, err error) {
	b, d := c.node.Budget, &c.demand
	if !d.measured {
		limit := min(protocol.Budget(len(body)), max(b.OneRequest(), protocol.Budget(0)))
		n, err := protocol.Measure(h.Key, h.Version, body, limit)
		if err != nil {
			return 0, false, err
		}
		uncounted := int64(smallRequest) // the frame of a Produce stays counted
		if h.Key != keyProduce {
			n, uncounted = handlingFactor*n+int64(len(body)), uncountedRequest
		}
		d.measured = true
		if n > uncounted {
			d.handling = n
		}
	}
	switch {
	case d.working && c.shared.working.Room(c.user, b.Requests()/2) <= 0:
	case h.Key == keyProduce && c.shared.ProduceMustWait(c.user):
	case withoutAcks(h, body) && c.node.Backlog.Unlogged.Load() >= b.Requests():
		// With acks, the frame's memory credit is held until the response, and so covers the batch's copy in the log.
	case commits(h.Key) && c.node.Backlog.Overflowing():
	case c.shared.ResponseMustWait(c.user, h.Key):
	default:
		return d.handling, c.shared.decoding.Overdraw(c.user, d.handling, b.Requests()/2), nil
	}
	return 0, false, nil
}

// commits reports whether a request stores offsets, which add to the backlog as records do.
func commits(key int16) bool {
	return key == int16(kmsg.OffsetCommit) || key == int16(kmsg.TxnOffsetCommit)
}

func withoutAcks(h protocol.Header, body []byte) bool {
	p := pipelineOf(h, body)
	return len(p) > 0 && p[len(p)-1] == 0 && p[len(p)-2] == 0
}

// reserveWorking counts the memory that decompressing a request's batches needs in Shared.working.
func (c *Connection) reserveWorking(req kmsg.Request) (n int64, ok bool) {
	n = api.WorkingMemory(req, c.node.Budget)
	c.demand.working = n > 0
	return n, c.shared.working.Overdraw(c.user, n, c.node.Budget.Requests()/2)
}

// holdResponse charges a large response to the memory budget until it is sent, unless its handler already has, and starts
// monitoring how fast the client reads.
func (c *Connection) holdResponse(s *slot) {
	if s.size <= uncountedResponse {
		return
	}
	if s.sent == nil {
		s.sent = c.shared.HoldResponse(c.user, int64(s.size))
	}
	if !c.reader.watched {
		c.reader = slowReader{watched: true, since: c.monotonic(), responses: c.unsent.responses.Load()}
		c.schedule(time.Second, c.checkReader)
	}
}

// slowReader tracks the read progress of a client with large unsent responses.
type slowReader struct {
	watched      bool
	responses    int64         // number of responses sent
	since        time.Duration // when that number last changed; monotonic
	stalledBytes int64         // this connection's part of Shared.stalledBytes
}

// setStalledBytes sets this connection's part of Shared.stalledBytes.
func (c *Connection) setStalledBytes(n int64) {
	c.shared.stalledBytes.Add(n - c.reader.stalledBytes)
	c.reader.stalledBytes = n
}

// checkReader closes the connection if its client does not read, and such clients hold most of the responses' memory.
// A shortage that fast consumers cause passes by itself.
func (c *Connection) checkReader() {
	r, waiting := &c.reader, c.unsent.bytes.Load()
	if waiting == 0 {
		r.watched = false
		c.setStalledBytes(0)
		return
	}
	if n := c.unsent.responses.Load(); n != r.responses {
		r.responses, r.since = n, c.monotonic()
		c.setStalledBytes(0)
	} else {
		c.setStalledBytes(max(waiting, c.client.UnsentFetchMemory()))
	}
	late := c.monotonic()-r.since >= slowReaderGrace+time.Duration(waiting/slowReaderRate)*time.Second
	socket, ok := c.socket.(env.SecureSocket)
	if !ok || !late || c.shared.stalledBytes.Load() <= c.shared.Budget.Responses()/2 {
		c.schedule(time.Second, c.checkReader)
		return
	}
	c.shared.evicted.Inc()
	c.complain("connection closed", "the client reads its responses too slowly, and others need the memory")
	socket.Abort()
}
