package schemaclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// Locate returns the subject versions of the schema that f identifies, or none. subjects lists where the producer may
// have registered the schema, and selects the context. The first of them that contains the schema supplies the result;
// if none does, all of the schema's versions are returned.
func (c *Client) Locate(ctx context.Context, f schema.Frame, subjects []string) (versions []schemaapi.Schema, err error) {
	uses, id, err := c.usesOf(ctx, f, subjects)
	if Is(err, schemaapi.SchemaNotFound) || (err == nil && len(uses) == 0) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	scope, _ := schemaapi.SplitSubject(uses[0].Subject)
	s, err := c.ByID(ctx, scope, id)
	for _, use := range uses {
		s.Subject, s.Version = use.Subject, use.Version
		versions = append(versions, s)
	}
	return versions, err
}

func (c *Client) usesOf(ctx context.Context, f schema.Frame, subjects []string) (all []schemaapi.SubjectVersion, id int32, err error) {
	id = f.ID
	var scope string
	if f.HasGUID {
		ids, err := get[[]schemaapi.ContextID](ctx, c, "/schemas/guids/%v/ids", f.GUID)
		if err != nil || len(ids) == 0 {
			return nil, 0, err
		}
		wanted, _ := schemaapi.SplitSubject(subjects[0])
		in := ids[max(0, slices.IndexFunc(ids, func(x schemaapi.ContextID) bool { return Context(x.Context) == wanted }))]
		id, scope = in.ID, cmp.Or(Context(in.Context), ":.:")
	}
	for _, subject := range subjects {
		_, name := schemaapi.SplitSubject(subject)
		if f.HasGUID {
			subject = scope + name
		}
		all, err = get[[]schemaapi.SubjectVersion](ctx, c, "/schemas/ids/%d/versions?deleted=true&subject=%s", id, escape(subject))
		if err != nil && !Is(err, schemaapi.SchemaNotFound) {
			return nil, 0, err
		}
		for _, use := range all {
			if _, used := schemaapi.SplitSubject(use.Subject); used == name {
				return []schemaapi.SubjectVersion{use}, id, nil
			}
		}
	}
	return all, id, err
}

// WithReferences returns versions and their transitive references, each once, with references before the schemas that use them.
func (c *Client) WithReferences(ctx context.Context, versions []schemaapi.Schema) (all []schemaapi.Schema, err error) {
	seen := map[schemaapi.SubjectVersion]bool{}
	var visit func(s schemaapi.Schema) error
	visit = func(s schemaapi.Schema) error {
		at := schemaapi.SubjectVersion{Subject: s.Subject, Version: s.Version}
		if seen[at] {
			return nil
		}
		seen[at] = true
		for _, ref := range s.References {
			to := referenced(s, ref)
			if seen[to] {
				continue
			}
			inner, err := c.Version(ctx, to.Subject, to.Version, true)
			if err != nil {
				return fmt.Errorf("reference %q of schema %d: %w", ref.Name, s.ID, err)
			}
			if err := visit(inner); err != nil {
				return err
			}
		}
		all = append(all, s)
		return nil
	}
	for _, s := range versions {
		if err := visit(s); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func referenced(s schemaapi.Schema, ref schema.Reference) schemaapi.SubjectVersion {
	scope, _ := schemaapi.SplitSubject(s.Subject)
	return schemaapi.SubjectVersion{Subject: schemaapi.Qualify(scope, ref.Subject), Version: ref.Version}
}

// Carry copies individual schemas to a registry whose subjects have diverged from the source's. A schema keeps its id,
// GUID and meaning, but may get another version number, and moves from an AsideSubject back to its original subject. The
// latest schema of a subject stays the latest. It is safe to retry.
type Carry struct {
	From, To *Client
	// Topic is the topic that receives the records. Its subjects keep their names, even if they look like an AsideSubject.
	Topic string
	// Live makes each schema a live version of its subject, as validation needs. Otherwise its id must only resolve.
	Live   bool
	DryRun bool
}

// Run copies versions and their references. It returns those that the target lacked, as the source names them.
func (c Carry) Run(ctx context.Context, versions []schemaapi.Schema) (added []schemaapi.Schema, err error) {
	all, err := c.From.WithReferences(ctx, versions)
	if err != nil {
		return nil, err
	}
	m := Import{From: c.From, To: c.To, DryRun: c.DryRun}.writer()
	wanted := map[schemaapi.SubjectVersion]bool{}
	for _, s := range versions {
		wanted[schemaapi.SubjectVersion{Subject: s.Subject, Version: s.Version}] = true
	}
	numbers := map[schemaapi.SubjectVersion]int32{} // maps referenced source versions to their numbers in the target
	for _, s := range all {
		for _, ref := range s.References {
			numbers[referenced(s, ref)] = 0
		}
	}
	for _, original := range all {
		at := schemaapi.SubjectVersion{Subject: original.Subject, Version: original.Version}
		_, isReferenced := numbers[at]
		s := original
		s.Deleted, s.References = false, slices.Clone(s.References)
		for i, ref := range s.References {
			s.References[i].Version = numbers[referenced(s, ref)]
		}
		if home := HomeSubject(s.Subject); home != s.Subject && !isReferenced && schemaapi.TopicOf(s.Subject) != c.Topic {
			s.Subject, s.Version = home, 0
		}
		before := m.Imported
		numbers[at], err = m.carry(ctx, s, carryNeeds{id: wanted[at], live: wanted[at] && c.Live, version: isReferenced})
		if !c.DryRun {
			err = cmp.Or(err, m.closeModes(ctx, s.Subject))
		}
		if err != nil {
			return added, fmt.Errorf("schema %d of subject %q: %w", s.ID, s.Subject, err)
		}
		if m.Imported > before {
			added = append(added, original)
		}
	}
	return added, nil
}

// carryNeeds specifies how a schema must be reachable in the target: by its id, as a live version of its subject, or as
// any version.
type carryNeeds struct{ id, live, version bool }

// carry adds s to the target unless needs is already met. It returns s's version number there, if a version is needed.
func (m *importer) carry(ctx context.Context, s schemaapi.Schema, needs carryNeeds) (int32, error) {
	if !needs.id {
		have, err := m.To.Version(ctx, s.Subject, s.Version, true)
		if err == nil && have.Equal(s.Definition) {
			return s.Version, nil
		}
		if err != nil && !isAbsent(err) {
			return 0, err
		}
	}
	known, err := m.has(ctx, s)
	if err != nil || (known && !needs.live && !needs.version) {
		return 0, err
	}
	if known {
		scope, _ := schemaapi.SplitSubject(s.Subject)
		uses, err := get[[]schemaapi.SubjectVersion](ctx, m.To, "%s/schemas/ids/%d/versions?deleted=%t", inContext(scope), s.ID, !needs.live)
		if err != nil {
			return 0, err
		}
		if slices.Contains(uses, schemaapi.SubjectVersion{Subject: s.Subject, Version: s.Version}) {
			return s.Version, nil
		}
		if i := slices.IndexFunc(uses, func(v schemaapi.SubjectVersion) bool { return v.Subject == s.Subject }); i >= 0 {
			return uses[i].Version, nil
		}
	}
	return m.insert(ctx, s)
}

// insert adds s to the target, keeping its version number if that is free. If s would become the latest version, which
// clients may be configured to use, the current latest schema is first registered again with a higher number.
func (m *importer) insert(ctx context.Context, s schemaapi.Schema) (int32, error) {
	if m.DryRun {
		m.Imported++
		return s.Version, nil
	}
	if err := m.modes.open(ctx, s.Subject); err != nil { // first, so that nobody registers a version meanwhile
		return 0, err
	}
	taken, err := m.To.Versions(ctx, s.Subject, true)
	if err != nil && !isAbsent(err) {
		return 0, err
	}
	// New numbers lie above those of both registries, or a link between them would find new conflicts.
	inSource, err := m.From.Versions(ctx, s.Subject, true)
	if err != nil && !isAbsent(err) {
		return 0, err
	}
	highest := slices.Max(slices.Concat(taken, inSource, []int32{0}))
	if s.Version == 0 || slices.Contains(taken, s.Version) {
		highest++
		s.Version = highest
	}
	latest, err := m.To.Version(ctx, s.Subject, Latest, false)
	if err == nil && latest.Version < s.Version {
		latest.Version = highest + 1
		err = m.add(ctx, latest)
	}
	if err != nil && !isAbsent(err) {
		return 0, err
	}
	return s.Version, m.add(ctx, s)
}
