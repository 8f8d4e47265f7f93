package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/actors/share"
	"chronik/protocol/kerror"
)

// askShares sends a request about the state of share-partitions to this node's share manager, one message
// for each share-partition. then gets the responses in the order of the request, or none if the request
// names no share-partition or no group.
func (c *Call) askShares(then func([]kmsg.Response)) {
	var keys []message.ShareKey
	var asks []kmsg.Request
	share.Each(c.Request, func(k message.ShareKey, req kmsg.Request) { keys, asks = append(keys, k), append(asks, req) })
	if len(keys) > 0 && keys[0].Group == "" {
		keys, asks = nil, nil
	}
	out := make([]kmsg.Response, len(asks))
	arrived := gather(len(asks), func() { then(out) })
	for i, k := range keys {
		if k.Index < 0 {
			out[i] = share.RefuseText(asks[i], k, kerror.InvalidRequest, "The partition id cannot be a negative number.")
			arrived()
			continue
		}
		ask := &message.ShareCall{Key: k, Request: asks[i]}
		askFor(c, c.Client.Node.Shares, func(r message.ReplyTo) any {
			ask.ReplyTo = r
			return ask
		}, func(r *message.ShareReply, ok bool) {
			if ok {
				out[i] = r.Response
			} else {
				out[i] = share.Refuse(asks[i], k, kerror.CoordinatorNotAvailable)
			}
			arrived()
		})
	}
}
