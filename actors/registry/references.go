package registry

import (
	"cmp"
	"slices"
	"strings"

	"chronik/protocol/acl"
	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// copyReferenced copies the versions and schemas that refs reach, transitively, into t. It returns the size of their texts.
func (t table) copyReferenced(from table, context string, refs []schema.Reference) (bytes int) {
	for _, ref := range refs {
		if v := from[referenceKey(context, ref)]; v != nil {
			bytes += t.copyVersion(from, v)
		}
	}
	return bytes
}

func (t table) copyVersion(from table, v *row) (bytes int) {
	t[v.key] = v
	s := from.schema(v.schemaKey())
	if s == nil || t[s.key] != nil {
		return 0
	}
	t[s.key] = s
	return s.length + t.copyReferenced(from, s.name, s.references)
}

func (t table) resolver(context string) schema.Resolver {
	return func(ref schema.Reference) (schema.Definition, error) { return t.referenced(context, ref) }
}

// form is a way to print a schema.
type form string

const canonical, normalized, serialized form = "canonical", "normalized", "serialized"

// print parses a schema of a context, and returns it in a form.
func (x *execution) print(context string, d schema.Definition, as form) (schema.Definition, error) {
	excerpt := table{}
	cost := len(d.Text) + excerpt.copyReferenced(x.state.rows, context, d.References)
	x.printed += cost
	out, err := x.offload(string(as)+context+fingerprint(d), excerpt, cost, func() (outcome, error) {
		parsed, err := schema.ParseLax(d, excerpt.resolver(context))
		printed := d
		switch {
		case err != nil:
		case as == canonical:
			printed = parsed.Canonical()
		case as == normalized:
			printed = parsed.Normalized()
		default:
			printed.Text = parsed.Serialized()
		}
		printed.Type = d.Type
		return outcome{printed: printed}, err
	})
	return out.printed, err
}

// referenced returns the target of a reference within a context. Its own references resolve in the same context.
func (t table) referenced(context string, ref schema.Reference) (d schema.Definition, err error) {
	v := t[referenceKey(context, ref)]
	if v == nil {
		return d, missingReference(ref)
	}
	target, err := t.schemaOf(v)
	if err != nil {
		return d, err
	}
	d = target.definition()
	for i, inner := range d.References {
		if target.name != context && !strings.HasPrefix(inner.Subject, ":.") {
			d.References[i].Subject = cmp.Or(target.name, ":.:") + inner.Subject
		}
	}
	return d, nil
}

func missingReference(ref schema.Reference) error {
	return schemaapi.Errorf(schemaapi.InvalidSchema, "reference %.200q: subject %.600q has no version %d; register it first",
		ref.Name, ref.Subject, ref.Version)
}

// pinReferences authorizes a client's references, and replaces the version -1 by the latest.
func (x *execution) pinReferences(refs []schema.Reference, deleted bool) error {
	if len(refs) > schema.MaxReferences {
		return schemaapi.Errorf(schemaapi.TooLarge, "%d references exceed the limit of %d", len(refs), schema.MaxReferences)
	}
	for i, ref := range refs {
		k := referenceKey(x.context, ref)
		if len(k.name) > maxSubject {
			return missingReference(ref)
		}
		if err := x.onSubject(acl.Describe, k.name); err != nil {
			return err
		}
		v := x.state.rows[k]
		if ref.Version == -1 {
			v = latest(x.state.versions[k.name], false)
		}
		if v == nil || (v.deleted && !deleted) {
			return missingReference(ref)
		}
		refs[i].Version = v.number
	}
	return nil
}

// bundle is a schema with everything that another node needs to parse it.
type bundle struct {
	Schema     schemaapi.Schema   `json:"schema"`
	Context    string             `json:"context,omitempty"`
	Subjects   []string           `json:"subjects,omitempty"`
	Deleted    []string           `json:"deleted,omitempty"`
	Repeated   bool               `json:"repeated,omitempty"`
	Referenced []schemaapi.Schema `json:"referenced,omitempty"`
}

func (b *bundle) resolve(ref schema.Reference) (schema.Definition, error) {
	for _, s := range b.Referenced {
		if s.Subject == ref.Subject && s.Version == ref.Version {
			return s.Definition, nil
		}
	}
	return schema.Definition{}, missingReference(ref)
}

func (x *execution) bundle(k Key) ([]byte, error) {
	var found []*row
	if k.GUID != (schema.GUID{}) {
		found = x.state.withGUID(k.GUID)
	} else if s := x.state.rows.schema(key{kindSchema, k.ID, k.Context}); s != nil {
		found = []*row{s}
	}
	if len(found) == 0 {
		return nil, errSchemaNotFound
	}
	s := found[0]
	b := bundle{Schema: schemaapi.Schema{ID: s.number, Definition: s.definition()}, Context: s.name,
		Subjects: subjectsOf(selected(x.state.usesOf(found), false))}
	if x.level6 {
		b.Deleted = subjectsOf(slices.DeleteFunc(x.state.usesOf(found), func(v *row) bool { return !v.deleted }))
		b.Repeated = s.name == "" && x.state.repeats[s.number] > 0
	}
	seen := map[schemaapi.SubjectVersion]bool{}
	for todo := slices.Clone(s.references); len(todo) > 0; todo = todo[1:] {
		at := schemaapi.SubjectVersion{Subject: todo[0].Subject, Version: todo[0].Version}
		if seen[at] {
			continue
		}
		seen[at] = true
		d, err := x.state.rows.referenced(s.name, todo[0])
		if err != nil {
			return nil, err
		}
		b.Referenced = append(b.Referenced, schemaapi.Schema{Subject: at.Subject, Version: at.Version, Definition: d})
		todo = append(todo, d.References...)
	}
	return must.JSON(b), nil
}
