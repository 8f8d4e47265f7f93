package admincall

import (
	"testing"

	"chronik/actors/message"
	"chronik/protocol/kafka"
)

func TestAuditTellsDeletedFromAdoptedStrays(t *testing.T) {
	id := kafka.TopicID{1}
	for discard, verb := range map[bool]string{false: "adopt ", true: "delete "} {
		got := ResolveStrays.Target(&message.ResolveStrays{Discard: discard, Strays: []message.Stray{{TopicID: id}}})
		if want := verb + id.String(); got.Detail != want {
			t.Errorf("detail %q, want %q", got.Detail, want)
		}
	}
}
