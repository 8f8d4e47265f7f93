package linkcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"chronik/actors/api/admincall"
	"chronik/actors/node/health"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/extension"
)

// handBack is the common flow of demote and end-drill, which turn writable topics back into mirrors of the source.
type handBack struct {
	call *extension.Call[admincall.LinkSelection, admincall.LinkOutcome]
	// ask returns the question for the topics that a dry run has selected.
	ask func(r *command.Run, topics []string) (string, error)
	// none is the output if no topic is selected. done is the output after a change, with %s for the topics.
	none, done string
}

func (h handBack) run(r *command.Run) error {
	name, pattern, err := selection(r)
	if err != nil {
		return err
	}
	req := admincall.LinkSelection{Name: name, Topics: pattern, DryRun: true}
	out, err := call(r, h.call, req)
	if err != nil {
		return err
	}
	line := h.none
	changes := len(out.Topics)+len(out.Orphaned) > 0
	if changes {
		question := "end the drill"
		if len(out.Topics) > 0 {
			question, err = h.ask(r, out.Topics)
		}
		if err != nil {
			return err
		}
		line = "would " + question
		if !r.CLI.Bool("dry-run") {
			if err := r.Confirm(question); err != nil {
				return err
			}
			req.DryRun = false
			if out, err = call(r, h.call, req); err != nil {
				return err
			}
			line = fmt.Sprintf(h.done, topicsText(out.Topics)) + "; watch it with: " + r.Suggest("link status %s", name)
		}
	}
	var skipped []string
	for _, s := range out.Skipped {
		skipped = append(skipped, s.Topic+": "+s.Problem)
		err = fmt.Errorf("the command failed for %s", term.Plural(len(skipped), "topic"))
	}
	return cmp.Or(r.Show(struct {
		admincall.LinkOutcome
		Applied bool `json:"applied"`
	}{out, !req.DryRun}, func(s *term.Sheet) {
		if changes || len(skipped) == 0 {
			s.Line("%s", line)
		}
		printSection(s, "deleted at the source, so kept read-only with the drill's records:", out.Orphaned)
		printSection(s, "problems:", skipped)
	}), err)
}

func demote(r *command.Run) error {
	return handBack{call: admincall.LinkDemote, none: "no selected topic is writable on both clusters",
		done: "demoted %s",
		ask: func(_ *command.Run, topics []string) (string, error) {
			return "make " + topicsText(topics) + " read-only, and mirror the source's", nil
		}}.run(r)
}

func endDrill(r *command.Run) error {
	return handBack{call: admincall.LinkEndDrill, none: "no selected topic was promoted for a drill",
		done: "ended the drill; the link copies %s again", ask: drillQuestion}.run(r)
}

func drillQuestion(r *command.Run, topics []string) (string, error) {
	link, err := describeSelected(r, true)
	if err != nil {
		return "", err
	}
	drilled := slices.DeleteFunc(link.Topics, func(t admincall.LinkTopicInfo) bool {
		_, selected := slices.BinarySearch(topics, t.Name)
		return !selected
	})
	written, err := command.Query(r, func(ctx context.Context) (map[string]int64, error) {
		return r.Client.Links.WrittenSincePromotion(ctx, drilled)
	})
	if err != nil {
		return "", err
	}
	readers, err := command.Query(r, func(ctx context.Context) ([]string, error) { return r.Client.Groups.Readers(ctx, topics) })
	if err != nil {
		return "", err
	}
	if len(readers) > 0 { // they would commit positions among the drill's records
		for i, name := range readers {
			readers[i] = strconv.Quote(name)
		}
		return "", fmt.Errorf("nothing was changed: groups still read the drill's topics (%s); stop them", health.SomeOf(readers))
	}
	var total int64
	for _, count := range written {
		total += count
	}
	return fmt.Sprintf("delete %s, with up to %s written during the drill, and copy from the source again",
		topicsText(topics), term.Plural(total, "record")), nil
}
