package applycmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/schemacmd"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

type subject struct {
	position
	Subject       string    `json:"subject"`
	Compatibility level     `json:"compatibility,omitempty"`
	Versions      []version `json:"versions,omitempty"`
}

type version struct {
	position
	// Label is what references in the file call this version. The registry may give it another number.
	Label      int32              `json:"version,omitempty"`
	Type       schema.Type        `json:"type,omitempty"`
	File       string             `json:"file,omitempty"`
	Schema     string             `json:"schema,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   *schema.Metadata   `json:"metadata,omitempty"`
	RuleSet    *schema.RuleSet    `json:"rule_set,omitempty"`

	of       *subject
	previous *version
	targets  []*version // for each reference; nil if the file lacks it
	number   int32      // in the registry; 0 while it lacks this version
	change   *change
	draft    int32       // stands for number in the checks of a plan
	guid     schema.GUID // of the canonical form, once a check has needed it
	repeated bool        // an earlier draft has the same schema
}

func (c *checker) subject(s *subject) {
	if s.Subject == "" {
		c.add(s.line, "the entry needs a subject")
	}
	c.unique(s.line, fmt.Sprintf("subject %q", s.Subject))
	for i := range s.Versions {
		v := &s.Versions[i]
		v.of = s
		if i > 0 {
			v.previous = &s.Versions[i-1]
		}
		if v.Label > 0 {
			c.unique(v.line, fmt.Sprintf("version %d of subject %q", v.Label, s.Subject))
		}
		if err := c.readSchema(v); err != nil {
			c.add(v.line, "%s", strings.ReplaceAll(err.Error(), "--type", "type:"))
		} else if len(v.References) == 0 { // the others need the registry
			_, err := schema.ParseLax(schema.Definition{Type: v.Type, Text: v.Schema}, nil)
			c.check(v.line, err)
		}
		if c.budget.spend(len(v.Schema)) != nil { // aliases can name one file many times
			return
		}
	}
}

func (c *checker) readSchema(v *version) (err error) {
	if v.Type != "" {
		if v.Type, err = schema.ParseType(string(v.Type)); err != nil {
			return err
		}
	}
	data := []byte(v.Schema)
	switch {
	case (v.File == "") == (v.Schema == ""):
		return errors.New("a version needs either file or schema")
	case slices.ContainsFunc(v.References, func(r schema.Reference) bool { return r.Name == "" || r.Subject == "" }):
		return errors.New("a reference needs a name and a subject")
	case v.File == "" && v.Type != "":
		return nil
	case v.File != "":
		if data, err = readText(c.path(v.File)); err != nil {
			return err
		}
	}
	d, err := schemacmd.ParseFile(v.File, data, v.Type)
	if err != nil {
		return fmt.Errorf("%s: %w", cmp.Or(v.File, "schema"), err)
	}
	v.Type, v.Schema = d.Type, d.Text
	v.Metadata = cmp.Or(v.Metadata, d.Metadata)
	v.RuleSet = cmp.Or(v.RuleSet, d.RuleSet)
	if v.References == nil {
		v.References = d.References
	}
	return nil
}

// fullName returns the subject of a reference, qualified with the schema context of v.
func (v *version) fullName(r schema.Reference) string {
	scope, _ := schemaapi.SplitSubject(v.of.Subject)
	return schemaapi.Qualify(scope, r.Subject)
}

// order links references to the versions in the file, and returns each version after those that it depends on.
func (c *checker) order(subjects []subject) (ordered []*version) {
	labels := map[schemaapi.SubjectVersion]*version{}
	var all []*version
	for _, s := range subjects {
		for i := range s.Versions {
			v := &s.Versions[i]
			all = append(all, v)
			labels[schemaapi.SubjectVersion{Subject: s.Subject, Version: v.Label}] = v
			labels[schemaapi.SubjectVersion{Subject: s.Subject}] = v // without a number, a reference means the last
		}
	}
	finished := map[*version]bool{}
	var visit func(v *version)
	visit = func(v *version) {
		if over, begun := finished[v]; begun || v == nil {
			if begun && !over {
				c.add(v.line, "the references of subject %q lead back to it", v.of.Subject)
			}
			return
		}
		finished[v] = false
		visit(v.previous)
		for _, r := range v.References {
			target := labels[schemaapi.SubjectVersion{Subject: v.fullName(r), Version: r.Version}]
			v.targets = append(v.targets, target)
			visit(target)
		}
		finished[v], ordered = true, append(ordered, v)
	}
	for _, v := range all {
		visit(v)
	}
	return ordered
}

var errPending = errors.New("a version that it refers to, or an earlier one, is not registered")

// definition returns the schema with the registry's numbers in its references. With drafts, a target that the plan
// adds need not be registered yet.
func (v *version) definition(ctx context.Context, registry *schemaclient.Client, drafts bool) (schema.Definition, error) {
	d := schema.Definition{Type: v.Type, Text: v.Schema, References: slices.Clone(v.References), Metadata: v.Metadata, RuleSet: v.RuleSet}
	for i, target := range v.targets {
		switch r := &d.References[i]; {
		case target != nil && target.draft != 0 && drafts:
			r.Version = target.draft
		case target != nil && target.number == 0:
			return d, errPending
		case target != nil:
			r.Version = target.number
		case r.Version == 0:
			latest, err := registry.Version(ctx, v.fullName(*r), schemaclient.Latest, false)
			if err != nil {
				return d, fmt.Errorf("reference %q: %w", r.Name, err)
			}
			r.Version = latest.Version
		}
	}
	return d, nil
}

// find sets the version's number if the registry has it.
func (v *version) find(ctx context.Context, registry *schemaclient.Client) error {
	d, err := v.definition(ctx, registry, false)
	if errors.Is(err, errPending) {
		return nil
	} else if err != nil {
		return err
	}
	if v.Label > 0 { // a look-up would miss it if the subject has begun to normalize since
		if s, err := registry.Version(ctx, v.of.Subject, v.Label, false); err == nil && equalIgnoringSpace(s.Definition, d) {
			v.number = v.Label
			return nil
		}
	}
	var found schemaapi.Schema
	err = registry.Do(ctx, "POST", "/subjects/"+url.PathEscape(v.of.Subject), d, &found)
	v.number = found.Version
	if schemaclient.Is(err, schemaapi.SubjectNotFound, schemaapi.SchemaNotFound) {
		return nil
	}
	return err
}

// equalIgnoringSpace reports whether two definitions are equal apart from JSON white space, which export adds.
func equalIgnoringSpace(a, b schema.Definition) bool {
	var x, y bytes.Buffer
	if json.Compact(&x, []byte(a.Text)) == nil && json.Compact(&y, []byte(b.Text)) == nil {
		a.Text, b.Text = x.String(), y.String()
	}
	return a.Equal(b)
}

func (v *version) register(ctx context.Context, registry *schemaclient.Client) error {
	if v.previous != nil && v.previous.number == 0 {
		return errPending
	}
	d, err := v.definition(ctx, registry, false)
	if err != nil {
		return err
	}
	s, err := registry.Register(ctx, v.of.Subject, d, false)
	v.number = s.Version
	return err
}

func usesOutsideRegistry(r *command.Run) bool {
	return r.CLI.IsSet("registry") || r.CLI.IsSet("registry-config") || r.CLI.IsSet("registry-ca")
}

// registryOf returns the registry that the options name. Run.Registry would keep Confirm from checking the cluster.
func registryOf(r *command.Run) (*schemaclient.Client, error) {
	if !usesOutsideRegistry(r) {
		return r.Client.Schemas.Registry().WithTimeout(r.Timeout), nil
	}
	registry, _, err := r.OutsideRegistry("registry")
	return registry, err
}

// schemaPlanner plans the levels and versions of one registry.
type schemaPlanner struct {
	*plan
	checker schemaChecker
	// levelChanges are keyed by scope.
	levelChanges map[string]*change
	// owners caches plan.linkedSubjects. Its second result is false if the owners are unknown.
	owners func() (map[string]string, bool)
}

func (p *plan) schemas(registry *schemaclient.Client) {
	s := &schemaPlanner{plan: p, levelChanges: map[string]*change{}, owners: sync.OnceValues(p.linkedSubjects),
		checker: schemaChecker{ctx: p.r.Ctx, registry: registry, levels: map[string]schema.Level{}}}
	s.compatibility(subject{Compatibility: p.file.Compatibility})
	for _, x := range p.file.Schemas {
		s.compatibility(x)
	}
	for _, v := range p.file.versions {
		if !s.version(v) {
			break
		}
	}
	for _, v := range p.file.versions {
		if v.change != nil {
			s.check(v)
		}
	}
}

// leaveToLink notes a subject that a link copies, and returns true if the subject must not be changed.
func (p *schemaPlanner) leaveToLink(s *subject) bool {
	if s.Subject == "" || usesOutsideRegistry(p.r) {
		return false
	}
	owners, known := p.owners()
	if owner := owners[s.Subject]; owner != "" {
		p.note("subject %q (line %d) differs from the file, and is left to link %s, which copies it from its source", s.Subject, s.line, owner)
		return true
	}
	return !known
}

// version plans one version. It returns false if the registry does not answer.
func (p *schemaPlanner) version(v *version) bool {
	name, registry := strconv.Quote(v.of.Subject), p.checker.registry
	err := v.find(p.r.Ctx, registry)
	if p.unreadable(err, "schema", name, v.line) {
		return !schemaclient.Unavailable(err)
	}
	create := v.number == 0
	if create {
		create = !p.leaveToLink(v.of)
	}
	if create {
		v.change = p.add("create", "schema", name, v.line, func(ctx context.Context) error { return v.register(ctx, registry) })
		v.change.irreversible = true // producers use it at once, and its number and id are never free again
	}
	for earlier := v.previous; v.number > 0 && earlier != nil && earlier.change != nil; earlier = earlier.previous {
		earlier.change.fail("it would become the latest version, since the one on line %d is registered already; "+
			"move it to the end, or remove it", v.line)
	}
	if v.number > 0 && v == &v.of.Versions[len(v.of.Versions)-1] {
		latest, err := registry.Version(p.r.Ctx, v.of.Subject, schemaclient.Latest, false)
		if !p.unreadable(err, "schema", name, v.line) && latest.Version != v.number {
			p.note("the last version of subject %s in the file is %d, but the latest is %d; apply deletes no version", name, v.number, latest.Version)
		}
	}
	return true
}

// check fails a new version that the registry would refuse.
func (p *schemaPlanner) check(v *version) {
	c := v.change
	for _, other := range append(slices.Clone(v.targets), v.previous) {
		missing := other != nil && other.number == 0
		if missing && c.Status == planned && (other.change == nil || other.change.Status == failed) {
			c.fail("%v", errPending)
		}
	}
	for _, scope := range scopesOf(v.of.Subject) {
		c.needs = append(c.needs, p.levelChanges[scope])
	}
	if c.Status != planned {
		return
	}
	byRegistry, err := p.checker.check(v)
	switch _, refused := errors.AsType[refusal](err); {
	case refused && (byRegistry || !usesOutsideRegistry(p.r)):
		c.fail("%v", err)
	case refused:
		c.Warnings = []string{"by Chronik's rules, which the registry may not share, " + err.Error()}
	case err != nil:
		p.note("the version of subject %q on line %d was not checked for compatibility: %v", v.of.Subject, v.line, err)
	}
}

// compatibility plans the level of a subject, or that of the registry if it has no name.
func (p *schemaPlanner) compatibility(s subject) {
	if s.Compatibility == "" {
		return
	}
	name := ""
	want := schema.Level(s.Compatibility)
	registry := p.checker.registry
	if s.Subject != "" {
		name = strconv.Quote(s.Subject)
	}
	now, err := registry.OwnConfig(p.r.Ctx, s.Subject)
	if p.unreadable(err, "schema compatibility", name, s.line) {
		p.levelChanges[s.Subject] = p.Changes[len(p.Changes)-1]
		return
	}
	if now.Level == want {
		return
	}
	left := p.leaveToLink(&s)
	if left {
		return
	}
	c := p.add("update", "schema compatibility", name, s.line, func(ctx context.Context) error {
		return registry.SetConfig(ctx, s.Subject, schemaapi.Config{Level: want})
	})
	c.Details = []string{fmt.Sprintf("%s -> %s", cmp.Or(now.Level, "(inherited)"), want)}
	p.levelChanges[s.Subject], p.checker.levels[s.Subject] = c, want
}
