package linkcmd

import (
	"testing"

	"chronik/actors/api/admincall"
)

func TestRescueGoesInOneDirection(t *testing.T) {
	link := &admincall.LinkInfo{Topics: []admincall.LinkTopicInfo{{Name: "moved", Stranded: 1}, {Name: "own.diverged-1", DivergedFrom: "own"}}}
	for pattern, want := range map[string]string{".*": "", "moved": "moved", "own": "own.diverged-1"} {
		x, got := &rescuer{link: link}, ""
		err := x.match(pattern)
		if err == nil && len(x.selected) == 1 {
			got = x.selected[0].Name
		}
		if got != want || x.stranded != (want == "moved") {
			t.Errorf("%s selects %q, at the source %t: %v", pattern, got, x.stranded, err)
		}
	}
}
