package linkcmd

import (
	"fmt"
	"slices"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/actors/link/checklist"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/config"
)

// maxShownItems bounds the items of one section.
const maxShownItems = 20

var checklistTitles = []struct {
	needs checklist.Need
	title string
}{
	{checklist.Fix, "only a forced promotion passes these:"},
	{checklist.Name, "a promotion loses something with these, and needs --accept NAME for each:"},
	{checklist.Wait, "a promotion waits for these:"},
	{checklist.Confirmation, "check these before a promotion:"},
}

// checklistLines renders a checklist in sections, each after an empty line.
func checklistLines(r *command.Run, all checklist.List) (lines []string) {
	for _, section := range checklistTitles {
		items := slices.DeleteFunc(slices.Clone(all), func(i checklist.Item) bool { return i.Needs != section.needs })
		if len(items) > 0 {
			lines = append(lines, "", section.title)
		}
		for _, item := range items[:min(len(items), maxShownItems)] {
			lines = append(lines, fmt.Sprintf("  [%s] %s", item.Name, item.Text()))
			if item.Advice.Text != "" {
				lines = append(lines, "    what to do: "+r.Advice(item.Advice).Text)
			}
		}
		if len(items) > maxShownItems {
			lines = append(lines, fmt.Sprintf("  and %d more; `link status -o json` lists all", len(items)-maxShownItems))
		}
	}
	return lines
}

// otherProblems returns the link's problems that its checklist does not have.
func otherProblems(l *admincall.LinkInfo) []string {
	listed := map[string]bool{}
	for _, item := range l.Checklist {
		listed[item.Name] = true
	}
	rest := *l
	rest.Skipped = slices.DeleteFunc(slices.Clone(l.Skipped), func(s admincall.LinkSkipped) bool {
		return listed[checklist.Topic.Name+":"+s.Topic]
	})
	if len(l.Checklist) > 0 {
		rest.Syncs, rest.Checklist = nil, nil
	}
	return admin.LinkProblems(&rest)
}

// acceptHint returns a suffix for an error message with the --accept options for the open items, or "" if there are none.
func acceptHint(open checklist.List) string {
	const most = 5
	var options []string
	for _, item := range open {
		if item.Needs == checklist.Name && len(options) < most {
			options = append(options, "--accept "+config.Quote(item.Name))
		}
	}
	if len(options) == 0 {
		return ""
	}
	return "; remove the cause, or to go ahead with that loss, add " + strings.Join(options, " ")
}
