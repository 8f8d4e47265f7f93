package validation

import (
	"testing"

	"chronik/actors/registry/registrycall"
	"chronik/protocol/config"
	"chronik/protocol/schema"
)

func TestSubjectOfMessageBesideMap(t *testing.T) {
	s, err := schema.Parse(schema.Definition{Type: schema.Protobuf, Text: "message M { map<bool, M> m = 1; message A {} message B {} }"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var r Rules
	r.Strategy[0] = config.RecordNameStrategy
	for subject, want := range map[string]bool{"M.A": true, "M.B": true, "M": false} {
		e := &registrycall.Entry{Schema: s, Subjects: []string{subject}}
		if got := e.LiveIn(r.subject(0, e, []int{0, 1})); got != want {
			t.Errorf("registered in %s: accepted is %v", subject, got)
		}
	}
}
