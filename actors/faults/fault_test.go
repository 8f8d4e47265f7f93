package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"chronik/actors/message"
)

// TestParse: a request is decoded, or refused with an error that says what would be right.
func TestParse(t *testing.T) {
	for body, want := range map[string]string{
		`{"kind":"fill-disk","for":"30s"}`:                                        "",
		`{"kind":"fail-fsync","for":"1h"}`:                                        "",
		`{"kind":"pause-replica","partition":"a-b-7","for":"1ms"}`:                "",
		`{"kind":"drop-link","node":2,"for":"1s"}`:                                "",
		`{"kind":"delay-link","node":0,"direction":"to","delay":"1s","for":"1s"}`: "",
		``:                                                                                "EOF",
		`[]`:                                                                              "expected an object",
		`{"kind":"fill-disk","for":"30s"}x`:                                               "unexpected data",
		`{"kind":"fill-disk","for":"30s"}{}`:                                              "unexpected data",
		`{"kind":"fill-disk","for":30}`:                                                   "expected an object",
		`{"kind":"fill-disk","fro":"30s"}`:                                                "unknown field",
		`{"kind":"fill-disk"}`:                                                            "time limit",
		`{"kind":"fill-disk","for":"-1s"}`:                                                "time limit",
		`{"kind":"fill-disk","for":"61m"}`:                                                "at most 1h",
		`{"kind":"fill-disk","for":"999999999999h"}`:                                      "invalid duration",
		`{"kind":"burn","for":"1s"}`:                                                      `unknown fault kind "burn"`,
		`{"for":"1s"}`:                                                                    "available: pause-replica",
		`{"kind":"slow-fsync","for":"1s"}`:                                                "requires delay",
		`{"kind":"slow-fsync","delay":"31s","for":"1s"}`:                                  "at most 30s",
		`{"kind":"slow-fsync","delay":"-1s","for":"1s"}`:                                  "at most 30s",
		`{"kind":"slow-volume","bytes":125,"for":"1s"}`:                                   "at least",
		`{"kind":"slow-volume","requests":-1,"for":"1s"}`:                                 "at least",
		`{"kind":"fill-disk","requests":100,"for":"1s"}`:                                  "only to slow-volume",
		`{"kind":"fail-fsync","delay":"1s","for":"1s"}`:                                   "takes no delay",
		`{"kind":"drop-link","for":"1s"}`:                                                 "requires node",
		`{"kind":"drop-link","node":2,"direction":"up","for":"1s"}`:                       "to, from or both",
		`{"kind":"drop-link","node":99999999999,"for":"1s"}`:                              "cannot unmarshal",
		`{"kind":"fill-disk","node":2,"for":"1s"}`:                                        "takes no node",
		`{"kind":"fill-disk","direction":"to","for":"1s"}`:                                "takes no direction",
		`{"kind":"pause-replica","for":"1s"}`:                                             "requires partition",
		`{"kind":"pause-replica","partition":"x","for":"1s"}`:                             "invalid partition",
		`{"kind":"pause-replica","partition":"-1","for":"1s"}`:                            "invalid partition",
		`{"kind":"pause-replica","partition":"x-99999999999","for":"1s"}`:                 "invalid partition",
		`{"kind":"fill-disk","for":"1s","id":3}`:                                          "set by the node",
		`{"kind":"fill-disk","for":"1s","began":"2020-01-01T00:00:00Z"}`:                  "set by the node",
		`{"kind":"fill-disk","for":"1s","partition":"` + strings.Repeat("x", 9000) + `"}`: "takes no partition",
	} {
		f, err := Parse([]byte(body))
		switch {
		case want == "" && err != nil:
			t.Errorf("%s: %v", body, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%.200s: %v, wanted %q", body, err, want)
		case err == nil && f.Node != nil && f.Direction == "":
			t.Errorf("%s: no direction", body)
		}
	}
	f, err := Parse([]byte(`{"kind":"delay-link","node":3,"delay":"250ms","for":"90s"}`))
	if err != nil || f.Delay != message.Span(250*time.Millisecond) || f.For != message.Span(90*time.Second) || *f.Node != 3 || f.Direction != "both" {
		t.Errorf("%+v %v", f, err)
	}
}

// TestCovers: a second fault of a kind is refused only if it would have no effect beside the first.
func TestCovers(t *testing.T) {
	fault := func(s string) *message.Fault {
		f, err := Parse([]byte(s))
		if err != nil {
			t.Fatal(err)
		}
		return &f
	}
	link := func(kind string, node int, direction string) *message.Fault {
		return fault(fmt.Sprintf(`{"kind":%q,"node":%d,"direction":%q,"for":"1s"%s}`, kind, node, direction, map[string]string{DelayLink: `,"delay":"1s"`}[kind]))
	}
	for _, c := range []struct {
		x, f *message.Fault
		want bool
	}{
		{link(DelayLink, 2, "to"), link(DelayLink, 2, "to"), true},
		{link(DelayLink, 2, "to"), link(DelayLink, 2, "from"), false},
		{link(DelayLink, 2, "to"), link(DelayLink, 2, "both"), false},
		{link(DelayLink, 2, "both"), link(DelayLink, 2, "from"), true},
		{link(DelayLink, 2, "both"), link(DelayLink, 3, "both"), false},
		{link(DelayLink, 2, "both"), link(DropLink, 2, "both"), false},
		{fault(`{"kind":"fill-disk","for":"1s"}`), fault(`{"kind":"fill-disk","for":"9s"}`), true},
		{fault(`{"kind":"pause-replica","partition":"a-1","for":"1s"}`), fault(`{"kind":"pause-replica","partition":"a-2","for":"1s"}`), false},
	} {
		if got := covers(c.x, c.f); got != c.want {
			t.Errorf("%s while there is %s: refused is %v", describe(c.f), describe(c.x), got)
		}
	}
}
