package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kerror"
)

// deleteTopics answers DeleteTopics 1-6. Topics are named or, from version 6 on, may be given by id.
func deleteTopics(c *Call) {
	req := c.Request.(*kmsg.DeleteTopicsRequest)
	resp := kmsg.NewPtrDeleteTopicsResponse()
	topics := req.Topics
	for i := range req.TopicNames {
		t := kmsg.NewDeleteTopicsRequestTopic()
		t.Topic = &req.TopicNames[i]
		topics = append(topics, t)
	}
	var want message.DeleteTopics
	var place []int
	seen := map[message.TopicName]int{}
	for _, t := range topics {
		n := message.TopicName{ID: t.TopicID}
		if t.Topic != nil {
			n.Name = *t.Topic
		}
		seen[n]++
	}
	for _, t := range topics {
		x := kmsg.NewDeleteTopicsResponseTopic()
		x.Topic, x.TopicID = t.Topic, t.TopicID
		n := message.TopicName{ID: t.TopicID}
		if t.Topic != nil {
			n.Name = *t.Topic
		}
		if seen[n] == 0 { // refused already as a duplicate
			continue
		}
		code, text := kerror.None, ""
		switch {
		case !c.Config().DeleteTopics && req.Version < 3: // these versions do not know the next code
			code, text = kerror.InvalidRequest, "Topic deletion is disabled."
		case !c.Config().DeleteTopics:
			code, text = kerror.TopicDeletionDisabled, kerror.TopicDeletionDisabled.Text()
		case n.Name != "" && n.ID != [16]byte{}:
			code, text = kerror.InvalidRequest, "You may not specify both topic name and topic id."
		case t.Topic != nil && n == message.TopicName{}:
			code, text = kerror.UnknownTopicOrPartition, kerror.UnknownTopicOrPartition.Text()
		case n == message.TopicName{}:
			code, text = kerror.InvalidRequest, "Neither topic name nor id were specified."
		case seen[n] > 1:
			code, text = kerror.InvalidRequest, "Duplicate topic name."
			if n.Name == "" {
				text = "Duplicate topic id."
			}
			seen[n] = 0
		}
		if code != kerror.None {
			x.ErrorCode, x.ErrorMessage = int16(code), &text
		} else {
			want.Topics = append(want.Topics, n)
			place = append(place, len(resp.Topics))
		}
		resp.Topics = append(resp.Topics, x)
	}
	if len(want.Topics) == 0 {
		c.Reply(resp)
		return
	}
	var got message.TopicResults
	drainAndDelete(c, want, millis(req.TimeoutMillis), &got, func(code kerror.Code, text string) {
		for i, at := range place {
			x := &resp.Topics[at]
			code, text := code, text
			if code == kerror.None {
				r := &got.Topics[i]
				code, text, x.TopicID = r.Code, r.Message, r.ID
				if r.Name != "" {
					x.Topic = &r.Name
				}
			}
			x.ErrorCode, x.ErrorMessage = int16(code), nullable(text)
		}
		c.Reply(resp)
	})
}
