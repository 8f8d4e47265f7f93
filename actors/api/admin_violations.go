package api

import (
	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/registry/validation"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/protocol/schemaapi"
)

func schemaViolations(c *Call, r *admincall.ViolationsRequest, reply respond[schemaapi.Violations]) {
	im := c.Image()
	topic := im.Topics[r.Topic]
	if topic == nil {
		reply(nil, extension.Errorf(kerror.UnknownTopicOrPartition, "topic %.255q does not exist", r.Topic))
		return
	}
	current := validation.Rules{Validation: c.Client.topicConfig(im, topic).Validation}
	ask := func(to message.ReplyTo) any { return &validation.Describe{ReplyTo: to, Topic: topic.ID} }
	askFor(c, c.Client.Shared.Validation.Validator, ask, func(got *validation.DescribeReply, ok bool) {
		if ok {
			got.Mode = current.Mode()
			reply(&got.Violations, nil)
		} else {
			reply(nil, extension.ErrorFor(kerror.RequestTimedOut, ""))
		}
	})
}
