package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// pushTelemetry answers PushTelemetry 0 (KIP-714). The client's metrics, in OpenTelemetry's encoding, are
// then exported at /metrics.
func pushTelemetry(c *Call) {
	req := c.Request.(*kmsg.PushTelemetryRequest)
	resp := kmsg.NewPtrPushTelemetryResponse()
	client, free := c.telemetryClient(), c.Retain()
	asked := false
	askFor(c, c.Client.Node.Telemetry, func(r message.ReplyTo) any {
		asked = true
		return &message.PushTelemetry{ReplyTo: r, Instance: req.ClientInstanceID, Client: client, Subscription: req.SubscriptionID,
			Terminating: req.Terminating, Codec: req.CompressionType, Metrics: req.Metrics, Free: free}
	}, func(r *message.PushTelemetryReply, ok bool) {
		if resp.ErrorCode = int16(kerror.RequestTimedOut); ok {
			resp.ErrorCode = int16(r.Reason)
		}
		c.Reply(resp)
	})
	if !asked {
		free()
	}
}
