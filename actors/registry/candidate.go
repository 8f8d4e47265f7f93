package registry

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// candidate is the schema in a request's body, for the request's subject.
type candidate struct {
	schemaapi.Schema // as sent
	config           schemaapi.Config
	// next is what a new version would store: the canonical form, with inherited metadata and rules. find sets it
	// unless it finds a version.
	next schema.Definition
}

// readCandidate decodes the body. deleted allows references to soft-deleted versions.
func (x *execution) readCandidate(deleted bool) (c *candidate, err error) {
	c = &candidate{config: x.state.config(x.subject)}
	if err := x.decode(&c.Schema); err != nil {
		return nil, err
	}
	if c.Text == "" {
		last := x.latestDefinition()
		if last.Text == "" || (c.Metadata == nil && c.RuleSet == nil) {
			return nil, schemaapi.Errorf(schemaapi.InvalidSchema, `empty schema; send its text as a string in the field "schema"`)
		}
		// Only the metadata or rules change.
		c.Type, c.Text = last.Type, last.Text
		c.References = last.References
	}
	if c.Type, err = schema.ParseType(string(c.Type)); err != nil {
		return nil, err
	}
	return c, x.pinReferences(c.References, deleted)
}

func (x *execution) latestDefinition() (d schema.Definition) {
	if v := latest(x.state.versions[x.subject], false); v != nil && x.state.rows.schema(v.schemaKey()) != nil {
		d = x.state.rows.schema(v.schemaKey()).definition()
	}
	return d
}

// find returns the subject's latest version that matches the candidate, or nil. Clients resend their schemas whenever they
// start, so it tries an exact match of the text before parsing.
func (x *execution) find(c *candidate, deleted bool) (*row, error) {
	as := canonical
	if x.flag("normalize") || (c.config.Normalize != nil && *c.config.Normalize) {
		as = normalized
	} else if v := x.versionWith(c.Definition, deleted); v != nil {
		return v, nil
	}
	d, err := x.print(x.context, c.Definition, as)
	if err != nil {
		return nil, err
	}
	if v := x.versionWith(d, deleted); v != nil {
		return v, nil
	}
	c.next = c.inheriting(d, x.latestDefinition())
	if v := x.versionWith(c.next, deleted); v != nil {
		return v, nil
	}
	// An older version may have inherited other metadata. Its producers must not add a version when they restart.
	packed := pack([]byte(d.Text))
	for _, v := range slices.Backward(selected(x.state.versions[x.subject], deleted)) {
		s := x.state.rows.schema(v.schemaKey())
		if s != nil && s.text == packed && c.inheriting(d, s.definition()).Equal(s.definition()) {
			return v, nil
		}
	}
	if as == normalized {
		return x.findUnnormalized(c, d, deleted)
	}
	return nil, nil
}

// findUnnormalized returns the subject's latest version that equals the normalized schema d once it is normalized too.
func (x *execution) findUnnormalized(c *candidate, d schema.Definition, deleted bool) (*row, error) {
	excerpt := table{}
	context := x.context
	cost := 0
	input := fmt.Append(nil, "unnormalized", fingerprint(d))
	var versions []*row
	for _, v := range slices.Backward(selected(x.state.versions[x.subject], deleted)) {
		s := x.state.rows.schema(v.schemaKey())
		// Normalizing keeps the length of canonical text, which spares parsing most versions.
		if s == nil || cmp.Or(s.format, schema.Avro) != d.Type || (s.length != len(d.Text) && s.guid == s.identity) {
			continue
		}
		cost += excerpt.copyVersion(x.state.rows, v)
		input = fmt.Append(input, " ", v.number)
		versions = append(versions, v)
	}
	if len(versions) == 0 {
		return nil, nil
	}
	input = append(input, must.JSON(c.config)...)
	out, err := x.offload(string(input), excerpt, cost, func() (outcome, error) {
		v := versions[0]
		versions = versions[1:]
		// A schema that no longer parses, because a reference was lost, cannot equal d.
		if parsed, err := schema.ParseLax(excerpt[v.schemaKey()].definition(), excerpt.resolver(context)); err == nil {
			if stored := parsed.Normalized(); d.Equal(stored) || c.inheriting(d, stored).Equal(stored) {
				return outcome{version: v}, nil
			}
		}
		if len(versions) > 0 {
			return outcome{}, errUnfinished
		}
		return outcome{}, nil
	})
	return out.version, err
}

// inheriting returns d with the config's metadata and rules merged into the candidate's, or into those of previous if the
// candidate has none.
func (c *candidate) inheriting(d, previous schema.Definition) schema.Definition {
	d.Metadata = schema.MergeMetadata(c.config.DefaultMetadata, cmp.Or(c.Metadata, previous.Metadata))
	d.Metadata = schema.MergeMetadata(d.Metadata, c.config.OverrideMetadata)
	d.RuleSet = schema.MergeRuleSets(c.config.DefaultRuleSet, cmp.Or(c.RuleSet, previous.RuleSet))
	d.RuleSet = schema.MergeRuleSets(d.RuleSet, c.config.OverrideRuleSet)
	return d
}

func (x *execution) versionWith(d schema.Definition, deleted bool) *row {
	ids := x.idsOf(d)
	for _, v := range slices.Backward(x.state.versions[x.subject]) {
		if (deleted || !v.deleted) && slices.Contains(ids, v.id) {
			return v
		}
	}
	return nil
}

// idsOf returns a schema's ids in the request's context. Only imports can give it several.
func (x *execution) idsOf(d schema.Definition) (ids []int32) {
	for _, s := range x.state.byGUID[d.GUID()] {
		if s.name == x.context && x.sameSchema(s, d) {
			ids = append(ids, s.number)
		}
	}
	return ids
}

// sameSchema reports whether a stored schema equals d, or is an import whose canonical form equals d.
func (x *execution) sameSchema(s *row, d schema.Definition) bool {
	if s.definition().Equal(d) {
		return true
	}
	printed, err := x.print(s.name, s.definition(), canonical)
	x.undecided = cmp.Or(x.undecided, err)
	return err == nil && printed.Equal(d)
}

func lookUp(x *execution) (*schemaapi.Schema, error) {
	if latest(x.state.versions[x.subject], x.flag("deleted")) == nil {
		return nil, x.subjectNotFound()
	}
	c, err := x.readCandidate(true)
	if err != nil {
		return nil, err
	}
	v, err := x.find(c, x.flag("deleted"))
	if v == nil {
		return nil, cmp.Or[error](err, errSchemaNotFound)
	}
	return x.renderVersion(v)
}
