package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// logTail reports whether a log has no batch between an offset and the high watermark. The replica only plans a fetch, which
// reads nothing and needs no response memory.
func logTail(c *Call, r *admincall.LogTailRequest, reply respond[admincall.LogTailResponse]) {
	_, _, replica, code := c.lookup(c.Image(), r.Topic, [16]byte{}, false, r.Partition)
	if code != kerror.None {
		reply(nil, extension.ErrorFor(code, ""))
		return
	}
	ask := func(to message.ReplyTo) any {
		return &message.Fetch{ReplyTo: to, Offset: kafka.Offset(r.Offset), MaxBytes: 1, MinOne: true, Undelayed: true,
			LeaderEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
	}
	askFor(c, replica, ask, func(plan *message.FetchReply, ok bool) {
		switch {
		case !ok:
			reply(nil, extension.ErrorFor(kerror.RequestTimedOut, ""))
		case plan.Reason != kerror.None:
			reply(nil, extension.ErrorFor(plan.Reason, ""))
		default:
			reply(&admincall.LogTailResponse{HighWatermark: int64(plan.HighWatermark),
				Empty: len(plan.Batches) == 0 && plan.Cold == nil && plan.Remote == nil}, nil)
		}
	})
}
