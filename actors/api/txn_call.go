package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/transaction"
	"chronik/protocol/kerror"
)

// askCoordinator sends a request about one transactional id to this node's transaction manager. If there
// is no response in time, the connection is closed, since nobody knows whether the request was carried
// out.
func (c *Call) askCoordinator(id string, req kmsg.Request, then func(kmsg.Response)) {
	req.SetVersion(c.Header.Version)
	ask := &message.TxnCall{ID: id, Request: req, User: c.Client.user}
	askFor(c, c.Client.Node.Transactions, func(r message.ReplyTo) any {
		ask.ReplyTo = r
		return ask
	}, func(r *message.TxnReply, ok bool) {
		switch {
		case c.Answered():
		case !ok:
			c.Close("no response from the transaction coordinator")
		default:
			then(r.Response)
		}
	})
}

// passTransaction hands on the client's request unchanged, and replies with the response.
func (c *Call) passTransaction(id string) {
	if id == "" {
		c.Reply(transaction.Refuse(c.Request, kerror.InvalidRequest))
		return
	}
	c.askCoordinator(id, c.Request, func(r kmsg.Response) { c.Reply(r) })
}
