package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// writeTxnMarkers answers WriteTxnMarkers 1-2. Administrators use it to end a hanging transaction
// (KIP-664); the coordinators send their markers over the links between nodes. Version 2 adds the version
// of the transaction.
func writeTxnMarkers(c *Call) {
	req := c.Request.(*kmsg.WriteTxnMarkersRequest)
	im := c.Image()
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	total := 0
	for i := range req.Markers {
		for j := range req.Markers[i].Topics {
			total += len(req.Markers[i].Topics[j].Partitions)
		}
	}
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(req.Markers))
	arrived := gather(total, func() { c.Reply(resp) })
	for i := range req.Markers {
		m, x := &req.Markers[i], &resp.Markers[i]
		x.ProducerID = m.ProducerID
		x.Topics = make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(m.Topics))
		for j := range m.Topics {
			t, y := &m.Topics[j], &x.Topics[j]
			y.Topic = t.Topic
			y.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for k, index := range t.Partitions {
				out := &y.Partitions[k]
				out.Partition = index
				topic, part, _, code := c.lookup(im, t.Topic, [16]byte{}, false, index)
				if part == nil {
					out.ErrorCode = int16(code)
					arrived()
					continue
				}
				if topic.Mirror.IsCopy() { // its replica would acknowledge the marker, and drop it
					out.ErrorCode = int16(kerror.PolicyViolation)
					arrived()
					continue
				}
				w := &message.WriteMarker{Group: part.Group, Producer: kafka.ProducerID(m.ProducerID), Epoch: kafka.ProducerEpoch(m.ProducerEpoch),
					CoordinatorEpoch: m.CoordinatorEpoch, Version: m.TransactionVersion, Commit: m.Committed, Local: true}
				askFor(c, c.Client.Node.Transactions, func(r message.ReplyTo) any {
					w.ReplyTo = r
					return w
				}, func(r *message.WriteMarkerReply, ok bool) {
					if ok {
						out.ErrorCode = int16(r.Reason)
					} else {
						out.ErrorCode = int16(kerror.RequestTimedOut)
					}
					arrived()
				})
			}
		}
	}
}
