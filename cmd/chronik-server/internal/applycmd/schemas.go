package applycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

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
}

func (c *checker) subject(s *subject) {
	if s.Subject == "" {
		c.add(s.line, "the entry needs a subject")
	}
	c.unique(s.line, fmt.Sprintf("subject %q", s.Subject))
	for i := range s.Versions {
		v := &s.Versions[i]
		if v.of = s; i > 0 {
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
	v.Type, v.Schema, v.Metadata, v.RuleSet = d.Type, d.Text, cmp.Or(v.Metadata, d.Metadata), cmp.Or(v.RuleSet, d.RuleSet)
	if v.References == nil {
		v.References = d.References
	}
	return nil
}

// fullName returns the subject of one of the version's references.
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

// definition returns the schema with the registry's numbers in its references.
func (v *version) definition(ctx context.Context, registry *schemaclient.Client) (schema.Definition, error) {
	d := schema.Definition{Type: v.Type, Text: v.Schema, References: slices.Clone(v.References), Metadata: v.Metadata, RuleSet: v.RuleSet}
	for i, target := range v.targets {
		switch r := &d.References[i]; {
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
	d, err := v.definition(ctx, registry)
	if errors.Is(err, errPending) {
		return nil
	} else if err != nil {
		return err
	}
	if v.Label > 0 { // a look-up would miss it if the subject has begun to normalize since
		if s, err := registry.Version(ctx, v.of.Subject, v.Label, false); err == nil && s.Equal(d) {
			v.number = v.Label
			return nil
		}
	}
	var found schemaapi.Schema
	err = registry.Do(ctx, "POST", "/subjects/"+url.PathEscape(v.of.Subject), d, &found)
	if v.number = found.Version; schemaclient.Is(err, schemaapi.SubjectNotFound, schemaapi.SchemaNotFound) {
		return nil
	}
	return err
}

func (v *version) register(ctx context.Context, registry *schemaclient.Client) error {
	if v.previous != nil && v.previous.number == 0 {
		return errPending
	}
	d, err := v.definition(ctx, registry)
	if err != nil {
		return err
	}
	s, err := registry.Register(ctx, v.of.Subject, d, false)
	v.number = s.Version
	return err
}

// registryOf returns the registry that the options name. Run.Registry would keep Confirm from checking the cluster.
func registryOf(r *command.Run) (*schemaclient.Client, error) {
	if !r.CLI.IsSet("registry") && !r.CLI.IsSet("registry-config") && !r.CLI.IsSet("registry-ca") {
		return r.Client.Registry().WithTimeout(r.Timeout), nil
	}
	registry, _, err := r.OutsideRegistry("registry")
	return registry, err
}

func (p *plan) schemas(registry *schemaclient.Client) {
	p.compatibility(registry, subject{Compatibility: p.file.Compatibility})
	for _, s := range p.file.Schemas {
		p.compatibility(registry, s)
	}
	for _, v := range p.file.versions {
		name := strconv.Quote(v.of.Subject)
		err := v.find(p.r.Ctx, registry)
		if p.unreadable(err, "schema", name, v.line) && schemaclient.Unavailable(err) {
			return
		}
		if err == nil && v.number == 0 {
			v.change = p.add("create", "schema", name, v.line, func(ctx context.Context) error { return v.register(ctx, registry) })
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
	}
}

// compatibility plans the level of a subject, or that of the registry if it has no name.
func (p *plan) compatibility(registry *schemaclient.Client, s subject) {
	if s.Compatibility == "" {
		return
	}
	name, want := "", schema.Level(s.Compatibility)
	if s.Subject != "" {
		name = strconv.Quote(s.Subject)
	}
	now, err := registry.OwnConfig(p.r.Ctx, s.Subject)
	if p.unreadable(err, "schema compatibility", name, s.line) || now.Level == want {
		return
	}
	p.add("update", "schema compatibility", name, s.line, func(ctx context.Context) error {
		return registry.SetConfig(ctx, s.Subject, schemaapi.Config{Level: want})
	}).Details = []string{fmt.Sprintf("%s -> %s", cmp.Or(now.Level, "(inherited)"), want)}
}
