package datacmd

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// maxProblemRows is how many of a topic's produce problems its description prints.
const maxProblemRows = 10

// fetchProblems returns nil if the problems are unknown. It warns of that, unless the brokers lack the call.
func fetchProblems(r *command.Run, topic string) *admin.ProduceProblems {
	found, err := command.Query(r, func(ctx context.Context) (*admin.ProduceProblems, error) {
		return r.Client.Topics.ProduceProblems(ctx, topic)
	})
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) {
		r.Note("warning: %v", err)
	}
	return found
}

// problemTable prints nothing if there are no problems, or found is nil.
func problemTable(s *term.Sheet, found *admin.ProduceProblems) {
	if found == nil {
		return
	}
	rows := found.Problems.Problems
	if len(rows) == 0 && found.Unlisted == 0 && len(found.Unanswered) == 0 {
		return
	}
	s.Line("")
	if len(rows) > 0 {
		s.Line("records refused or expired on arrival in the last 24 hours (a node forgets them when it restarts):")
		s.Row("CAUSE", "RECORDS", "LAST SEEN", "CLIENT ID", "PRINCIPAL", "HOST", "REASON")
	}
	for _, p := range rows[:min(len(rows), maxProblemRows)] {
		s.Row(p.Cause, p.Records, time.UnixMilli(p.LastMs).Format(time.DateTime), p.ClientID, p.Principal, p.Host, p.Reason)
	}
	if more := len(rows) - maxProblemRows; more > 0 {
		s.Line("and %d more; -o json lists all", more)
	}
	if found.Unlisted > 0 {
		s.Line("refused or expired, but no longer listed: %s", term.Plural(int(found.Unlisted), "record"))
	}
	if len(found.Unanswered) > 0 {
		s.Line("refused and expired records are unknown for these nodes: %s", term.IDText(found.Unanswered))
	}
}
