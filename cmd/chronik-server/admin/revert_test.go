//go:build e2e

package admin

import (
	"errors"
	"strings"
	"testing"
)

func TestRevertLine(t *testing.T) {
	r := invert(ConfigChange{Set: map[string]string{"same": "1", "password": "x"}, Delete: []string{"a", "b"}},
		map[string]*string{"same": new("1"), "password": nil, "a": new("* x"), "b": new("it's\n")}, nil)
	r.command, r.arguments = []string{"set"}, append([]string{"-g"}, r.pairs()...)
	if got := r.Line("-b", "x"); got != `chronik-server set -b x -- -g 'a=* x' $'b=it\'s\n'` || !strings.Contains(r.Problem, "password") {
		t.Errorf("%s; %s", got, r.Problem)
	}
	unread := invert(ConfigChange{Set: map[string]string{"a": "1"}}, nil, errors.New("denied"))
	if unread.Line() != "" || unread.Problem == "" {
		t.Errorf("unreadable configs count as unset: %+v", unread)
	}
}
