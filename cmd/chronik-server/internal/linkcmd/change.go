package linkcmd

import (
	"fmt"
	"slices"
	"strings"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func create(r *command.Run) error {
	plan, _, err := requestLink(r, false)
	if err != nil {
		return err
	}
	name := r.CLI.Args().First()
	topics := 0
	partitions := 0
	var demoted []string
	for _, t := range plan.Topics {
		if t.Demoted {
			demoted = append(demoted, t.Name)
		}
		if t.Problem != "" {
			r.Note("warning: topic %s is not mirrored: %s", t.Name, t.Problem)
		} else {
			topics, partitions = topics+1, partitions+int(t.Partitions)
		}
	}
	if len(demoted) > 0 {
		r.Note("the source has taken over %s, now read-only here", topicsText(demoted))
	}
	return r.Show(struct {
		Name string `json:"name"`
		admincall.LinkPlan
	}{name, plan}, func(s *term.Sheet) {
		s.Line("link %s mirrors %s with %s from %s", name, term.Plural(topics, "topic"),
			term.Plural(partitions, "partition"), sourceText(plan.Chronik, plan.SourceID))
		s.Line("watch it with: %s", r.Suggest("link status %s", name))
	})
}

func update(r *command.Run) error {
	given, err := readSettings(r)
	if err != nil {
		return err
	}
	req := admincall.LinkUpdateRequest{Name: given.Name, Registry: given.Registry}
	if r.CLI.Bool("no-source-registry") {
		if req.Registry != nil {
			return term.Usage("specify either --source-registry or --no-source-registry")
		}
		req.Registry = &cluster.LinkRegistry{}
	}
	if given.Topics != "" {
		req.Topics = &given.Topics
	}
	if r.CLI.IsSet("exclude") {
		req.Exclude = &given.Exclude
	}
	if r.CLI.IsSet("rate-limit") {
		req.BytesPerSecond = &given.BytesPerSecond
	}
	if r.CLI.IsSet("accept-gaps") {
		req.AcceptGaps = new(r.CLI.String("accept-gaps"))
		if _, err := cluster.TopicPattern(*req.AcceptGaps); err != nil {
			return term.Usage("--accept-gaps: %v", err)
		}
	}
	if namesCluster(r, "source") {
		link, err := describe(r, admincall.LinkStatusRequest{Name: req.Name})
		if err != nil {
			return err
		}
		source, err := readCluster(r, "source", link.Servers)
		if err != nil {
			return err
		}
		source.warnOfExposure(r)
		req.Source = &source.LinkSource
	}
	if r.CLI.IsSet("prune-after") {
		req.PruneAfterMs, err = readPruneAfter(r, req.Name)
		if err != nil {
			return err
		}
	}
	if req == (admincall.LinkUpdateRequest{Name: req.Name}) {
		return term.Usage("specify what to change: --source, --source-config, --topics, --exclude, --source-registry, " +
			"--accept-gaps, --prune-after or --rate-limit")
	}
	return applyUpdate(r, req, "updated")
}

func applyUpdate(r *command.Run, req admincall.LinkUpdateRequest, done string) error {
	if _, err := call(r, admincall.LinkUpdate, req); err != nil {
		return err
	}
	return r.Show(map[string]string{done: req.Name}, func(s *term.Sheet) { s.Line("%s link %s", done, req.Name) })
}

func setPaused(paused bool) func(*command.Run) error {
	done := "resumed"
	if paused {
		done = "paused"
	}
	return func(r *command.Run) error {
		name, _, err := selection(r)
		if err != nil {
			return err
		}
		err = applyUpdate(r, admincall.LinkUpdateRequest{Name: name, Paused: &paused}, done)
		if err == nil && paused {
			warnOfBlockedWrites(r, name)
		}
		return err
	}
}

// warnOfBlockedWrites names the forwarding topics of a paused link.
func warnOfBlockedWrites(r *command.Run, name string) {
	link, err := describe(r, admincall.LinkStatusRequest{Name: name})
	if err != nil {
		r.Note("warning: a paused link forwards no writes, and its topics cannot be listed: %v", err)
		return
	}
	var blocked []string
	for _, t := range link.Topics {
		if t.State == cluster.Forwarding {
			blocked = append(blocked, t.Name)
		}
	}
	if len(blocked) > 0 {
		r.Note("warning: a paused link forwards no writes; producers of %s are blocked until %s", topicsText(blocked),
			r.Remedy(remedy.ResumeLink.With(r.CLI.Args().First())))
	}
}

func forward(r *command.Run) error {
	name, pattern, err := selection(r)
	if err != nil {
		return err
	}
	stop := r.CLI.Bool("stop")
	changed, err := call(r, admincall.LinkForward, admincall.LinkForwardRequest{Name: name, Topics: pattern, Stop: stop})
	if err != nil {
		return err
	}
	return r.Show(struct {
		Forwarding bool     `json:"forwarding"`
		Topics     []string `json:"topics"`
	}{!stop, append([]string{}, changed.Topics...)}, func(s *term.Sheet) {
		if stop {
			s.Line("writes to %s are refused", topicsText(changed.Topics))
		} else {
			s.Line("writes to %s are passed on to the source, except transactional ones", topicsText(changed.Topics))
		}
	})
}

func remove(r *command.Run) error {
	link, err := describeSelected(r, false)
	if err != nil {
		return err
	}
	question := "delete link " + link.Name
	if left := unpromoted(link); len(left) > 0 {
		question += fmt.Sprintf(", and leave %s read-only,", topicsText(left))
	}
	if slices.ContainsFunc(link.Topics, func(t admincall.LinkTopicInfo) bool { return t.FencePending }) {
		r.Note("warning: without the link, the old primary is not fenced when it returns")
	}
	if err := r.Confirm(question); err != nil {
		return err
	}
	left, err := call(r, admincall.LinkDelete, admincall.LinkName{Name: link.Name})
	if err != nil {
		return err
	}
	return r.Show(struct {
		Deleted  string   `json:"deleted"`
		ReadOnly []string `json:"read_only_topics"`
	}{link.Name, append([]string{}, left.Topics...)}, func(s *term.Sheet) {
		s.Line("deleted link %s", link.Name)
		if len(left.Topics) > 0 {
			s.Line("still read-only: %s", topicsText(left.Topics))
			s.Line("continue them with %s, or make them writable with %s", r.Remedy(remedy.CreateLink.With(link.Name)),
				r.Remedy(remedy.ForcePromotion.Losing(remedy.UnknownLag, link.Name)))
		}
	})
}

// topicsText counts topics, and names the first few.
func topicsText(names []string) string {
	const most = 5
	count := term.Plural(len(names), "topic")
	if len(names) == 0 {
		return count
	}
	if len(names) > most {
		names = append(names[:most:most], "…")
	}
	return count + " (" + strings.Join(names, ", ") + ")"
}
