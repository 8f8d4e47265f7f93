package api

import (
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/transaction"
	"chronik/protocol"
	"chronik/protocol/kerror"
)

// listTransactions answers ListTransactions 0-2 with the transactions that this node coordinates. Version 2
// adds a pattern for ids. Compiling a long one takes a while, so that not every partition should do it.
func listTransactions(c *Call) {
	req := c.Request.(*kmsg.ListTransactionsRequest)
	var pattern *regexp.Regexp
	if p := req.TransactionalIDPattern; p != nil && *p != "" {
		var err error
		if pattern, err = protocol.Pattern(*p); err != nil {
			c.Reply(transaction.Refuse(req, kerror.InvalidRegularExpression))
			return
		}
	}
	c.askCoordinator("", req, func(r kmsg.Response) {
		resp := r.(*kmsg.ListTransactionsResponse)
		resp.UnknownStateFilters = transaction.UnknownStates(req.StateFilters)
		if pattern != nil {
			resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(x kmsg.ListTransactionsResponseTransactionState) bool {
				return !pattern.MatchString(x.TransactionalID)
			})
		}
		c.Reply(resp)
	})
}
