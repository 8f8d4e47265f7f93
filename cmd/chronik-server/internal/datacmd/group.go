package datacmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/lag"
)

// rebalanceReport is the output of `group why`, in all formats.
type rebalanceReport struct {
	admin.Rebalances `yaml:",inline"`
	Delayed          []delayedTopic      `json:"delayed,omitempty" yaml:"delayed,omitempty"`
	Stuck            *admin.StuckLetters `json:"stuck_letters,omitempty" yaml:"stuck_letters,omitempty"`
	Why              *explanation        `json:"why,omitempty" yaml:"why,omitempty"`
	// unrecorded is set if the cluster keeps no rebalance history.
	unrecorded bool
}

// delayedTopic is a group's progress in a topic with delivery.delay.ms, or with records that wait for a retry.
type delayedTopic struct {
	Topic   string `json:"topic" yaml:"topic"`
	DelayMs int64  `json:"delay_ms" yaml:"delay_ms"`
	Waiting int64  `json:"waiting" yaml:"waiting"`
	Lag     int64  `json:"lag" yaml:"lag"` // -1 if unknown
}

func delayedTopics(g *admin.GroupDescription) (topics []delayedTopic) {
	var total lag.Total
	for _, x := range g.Offsets { // sorted by topic
		if n := len(topics); n == 0 || topics[n-1].Topic != x.Topic {
			topics, total = append(topics, delayedTopic{Topic: x.Topic}), lag.Total{}
		}
		total.Add(x.Offset, x.Lag)
		t := &topics[len(topics)-1]
		t.DelayMs = max(t.DelayMs, x.DelayMs) // a partition that does not answer has none
		t.Waiting, t.Lag = t.Waiting+x.Waiting, total.Records()
	}
	return slices.DeleteFunc(topics, func(t delayedTopic) bool { return t.DelayMs == 0 && t.Waiting == 0 })
}

func printDelayed(s *term.Sheet, topics []delayedTopic) {
	for _, t := range topics {
		if t.DelayMs == 0 {
			s.Line("topic %s: %s waiting for a retry; lag %s", t.Topic, term.Plural(int(t.Waiting), "record"), term.CountText(t.Lag))
			continue
		}
		s.Line("topic %s delays delivery by %s: %s not due yet; lag %s", t.Topic, time.Duration(t.DelayMs)*time.Millisecond,
			term.Plural(int(t.Waiting), "record"), term.CountText(t.Lag))
	}
}

func printLines(s *term.Sheet, lines []string) {
	for _, line := range lines {
		s.Line("%s", line)
	}
}

// MarshalYAML makes the YAML output use the yaml struct tags instead of the JSON names.
func (f *rebalanceReport) MarshalYAML() (any, error) { return *f, nil }

func groupWhy(r *command.Run) error {
	history, err := command.Query(r, func(ctx context.Context) (*admin.Rebalances, error) {
		return r.Client.Groups.Rebalances(ctx, r.CLI.Args().First())
	})
	f := &rebalanceReport{}
	if err == nil {
		f.Rebalances = *history
	} else if chronik, unknown := command.Query(r, r.Client.Cluster.RunsChronik); unknown == nil && !chronik {
		f.unrecorded = true
	} else {
		return err
	}
	g, err := explainGroup(r)
	switch {
	case err == nil:
		f.Delayed, f.Stuck, f.Why = delayedTopics(g), g.Stuck, (*explanation)(g.Why)
	case f.unrecorded:
		return err
	default: // the rebalances are worth showing anyway
		r.Note("the lag is unknown: %v", err)
	}
	if f.unrecorded {
		f.Coordinator = g.Coordinator
		f.Flight = message.Flight{Group: g.Name, Type: g.Type, State: g.State, Epoch: -1, Episodes: []message.Episode{}}
	}
	return r.Show(f, f.table)
}

// table prints the cause of the lag, and the rebalances, the newest last.
func (f *rebalanceReport) table(s *term.Sheet) {
	why := (*admin.Explanation)(f.Why)
	if f.unrecorded {
		s.Line("group %s (%s): %s; coordinated by node %d", f.Group, f.Type, f.State, f.Coordinator)
		printFindings(s, why)
		s.Line("the cluster does not record rebalances")
		return
	}
	s.Line("group %s (%s): %s, epoch %d; coordinated by node %d since %s",
		f.Group, f.Type, f.State, f.Epoch, f.Coordinator, f.Since.Local().Format(time.DateTime))
	printFindings(s, why)
	printHistory(s, why)
	for _, w := range f.Waiting {
		s.Line("waiting for %s", w)
	}
	printDelayed(s, f.Delayed)
	printLines(s, f.Stuck.Lines())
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
		took := "in progress"
		epoch := ""
		members := ""
		switch {
		case e.TookMs < -1:
			took = "unknown"
		case e.TookMs >= 0:
			took = (time.Duration(e.TookMs) * time.Millisecond).String()
			epoch, members = fmt.Sprint(e.Epoch), fmt.Sprint(e.Members)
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
