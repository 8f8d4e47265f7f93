//go:build e2e

package actortest

import (
	"encoding/json"
	"testing"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
)

// setMirrorStates takes a topic through mirror states, without a link.
func (s *letterScene) setMirrorStates(name string, states ...cluster.MirrorState) {
	n := s.Nodes[0].Handle.Node
	for _, state := range states {
		t := n.View.Image().Topics[name]
		change := message.MirrorChange{Topic: name, StoredAs: t.StoredAs(), Mirror: cluster.Mirror{FormerLink: "l", State: state}}
		if t.Mirror != nil {
			change.Mirror.Revision = t.Mirror.Revision
		}
		body, err := json.Marshal(message.AlterLink{Mirrors: []message.MirrorChange{change}})
		if err != nil {
			s.t.Fatal(err)
		}
		n.Runtime.System.Root.Send(n.Metadata(),
			&message.MetaCommand{Kind: message.CmdAlterLink, Body: body, Deadline: n.Env.Clock.Now().Add(time.Minute)})
		s.RunFor(time.Second)
	}
}

// TestDeadLettersOnMirrors: a share group reads a mirror, and its letters wait for the promotion of their topic.
func TestDeadLettersOnMirrors(t *testing.T) {
	s := newLetterScene(t, nil, takesLetters)
	s.write("t", 0, "bad")
	s.setMirrorStates("t", cluster.Fenced, cluster.Mirroring)
	s.setMirrorStates(letterTopic, cluster.Fenced, cluster.Mirroring)
	s.consume(0, rejects)
	s.blocked("read-only mirror")
	s.setMirrorStates(letterTopic, cluster.Promoting)
	s.expect(0, "bad", "rejected")
}
