package connection

import (
	"bytes"
	"encoding/binary"
	"math"

	"chronik/protocol"
)

// order decides when the next request of a connection may start. The rule is:
//
//	A request starts only when all earlier requests of its connection have taken effect and have been answered.
//	The one exception: a Produce may start behind Produces with the same acks and transactional id.
//
// So requests have the results that they would have if the client sent them one at a time, as in Apache Kafka.
// The exception keeps that property, since a replica appends such batches in the order in which they arrive. It
// does not across acks or transactions: a batch with acks=0 may wait for room, and the first batch of a
// transaction waits for its coordinator.
// Nor does it apply while batches wait for schema validation, since their replicas have not seen them yet.
type order struct {
	pipeline []byte // pipelineOf the request that started last
	settling bool   // replicas were asked to confirm the batches with acks=0
}

// mayStart reports whether the request with this header and body may start now. If not, it may after a later
// message of the actor.
func (c *Connection) mayStart(h protocol.Header, body []byte) bool {
	if c.client.Validating() {
		return false
	}
	o, pipeline := &c.order, pipelineOf(h, body)
	if len(pipeline) > 0 && bytes.Equal(pipeline, o.pipeline) {
		return true
	}
	if len(c.queue) > 0 || o.settling {
		return false
	}
	// A Produce with acks=0 has no response that would tell when it has taken effect.
	if c.client.Unconfirmed() {
		o.settling = true
		c.client.ConfirmAppends(c, func() { o.settling = false })
		if o.settling {
			return false
		}
	}
	o.pipeline = append(o.pipeline[:0], pipeline...)
	return true
}

// pipelineOf returns the bytes of a Produce request that encode its transactional id and acks. It returns nil
// for any other request, and for a body that is malformed there.
func pipelineOf(h protocol.Header, body []byte) []byte {
	const firstTransactional, firstFlexible, acksSize = 3, 9, 2
	if h.Key != keyProduce || h.Version < firstTransactional || len(body) < 2 {
		return nil
	}
	end := 2 + max(int(int16(binary.BigEndian.Uint16(body))), 0)
	if h.Version >= firstFlexible {
		length, size := binary.Uvarint(body)
		if size <= 0 || length > math.MaxInt16+1 {
			return nil
		}
		end = size + max(int(length)-1, 0)
	}
	if end+acksSize > len(body) {
		return nil
	}
	return body[:end+acksSize]
}
