package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group"
	"chronik/protocol/kerror"
)

// The share coordinator's topic is created on first use, and its partitions must then elect leaders and load. Like
// Apache Kafka, a request about a share group's offsets waits for that.
const (
	shareCoordinatorTimeout = 10 * time.Second
	shareCoordinatorBackoff = 100 * time.Millisecond
)

// passShareOffsets hands on a request that changes a share group's offsets, and replies with the response.
func (c *Call) passShareOffsets(id string) {
	if id == "" {
		c.Reply(group.Refuse(c.Request, kerror.InvalidGroupID))
		return
	}
	c.askShareOffsets(id, c.Request, c.Monotonic()+shareCoordinatorTimeout, c.Reply)
}

// askShareOffsets is askGroup, repeated until the deadline while a coordinator is not available.
func (c *Call) askShareOffsets(id string, req kmsg.Request, deadline time.Duration, then func(kmsg.Response)) {
	c.askGroup(id, req, Patience, func(resp kmsg.Response) {
		var code int16
		switch r := resp.(type) {
		case *kmsg.AlterShareGroupOffsetsResponse:
			code = r.ErrorCode
		case *kmsg.DeleteShareGroupOffsetsResponse:
			code = r.ErrorCode
		case *kmsg.DescribeShareGroupOffsetsResponse:
			code = r.Groups[0].ErrorCode
		}
		if kerror.Code(code) != kerror.CoordinatorNotAvailable || c.Monotonic() >= deadline {
			then(resp)
			return
		}
		c.After(shareCoordinatorBackoff, func() { c.askShareOffsets(id, req, deadline, then) })
	})
}
