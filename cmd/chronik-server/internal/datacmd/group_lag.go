package datacmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/must"
)

// explainGroup describes a group, and says why it is behind.
func explainGroup(r *command.Run) (*admin.GroupDescription, error) {
	g, err := command.Query(r, func(ctx context.Context) (*admin.GroupDescription, error) {
		g, err := r.Client.Groups.Describe(ctx, r.CLI.Args().First())
		if err == nil {
			r.Client.Groups.Explain(ctx, g)
		}
		return g, err
	})
	if err != nil {
		return nil, err
	}
	for i, f := range g.Why.Findings {
		advice := r.Advice(remedy.Advice{Text: f.Next, Remedies: f.Remedies})
		g.Why.Findings[i].Next, g.Why.Findings[i].Remedies = advice.Text, advice.Remedies
	}
	return g, nil
}

// printFindings prints why a group is behind. e may be nil.
func printFindings(s *term.Sheet, e *admin.Explanation) {
	if e == nil {
		return
	}
	for i, f := range e.Findings {
		label := "why"
		if i > 0 {
			label = "also"
		}
		s.Line("%s: %s", label, f.Text)
		if f.Next != "" {
			s.Line("  next: %s", f.Next)
		}
	}
}

// printHistory prints the lag of some minutes of the last hour. e may be nil.
func printHistory(s *term.Sheet, e *admin.Explanation) {
	if e == nil || len(e.History) == 0 {
		return
	}
	var points []string
	step := (len(e.History) + 5) / 6
	for i := (len(e.History) - 1) % step; i < len(e.History); i += step {
		p := e.History[i]
		points = append(points, fmt.Sprintf("%d at %s", p.Lag, time.UnixMilli(p.TimeMs).Format("15:04")))
	}
	s.Line("earlier lag: %s", strings.Join(points, ", "))
}

func acknowledgeExpired(r *command.Run) error {
	name := r.CLI.Args().First()
	counts, err := command.Query(r, func(ctx context.Context) (map[string]int64, error) {
		return r.Client.Groups.AcknowledgeExpired(ctx, name)
	})
	if err != nil {
		return err
	}
	return r.Show(struct {
		Group   string           `json:"group"`
		Expired map[string]int64 `json:"expired"`
	}{name, counts}, func(s *term.Sheet) {
		if len(counts) == 0 {
			s.Line("acknowledged group %s", name)
		}
		for _, topic := range slices.Sorted(maps.Keys(counts)) {
			s.Line("acknowledged up to %s of topic %s", term.Plural(counts[topic], "expired record"), topic)
		}
		s.Line("if the group is stopped, its alerts about retention and offsets are off until it runs again")
	})
}

// explanation gives an admin.Explanation its JSON names in the YAML of `group why`, which otherwise follows yaml tags.
type explanation admin.Explanation

// MarshalYAML implements yaml.Marshaler.
func (e *explanation) MarshalYAML() (any, error) {
	var fields map[string]any
	err := yaml.Unmarshal(must.JSON(e), &fields)
	return fields, err
}
