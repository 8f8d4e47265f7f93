package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// initProducerID answers InitProducerId 0-5. The coordinator answers transactional producers. An
// idempotent producer always gets a new id, even if it names its old one: without a transactional id,
// nothing ties it to its past.
func initProducerID(c *Call) {
	req := c.Request.(*kmsg.InitProducerIDRequest)
	resp := kmsg.NewPtrInitProducerIDResponse()
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	switch {
	case req.TransactionalID != nil && *req.TransactionalID == "":
		resp.ErrorCode = int16(kerror.InvalidRequest)
	case req.ProducerID == -1 && req.ProducerEpoch != -1, req.ProducerID != -1 && req.ProducerEpoch == -1:
		resp.ErrorCode = int16(kerror.InvalidRequest)
	case req.TransactionalID != nil:
		c.passTransaction(*req.TransactionalID)
		return
	default:
		askFor(c, c.Client.Node.ProducerIDs, func(r message.ReplyTo) any {
			return &message.AllocateProducerID{ReplyTo: r}
		}, func(r *message.AllocateProducerIDReply, ok bool) {
			switch {
			case !ok:
				resp.ErrorCode = int16(kerror.CoordinatorNotAvailable)
			case r.Reason != kerror.None:
				resp.ErrorCode = int16(r.Reason)
			default:
				resp.ProducerID, resp.ProducerEpoch = int64(r.ID), 0
			}
			c.Reply(resp)
		})
		return
	}
	c.Reply(resp)
}
