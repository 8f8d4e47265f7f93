package datacmd

import (
	"context"
	"fmt"
	"time"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// groupFlight is the output of `group why`, in all formats.
type groupFlight admin.Rebalances

// MarshalYAML selects the yaml tags.
func (f *groupFlight) MarshalYAML() (any, error) { return *f, nil }

func groupWhy(r *command.Run) error {
	history, err := command.Query(r, func(ctx context.Context) (*admin.Rebalances, error) {
		return r.Client.Rebalances(ctx, r.CLI.Args().First())
	})
	if err != nil {
		return err
	}
	f := (*groupFlight)(history)
	return r.Show(f, f.table)
}

// table prints the rebalances for people, the newest last.
func (f *groupFlight) table(s *term.Sheet) {
	s.Line("group %s (%s): %s, epoch %d; coordinated by node %d since %s",
		f.Group, f.Type, f.State, f.Epoch, f.Coordinator, f.Since.Local().Format(time.DateTime))
	for _, w := range f.Waiting {
		s.Line("waiting for %s", w)
	}
	if len(f.Episodes) == 0 {
		s.Line("no rebalances since then")
		return
	}
	if f.Dropped > 0 {
		s.Line("%s no longer kept", term.Plural(f.Dropped, "earlier rebalance"))
	}
	s.Line("")
	s.Row("STARTED", "DURATION", "EPOCH", "MEMBERS", "CAUSE")
	for _, e := range f.Episodes {
		took, epoch, members := "in progress", "", ""
		switch {
		case e.TookMs < -1:
			took = "unknown"
		case e.TookMs >= 0:
			took, epoch, members = (time.Duration(e.TookMs) * time.Millisecond).String(), fmt.Sprint(e.Epoch), fmt.Sprint(e.Members)
		}
		s.Cells(e.Began.Local().Format("2006-01-02 15:04:05.000"), took, epoch, members, e.Why)
		for _, also := range e.Also {
			s.Cells("", "", "", "", "  and "+also)
		}
		if e.Left > 0 {
			s.Cells("", "", "", "", fmt.Sprintf("  and %d more", e.Left))
		}
	}
}
