package applycmd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// The states of a change.
const (
	planned = "planned"
	done    = "done"
	failed  = "failed" // also if planning has found that it cannot be made
	held    = "held"   // by --at-start
)

// change is an item of a plan.
type change struct {
	Action  string   `json:"action"` // create, update or delete; read if the present state is unknown
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"`
	Line    int      `json:"line,omitempty"`
	Details []string `json:"details,omitempty"`
	// Warnings say which records the change may delete or expose, or why it may not have the effect that is meant.
	Warnings []string `json:"warnings,omitempty"`
	Status   string   `json:"status"`
	Error    string   `json:"error,omitempty"`
	// Team is the prefix of the team that the ACL, member or quota belongs to.
	Team string `json:"team,omitempty"`

	part       teamPart
	acl        acl.ACL // the one that the change adds or removes
	partitions int     // how many the change adds to its topic, or defaultCount

	do func(context.Context) error
	// revert takes a change of configs or quotas back. do sets it.
	revert admin.Revert
	// deletes is set if the change may delete or expose data.
	deletes bool
	// Irreversible and late changes are made after all others. A late one waits for plan.deletingDefaults.
	irreversible, late bool
	// needs are the prerequisites: if one fails, this change is skipped. Entries may be nil.
	needs []*change
}

func (c *change) skipIfBlocked() {
	for _, other := range c.needs {
		switch {
		case c.Status != planned || other == nil || other.Status != failed:
		case c.irreversible:
			c.fail("skipped, since it cannot be undone and another step has failed: %s", other)
		default:
			c.fail("skipped, since it depends on a step that has failed: %s", other)
		}
	}
}

func (c *change) fail(format string, args ...any) {
	c.Status, c.Error = failed, fmt.Sprintf(format, args...)
}

func (c *change) String() string {
	text := c.Action + " " + c.Kind
	if c.Name != "" {
		text += " " + c.Name
	}
	if c.Line > 0 {
		text += fmt.Sprintf(" (line %d)", c.Line)
	}
	return text
}

// plan is the difference between a file and a cluster.
type plan struct {
	Changes []*change `json:"changes"`
	// Notes describe differences that are left in place and do not count as drift.
	Notes   []string `json:"notes"`
	Applied bool     `json:"applied"`

	r     *command.Run
	file  *file
	prune bool
	noted map[string]bool
	// pruneOnly lists the sections to prune, and overrides prune.
	pruneOnly []string
	// fullTeams has the file's full team entries, and teamActions the teams that are created or deleted, by prefix.
	fullTeams   map[string]*team
	teamActions map[string]string
	// awaitsRules has the ACLs of the teams whose rules are not in force yet.
	awaitsRules map[acl.ACL]bool
	// holdReason says why --at-start holds back the changes that delete; "" if it does not.
	holdReason string
	// firstStart is set if --at-start has recorded the file, or may have, so that no later start deletes.
	firstStart bool
	// These are fetched on first use and cached. defaults ignores errors: unreadable values count as unknown.
	defaults       func() admin.Defaults
	links          func() ([]link, error)
	identity       func() (admincall.Identity, error)
	userGroups     func() (admincall.UserGroups, error)
	acls           func() ([]acl.ACL, error)
	clusterTeams   func() ([]admin.Team, error)
	allTopics      func() (map[string]admin.FoundTopic, error)
	clusterConfigs func() ([]admin.Config, error)
	// configChange is the whole change of the cluster-wide configs.
	configChange admin.ConfigChange
	// retentionRules are the file's rules for the longest retention.
	retentionRules []config.TopicRule
	// sharedRules are the rule configs that hold teams' entries. They get no revert command, since it would replace the
	// whole list, including later entries of other teams. revertOmitsRules is set once a step changes one.
	sharedRules      []string
	revertOmitsRules bool
	// changesRules is set if the plan changes a topic rule (config.RuleConfigs).
	changesRules bool
	// The cluster-wide configs change in two steps. deletingDefaults sets those that delete more data, after the topic
	// steps. clusterChange sets the rest, before the topic steps; if validation fails, it covers all of them. Either may be
	// nil.
	clusterChange, deletingDefaults *change
	// topicNotReady is set if deletingDefaults would affect a topic whose own change cannot be made.
	topicNotReady bool
	// afterDefaults are the topic steps that follow deletingDefaults.
	afterDefaults []*change
	// interim maps each topic to the names of its temporary overrides; see configDiff.interimConfigs.
	interim map[string][]string
}

func newPlan(r *command.Run, f *file) *plan {
	p := &plan{Changes: []*change{}, Notes: []string{}, r: r, file: f, prune: r.CLI.Bool("prune"), noted: map[string]bool{},
		pruneOnly: r.CLI.StringSlice("prune-only"), fullTeams: f.fullTeams(), teamActions: map[string]string{},
		acls:           sync.OnceValues(func() ([]acl.ACL, error) { return listACLs(r) }),
		clusterConfigs: sync.OnceValues(func() ([]admin.Config, error) { return command.Query(r, r.Client.Configs.OfCluster) }),
		allTopics: sync.OnceValues(func() (map[string]admin.FoundTopic, error) {
			return command.Query(r, func(ctx context.Context) (map[string]admin.FoundTopic, error) { return r.Client.Topics.Find(ctx) })
		}),
		interim:    map[string][]string{},
		links:      sync.OnceValues(func() ([]link, error) { return readLinks(r) }),
		identity:   sync.OnceValues(func() (admincall.Identity, error) { return command.Query(r, r.Client.Users.WhoAmI) }),
		userGroups: sync.OnceValues(func() (admincall.UserGroups, error) { return command.Query(r, r.Client.Users.Groups) }),
		defaults: sync.OnceValue(func() admin.Defaults {
			if r.Client.Access.DeniesOnCluster(r.Ctx, acl.DescribeConfigs) {
				return admin.Defaults{}
			}
			d, _ := command.Query(r, r.Client.Configs.Defaults)
			return d
		})}
	p.clusterTeams = sync.OnceValues(p.readTeams)
	return p
}

func (p *plan) add(action, kind, name string, line int, do func(context.Context) error) *change {
	c := &change{Action: action, Kind: kind, Name: name, Line: line, Status: planned, do: do}
	p.Changes = append(p.Changes, c)
	return c
}

func (p *plan) remove(kind, name string, do func(context.Context) error) *change {
	return p.add("delete", kind, name, 0, do)
}

// note adds each text once.
func (p *plan) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !p.noted[text] {
		p.noted[text], p.Notes = true, append(p.Notes, text)
	}
}

// unreadable reports whether err is non-nil, and if so adds a failed "read" item to the plan.
func (p *plan) unreadable(err error, kind, name string, line int) bool {
	if err != nil {
		p.add("read", kind, name, line, nil).fail("%v", err)
	}
	return err != nil
}

// arrange moves the irreversible and late changes to the end, and skips those that depend on a failed one.
func (p *plan) arrange() {
	isLast := func(c *change) bool { return c.irreversible || c.late }
	last := slices.DeleteFunc(slices.Clone(p.Changes), func(c *change) bool { return !isLast(c) })
	p.Changes = append(slices.DeleteFunc(p.Changes, isLast), last...)
	p.skipBlocked()
}

func (p *plan) skipBlocked() {
	for _, c := range p.Changes {
		c.skipIfBlocked()
	}
}

func (p *plan) count(status string) (n int) {
	for _, c := range p.Changes {
		if c.Status == status {
			n++
		}
	}
	return n
}

var signs = map[string]string{"create": "+", "update": "~", "delete": "-"}

func (p *plan) print(s *term.Sheet) {
	ofTeams, others := partition(p.Changes, func(c *change) bool { return c.Team != "" })
	for _, c := range others {
		switch c.Status {
		case failed:
			s.Line("! cannot %s: %s", c, c.Error)
		case held:
			s.Line("= will not %s: %s", c, c.Error)
		default:
			s.Line("%s %s", signs[c.Action], c)
		}
		for _, text := range c.Details {
			s.Line("    %s", text)
		}
		for _, text := range c.Warnings {
			if c.Status == held {
				s.Line("    avoided: %s", text)
			} else {
				s.Line("    WARNING: %s", text)
			}
		}
	}
	for _, changes := range groupBy(ofTeams, func(c *change) string { return c.Team }) {
		p.printTeam(s, changes)
	}
	for _, text := range p.Notes {
		s.Line("note: %s", text)
	}
	if len(p.Changes) == 0 {
		s.Line("nothing to change")
	}
}

// warn repeats the warnings on standard error, unless the plan is on the terminal.
func (p *plan) warn() {
	shown := p.r.Format == "table" && term.IsTerminal(p.r.Out) && term.IsTerminal(os.Stderr)
	for _, c := range p.Changes {
		switch {
		case shown:
		case c.Status == held:
			p.r.Note("warning: will not %s: %s", c, c.Error)
		case c.Status == planned:
			for _, text := range c.Warnings {
				if c.Team != "" {
					p.r.Note("warning: team %s: %s: %s", c.Team, c.part.text, text)
				} else {
					p.r.Note("warning: %s: %s", c, text)
				}
			}
		}
	}
	if n := p.count(held); n > 0 {
		p.r.Note("held back %s; if the file is right, run: %s", term.Plural(n, "deletion"), p.commandByHand())
	}
}

// run asks for confirmation, and executes the plan.
func (p *plan) run() error {
	if p.count(planned) > 0 {
		if err := p.confirm(); err != nil {
			return err
		}
	}
	if !p.r.CLI.Bool("at-start") {
		p.recordByHand()
	}
	if p.count(planned) == 0 {
		return nil
	}
	return p.execute()
}

func (p *plan) confirm() error {
	risky := 0
	for _, c := range p.Changes {
		if c.Status == planned && len(c.Warnings) > 0 {
			risky++
		}
	}
	question := "make " + term.Plural(p.count(planned), "change")
	if risky > 0 {
		question += fmt.Sprintf(", %d of them with a WARNING,", risky)
	}
	return p.r.Confirm(question)
}

// execute makes all changes that can be made.
func (p *plan) execute() error {
	p.Applied = true
	for i, c := range p.Changes {
		if c.Status != planned || p.r.Ctx.Err() != nil {
			continue
		}
		p.r.Progress.Update("%d of %d changes", i, len(p.Changes))
		c.skipIfBlocked()
		if c.Status == planned {
			c.Status = done
			if err := p.r.Do(c.do); err != nil {
				c.fail("%v", err)
			}
		}
		if c.Status == failed {
			p.r.Print(func(s *term.Sheet) { s.Line("! failed to %s: %s", c, c.Error) })
		}
	}
	p.r.Say("made %d of %s", p.count(done), term.Plural(len(p.Changes), "change"))
	revertible := 0
	for _, c := range slices.Backward(p.Changes) { // a topic's configs may rely on the defaults that were set before them
		if c.Status == done {
			p.r.NoteRevert(c.revert)
		}
		if c.Status == done && c.revert.Line() != "" {
			revertible++
		}
	}
	if revertible > 0 && revertible < p.count(done) {
		p.r.Note("to revert: these commands cover only configs and quotas, not the other changes")
	}
	if revertible > 0 && p.revertOmitsRules {
		p.r.Note("to revert: these commands omit the topic rules that teams share; change those in the file, and apply it again")
	}
	return p.r.Ctx.Err()
}
