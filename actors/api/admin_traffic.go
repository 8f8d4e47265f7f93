package api

import (
	"chronik/actors/node/traffic"
	"chronik/protocol/extension"
)

func rackTraffic(c *Call, _ *extension.None, reply respond[traffic.Reading]) {
	filter := visibility{call: c}
	reading := c.Client.Node.Traffic.Read(c.Monotonic(), c.Config(), func(topic string) bool { return filter.allows(describeTopic, topic) })
	if filter.stale != nil {
		reply(nil, filter.stale)
		return
	}
	reply(reading, nil)
}
