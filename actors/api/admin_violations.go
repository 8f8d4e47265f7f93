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
	c.Ask(c.Client.Shared.Validation.Validator, ask, func(answer any) {
		if got, ok := answer.(*validation.DescribeReply); ok {
			got.Mode = current.Mode()
			reply(&got.Violations, nil)
		} else {
			reply(nil, extension.ErrorFor(kerror.RequestTimedOut, ""))
		}
	})
}
