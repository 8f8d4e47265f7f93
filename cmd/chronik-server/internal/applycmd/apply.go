package applycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/acl"
)

// Apply returns the command apply.
func Apply() command.Command {
	return command.Command{
		Name: "apply", Run: apply, Confirm: command.Ask,
		Summary: "bring topics, configs, users, ACLs, quotas and schemas to what a file says",
		Details: `Prints a plan, and asks. It never deletes a topic or a schema, or takes away your own access.
Exit codes: 1 if an item has failed or, with --dry-run, differs; 2 if the file is invalid.
See chronik-server help cluster-file.`,
		Example:        "-f cluster.yaml",
		AfterInterrupt: "repeat the command to make the remaining changes",
		Spellings:      []command.Spelling{command.Alias("-f", "--file")},
		Options: append([]command.Option{
			command.Once("file", "FILE", "YAML or JSON, as export writes it; - for standard input"),
			command.Bool("prune", "also remove the users, ACLs, quotas and cluster-wide configs that the file lacks, and topic configs that keep records"),
			command.Bool("reset-passwords", "set the passwords of existing users even if they cannot be compared"),
			command.Once("principal", "User:NAME", "who you are to the cluster, if you log in with a certificate, a token or Kerberos"),
			command.DryRun(),
		}, command.RegistryOptions()...),
	}
}

// The states of a change.
const (
	planned = "planned"
	done    = "done"
	failed  = "failed" // also if planning has found that it cannot be made
)

// change is an item of a plan.
type change struct {
	Action  string   `json:"action"` // create, update or delete; read if the present state is unknown
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"`
	Line    int      `json:"line,omitempty"`
	Details []string `json:"details,omitempty"`
	// Warnings say which records the change may delete or expose.
	Warnings []string `json:"warnings,omitempty"`
	Status   string   `json:"status"`
	Error    string   `json:"error,omitempty"`

	do func(context.Context) error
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
	// Notes are about differences that stay, and are no drift.
	Notes   []string `json:"notes"`
	Applied bool     `json:"applied"`

	r     *command.Run
	file  *file
	prune bool
	// defaults is the change of the cluster's configs, if there is one.
	defaults *change
	// overrides set the topics' own configs, which must precede a default that deletes more. exposed says that some
	// topic's cannot be set.
	overrides []func(context.Context) error
	exposed   bool
}

func (p *plan) add(action, kind, name string, line int, do func(context.Context) error) *change {
	c := &change{Action: action, Kind: kind, Name: name, Line: line, Status: planned, do: do}
	p.Changes = append(p.Changes, c)
	return c
}

func (p *plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// unreadable reports whether a read has failed, and makes that an item of the plan.
func (p *plan) unreadable(err error, kind, name string, line int) bool {
	if err != nil {
		p.add("read", kind, name, line, nil).fail("%v", err)
	}
	return err != nil
}

// prunes reports whether to remove n things that the file lacks.
func (p *plan) prunes(n int, noun string) bool {
	if n > 0 && !p.prune {
		p.note("keeping %s that the file lacks; --prune removes what it lacks", term.Plural(n, noun))
	}
	return p.prune
}

// prunesCopied is prunes for things that a cluster link may own. It would copy them again, and until then a Deny is missing.
func (p *plan) prunesCopied(n int, noun string) bool {
	if !p.prunes(n, noun) || n == 0 {
		return false
	}
	links, err := command.Query(p.r, func(ctx context.Context) ([]admincall.LinkInfo, error) {
		return p.r.Client.Links(ctx, admincall.LinkStatusRequest{})
	})
	if !errors.Is(err, admin.ErrNoLinks) && p.unreadable(err, "links", "", 0) {
		return false
	}
	for _, l := range links {
		copies := noun == "ACL" || l.Chronik // only Chronik's users and quotas can be copied
		if copies && l.State != admincall.LinkPassive && l.State != admincall.LinkDeleted {
			p.note("keeping %s that the file lacks: link %s copies %ss from its source, so none is pruned", term.Plural(n, noun), l.Name, noun)
			return false
		}
	}
	return true
}

func (p *plan) count(status string) (n int) {
	for _, c := range p.Changes {
		if c.Status == status {
			n++
		}
	}
	return n
}

func (p *plan) print(s *term.Sheet) {
	signs := map[string]string{"create": "+", "update": "~", "delete": "-"}
	for _, c := range p.Changes {
		if c.Status == failed {
			s.Line("! cannot %s: %s", c, c.Error)
		} else {
			s.Line("%s %s", signs[c.Action], c)
		}
		for _, text := range c.Details {
			s.Line("    %s", text)
		}
		for _, text := range c.Warnings {
			s.Line("    WARNING: %s", text)
		}
	}
	for _, text := range p.Notes {
		s.Line("note: %s", text)
	}
	if len(p.Changes) == 0 {
		s.Line("nothing to change")
	}
}

// execute asks, and then makes all changes that can be made.
func (p *plan) execute() error {
	total, risky := p.count(planned), 0
	for _, c := range p.Changes {
		if c.Status == planned && len(c.Warnings) > 0 {
			risky++
		}
	}
	question := "make " + term.Plural(total, "change")
	if risky > 0 {
		question += fmt.Sprintf(", %d of them with a WARNING,", risky)
	}
	if err := p.r.Confirm(question); err != nil {
		return err
	}
	p.Applied = true
	for i, c := range p.Changes {
		if c.Status != planned || p.r.Ctx.Err() != nil {
			continue
		}
		p.r.Progress.Update("%d of %d changes", i, len(p.Changes))
		c.Status = done
		if err := p.r.Do(c.do); err != nil {
			c.fail("%v", err)
			p.r.Print(func(s *term.Sheet) { s.Line("! failed to %s: %s", c, c.Error) })
		}
	}
	p.r.Say("made %d of %s", p.count(done), term.Plural(len(p.Changes), "change"))
	return p.r.Ctx.Err()
}

// readFile checks the options, and returns the file that they name.
func readFile(r *command.Run) (*file, error) {
	if !r.CLI.IsSet("file") {
		return nil, term.Usage("specify the file with -f FILE; export writes one")
	}
	if err := acl.ValidatePrincipal(r.CLI.String("principal")); err != nil && r.CLI.IsSet("principal") {
		return nil, term.Usage("--principal: %v", err)
	}
	name := r.CLI.String("file")
	var f *file
	loaded := make(chan error, 1)
	go func() { // a pipe may block beyond Ctrl-C
		data, err := readText(name)
		if err == nil {
			f, err = load(name, data)
		}
		loaded <- err
	}()
	select {
	case <-r.Ctx.Done():
		return nil, command.ErrInterrupted
	case err := <-loaded:
		if err != nil {
			return nil, term.Usage("%v", err)
		}
	}
	if r.CLI.Bool("prune") && !f.whole {
		return nil, term.Usage("%s: --prune needs proof that the file is not truncated; end it with a line of three dots (...)", name)
	}
	return f, nil
}

func apply(r *command.Run) error {
	f, err := readFile(r)
	if err != nil {
		return err
	}
	registry, err := registryOf(r)
	if err != nil {
		return err
	}
	if err := r.CheckSeeds(); err != nil {
		return err
	}
	p := &plan{Changes: []*change{}, Notes: []string{}, r: r, file: f, prune: r.CLI.Bool("prune")}
	p.configsAndTopics()
	p.schemas(registry)
	p.users()
	p.quotas()
	p.acls()
	if err := cmp.Or(r.Ctx.Err(), r.Preview(p.print)); err != nil {
		return err
	}
	dry := r.CLI.Bool("dry-run")
	if !dry && p.count(planned) > 0 {
		if err = p.execute(); !p.Applied {
			return err
		}
	}
	switch err = cmp.Or(r.Show(p, nil), err); {
	case err != nil:
		return err
	case p.count(failed) > 0:
		return fmt.Errorf("%s failed", term.Plural(p.count(failed), "item"))
	case dry && len(p.Changes) > 0:
		return fmt.Errorf("the cluster differs from the file in %s", term.Plural(len(p.Changes), "item"))
	}
	return nil
}
