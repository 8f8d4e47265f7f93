package api

import (
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/transaction"
	"chronik/protocol/kerror"
)

// TestListTransactionsByPattern: the pattern for transactional ids is compiled once, by the client's own
// connection. A long one takes a while, and the node may have fifty partitions of __transaction_state.
func TestListTransactionsByPattern(t *testing.T) {
	list := func(pattern string) (ids string, code kerror.Code) {
		d := newDesk(t)
		d.Node.Transactions = actor.NewPID("here", "transactions")
		req := kmsg.NewPtrListTransactionsRequest()
		req.TransactionalIDPattern = &pattern
		d.request(2, req)
		if len(d.asked) > 0 {
			answer(d, func(q *message.TxnCall, to message.Answered) any {
				r := transaction.Refuse(q.Request, kerror.None).(*kmsg.ListTransactionsResponse)
				for _, id := range []string{"a", "ab", "b"} {
					r.TransactionStates = append(r.TransactionStates, kmsg.ListTransactionsResponseTransactionState{TransactionalID: id})
				}
				return &message.TxnReply{Answered: to, Response: r}
			})
		}
		resp := kmsg.NewPtrListTransactionsResponse()
		resp.Version = 2
		if err := resp.ReadFrom(d.answers[0][5:]); err != nil {
			t.Fatal(err)
		}
		var all []string
		for _, x := range resp.TransactionStates {
			all = append(all, x.TransactionalID)
		}
		return strings.Join(all, " "), kerror.Code(resp.ErrorCode)
	}
	for pattern, want := range map[string]string{"": "a ab b", "a": "a", "a.*": "a ab", "a|b": "a b"} {
		if ids, code := list(pattern); ids != want || code != kerror.None {
			t.Errorf("%q lists %q (%v), wanted %q", pattern, ids, code, want)
		}
	}
	if ids, code := list("a("); ids != "" || code != kerror.InvalidRegularExpression {
		t.Errorf("an invalid pattern lists %q (%v)", ids, code)
	}
}
