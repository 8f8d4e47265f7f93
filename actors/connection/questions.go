package connection

import (
	"cmp"
	"slices"
	"time"

	"chronik/actors/api"
)

// question is a request to another actor whose reply is awaited.
type question struct {
	token    uint64
	deadline time.Duration    // monotonic
	then     api.Continuation // nil once it was taken
}

// questions holds a connection's pending requests to other actors. A Kafka request makes one for each partition, so they
// share a list and a timer to avoid allocations.
type questions struct {
	list  []question // sorted by token; at least half of them are open
	open  int
	token uint64 // the newest
}

func (q *questions) add(deadline time.Duration, then api.Continuation) (token uint64) {
	q.token++
	q.open++
	q.list = append(q.list, question{q.token, deadline, then})
	return q.token
}

// take closes a question and returns its continuation, or nil if it is not open.
func (q *questions) take(token uint64) (then api.Continuation) {
	i, ok := slices.BinarySearchFunc(q.list, token, func(x question, t uint64) int { return cmp.Compare(x.token, t) })
	if !ok || q.list[i].then == nil {
		return nil
	}
	then, q.list[i].then = q.list[i].then, nil
	q.open--
	if 2*q.open < len(q.list) {
		q.list = slices.DeleteFunc(q.list, func(x question) bool { return x.then == nil })
	}
	return then
}

// overdue returns the tokens of the open questions whose deadline has come, and the first later deadline, or 0.
func (q *questions) overdue(now time.Duration) (tokens []uint64, next time.Duration) {
	for _, x := range q.list {
		switch {
		case x.then == nil:
		case x.deadline <= now:
			tokens = append(tokens, x.token)
		case next == 0 || x.deadline < next:
			next = x.deadline
		}
	}
	return tokens, next
}
