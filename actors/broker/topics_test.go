package broker

import (
	"testing"

	"chronik/actors/actortest/stage"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

func TestOneCreationPerTopicAtATime(t *testing.T) {
	f := newFixture(t)
	tc := &topicCreator{node: f.Node, log: f.Node.Env.Log, box: f.box, creating: map[string]bool{}}
	m := &message.EnsureTopic{ReplyTo: message.ReplyTo{PID: f.Self()}, Name: "t"}
	for range 2 {
		tc.ensureTopic(f, m)
		tc.ensureTopic(f, m)
		if len(f.Mail) != 1 {
			t.Fatalf("sent %v, want one command", f.Mail)
		}
		reply := &message.MetaCommandReply{}
		reply.Token, reply.Reason = stage.Sent[message.MetaCommand](f.Stage).Token, kerror.RequestTimedOut
		f.receive(reply)
		if stage.Sent[message.TopicRefused](f.Stage) == nil {
			t.Error("the client is not told of the failure")
		}
	}
}
