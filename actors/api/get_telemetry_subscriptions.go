package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

// telemetryCodecs are the compression codecs that clients may use for metrics, in order of preference.
var telemetryCodecs = []int8{int8(batch.Zstd), int8(batch.LZ4), int8(batch.Gzip), int8(batch.Snappy)}

// getTelemetrySubscriptions answers GetTelemetrySubscriptions 0 (KIP-714): which metrics the client
// should push, and how often.
func getTelemetrySubscriptions(c *Call) {
	req := c.Request.(*kmsg.GetTelemetrySubscriptionsRequest)
	resp := kmsg.NewPtrGetTelemetrySubscriptionsResponse()
	client := c.telemetryClient()
	askFor(c, c.Client.Node.Telemetry, func(r message.ReplyTo) any {
		return &message.GetTelemetrySubscriptions{ReplyTo: r, Instance: req.ClientInstanceID, Client: client}
	}, func(r *message.GetTelemetrySubscriptionsReply, ok bool) {
		switch {
		case !ok:
			resp.ErrorCode = int16(kerror.RequestTimedOut)
		case r.Reason != kerror.None:
			resp.ErrorCode = int16(r.Reason)
		default:
			resp.ClientInstanceID, resp.SubscriptionID, resp.RequestedMetrics = r.Instance, r.Subscription, r.Metrics
			resp.AcceptedCompressionTypes = telemetryCodecs
			resp.PushIntervalMillis, resp.TelemetryMaxBytes = int32(r.Interval.Milliseconds()), int32(c.Config().TelemetryMaxBytes)
			resp.DeltaTemporality = true
		}
		c.Reply(resp)
	})
}

// telemetryClient returns the attributes that subscriptions are matched against. As in Apache Kafka, the
// software of a client that did not report it is "unknown".
func (c *Call) telemetryClient() message.TelemetryClient {
	out := message.TelemetryClient{ID: c.Header.ClientID, SoftwareName: "unknown", SoftwareVersion: "unknown", Address: strings.TrimPrefix(c.Client.Host, "/"), Port: c.Client.Port}
	out.User = c.Client.user
	if name, version, ok := strings.Cut(c.Client.Software, " "); ok {
		out.SoftwareName, out.SoftwareVersion = name, version
	}
	return out
}
