package registry

import (
	"cmp"
	"slices"
	"strings"

	"chronik/protocol/acl"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// maxParsed bounds the schemas that one request parses, in bytes, since all other requests wait for it.
const maxParsed = 16 << 20

type parseFunc func(schema.Definition, schema.Resolver) (*schema.Schema, error)

func (x *execution) parse(parse parseFunc, context string, d schema.Definition) (*schema.Schema, error) {
	x.parsed += len(d.Text)
	if x.parsed > maxParsed {
		return nil, schemaapi.Errorf(schemaapi.TooLarge, "the request needs more than %d MiB of schemas; delete old "+
			"versions, use a level that is not transitive, or ask for fewer", maxParsed>>20)
	}
	return parse(d, func(ref schema.Reference) (schema.Definition, error) {
		target, err := x.state.referenced(context, ref)
		x.parsed += len(target.Text)
		return target, err
	})
}

func (x *execution) parseStored(s *row) (*schema.Schema, error) {
	return x.parse(schema.ParseLax, s.name, s.definition())
}

// referenced returns the target of a reference within a context. Its own references resolve in the same context.
func (s *state) referenced(context string, ref schema.Reference) (d schema.Definition, err error) {
	v := s.rows[referenceKey(context, ref)]
	if v == nil {
		return d, missingReference(ref)
	}
	target, err := s.schemaOf(v)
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
		if v == nil || v.deleted && !deleted {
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
	} else if s := x.state.schema(key{kindSchema, k.ID, k.Context}); s != nil {
		found = []*row{s}
	}
	if len(found) == 0 {
		return nil, errSchemaNotFound
	}
	s := found[0]
	b := bundle{Schema: schemaapi.Schema{ID: s.number, Definition: s.definition()}, Context: s.name,
		Subjects: subjectsOf(selected(x.state.usesOf(found), false))}
	seen := map[schemaapi.SubjectVersion]bool{}
	for todo := slices.Clone(s.references); len(todo) > 0; todo = todo[1:] {
		at := schemaapi.SubjectVersion{Subject: todo[0].Subject, Version: todo[0].Version}
		if seen[at] {
			continue
		}
		seen[at] = true
		d, err := x.state.referenced(s.name, todo[0])
		if err != nil {
			return nil, err
		}
		b.Referenced = append(b.Referenced, schemaapi.Schema{Subject: at.Subject, Version: at.Version, Definition: d})
		todo = append(todo, d.References...)
	}
	return encodeJSON(b), nil
}
