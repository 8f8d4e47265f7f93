package term

import (
	"strings"
	"testing"
	"time"
)

func TestStatusLine(t *testing.T) {
	for terminal, want := range map[bool]string{
		false: "half\\a\n",
		true:  "\r\033[Kearly\r\033[Kdetail\r\033[K[############............] half\\a\r\033[K",
	} {
		var out strings.Builder
		var now time.Time
		s := &StatusLine{out: &out, terminal: terminal, now: func() time.Time { return now }}
		s.Report("too early")
		now = now.Add(redrawEvery)
		s.Report("early")
		now = now.Add(plainEvery)
		s.Update("detail")
		now = now.Add(redrawEvery)
		s.Bar(1, 2, "half\a")
		s.Clear()
		s.Clear()
		if out.String() != want {
			t.Errorf("terminal %v: got %q, want %q", terminal, &out, want)
		}
	}
}
