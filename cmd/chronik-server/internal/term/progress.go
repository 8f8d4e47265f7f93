package term

import (
	"fmt"
	"io"
	"strings"
	"time"
)

const (
	redrawEvery = 250 * time.Millisecond
	// plainEvery is the interval between progress lines if the output is not a terminal.
	plainEvery = 5 * time.Second
)

// StatusLine shows progress as one line that is redrawn on a terminal. Short commands show none.
type StatusLine struct {
	out             io.Writer
	terminal, shown bool
	now             func() time.Time
	last            time.Time
}

// NewStatusLine returns a status line on out.
func NewStatusLine(out io.Writer) *StatusLine {
	return &StatusLine{out: out, terminal: IsTerminal(out), now: time.Now, last: time.Now()}
}

// Update redraws the line. Without a terminal it prints nothing.
func (s *StatusLine) Update(format string, args ...any) {
	if s.terminal {
		s.Report(format, args...)
	}
}

// Report is like Update, but without a terminal it prints a line from time to time, for the log of a script.
func (s *StatusLine) Report(format string, args ...any) {
	every, layout := plainEvery, "%s\n"
	if s.terminal {
		every, layout = redrawEvery, "\r\033[K%s"
	}
	if now := s.now(); now.Sub(s.last) >= every {
		s.shown, s.last = s.terminal, now
		_, _ = fmt.Fprintf(s.out, layout, Printable(fmt.Sprintf(format, args...)))
	}
}

// Bar is like Report, with a progress bar on a terminal.
func (s *StatusLine) Bar(done, total int, text string) {
	if s.terminal {
		const width = 24
		full := min(width, width*done/max(total, 1))
		text = fmt.Sprintf("[%s%s] %s", strings.Repeat("#", full), strings.Repeat(".", width-full), text)
	}
	s.Report("%s", text)
}

// Clear removes the line, before other output.
func (s *StatusLine) Clear() {
	if s.shown {
		s.shown = false
		_, _ = io.WriteString(s.out, "\r\033[K")
	}
}
