package registry

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// errSchemaNotFound is also returned to callers who may not read the schema.
var errSchemaNotFound = schemaapi.Errorf(schemaapi.SchemaNotFound, "Schema not found")

func (r *row) asSchema() *schemaapi.Schema {
	return &schemaapi.Schema{GUID: r.guid.String(), Definition: r.definition()}
}

func (x *execution) serializes(s *row) bool {
	return s.format == schema.Protobuf && strings.EqualFold(x.query.Get("format"), "serialized")
}

// render returns a schema in the format that the request asks for.
func (x *execution) render(s *row) (*schemaapi.Schema, error) {
	out := s.asSchema()
	if x.serializes(s) {
		var err error
		out.Definition, err = x.print(s.name, out.Definition, serialized)
		return out, err
	}
	return out, nil
}

func (x *execution) renderVersion(v *row) (*schemaapi.Schema, error) {
	s, err := x.state.rows.schemaOf(v)
	if err != nil {
		return nil, err
	}
	out, err := x.render(s)
	if err == nil {
		out.Subject = v.name
		out.Version = v.number
		out.ID = v.id
		out.Deleted = v.deleted
	}
	return out, err
}

// searchesContexts reports whether a look-up by id must search other contexts: the request names no context, and its
// "subject" parameter is set, but not among the schema's subjects.
func (r *request) searchesContexts(subjects []string) bool {
	subject := r.query.Get("subject")
	return subject != "" && !r.inContext && !strings.HasPrefix(subject, ":.") && !slices.Contains(subjects, subject)
}

// schemaByID returns the schema with the id {arg}, and its subjects. The context comes from the path or the "subject"
// parameter. If neither names a context, it prefers one in which that subject uses the id.
func (x *execution) schemaByID() (*row, []string, error) {
	id, err := strconv.ParseInt(x.arg, 10, 32)
	if err != nil {
		return nil, nil, errSchemaNotFound
	}
	subject := x.query.Get("subject")
	k := key{kindSchema, int32(id), contextOf(schemaapi.Qualify(x.context, subject))}
	others := x.state.qualified[key{number: k.number, name: subject}]
	if len(others) > 0 && x.searchesContexts(subjectsOf(x.state.uses[k])) && x.visible(subject) {
		k = others[0].schemaKey()
	}
	s, subjects := x.state.rows.schema(k), subjectsOf(x.state.uses[k])
	if s == nil || !x.mayRead(subjects) {
		return nil, nil, errSchemaNotFound
	}
	return s, subjects, nil
}

func getByID(x *execution) (*schemaapi.Schema, error) {
	s, subjects, err := x.schemaByID()
	if err != nil {
		return nil, err
	}
	if !x.searchesContexts(subjects) { // otherwise a registration can change the answer
		x.allowCaching(s, subjects)
	}
	return x.render(s)
}

// allowCaching lets nodes cache the response, and serve it to callers who may describe one of the subjects.
func (x *execution) allowCaching(s *row, subjects []string) {
	if s.extras == "" && !x.serializes(s) { // cheap to render again
		x.source = s
	}
	const most = 32
	x.readers = slices.Clone(subjects[:min(len(subjects), most)])
	if at := slices.IndexFunc(subjects, x.visible); at >= most {
		x.readers[0] = subjects[at]
	}
}

func (x *execution) versionsOfID() ([]*row, error) {
	s, _, err := x.schemaByID()
	if err != nil {
		return nil, err
	}
	return x.filter(selected(x.state.uses[s.key], x.flag("deleted"))), nil
}

func listSubjectsOfID(x *execution) ([]string, error) {
	versions, err := x.versionsOfID()
	return subjectsOf(versions), err
}

func listVersionsOfID(x *execution) (out []schemaapi.SubjectVersion, err error) {
	versions, err := x.versionsOfID()
	for _, v := range versions {
		out = append(out, schemaapi.SubjectVersion{Subject: v.name, Version: v.number})
	}
	return out, err
}

// withGUID returns the schemas with a GUID in all contexts. A GUID does not cover the schema type, so only schemas of the
// first match's type are returned.
func (s *state) withGUID(guid schema.GUID) (found []*row) {
	for _, r := range s.byGUID[guid] {
		if r.guid == guid && (found == nil || r.format == found[0].format) {
			found = append(found, r)
		}
	}
	return found
}

func (s *state) usesOf(schemas []*row) (versions []*row) {
	for _, r := range schemas {
		versions = append(versions, s.uses[r.key]...)
	}
	return versions
}

func (x *execution) schemasByGUID() ([]*row, []string, error) {
	guid, err := schema.ParseGUID(x.arg)
	found := x.state.withGUID(guid)
	subjects := subjectsOf(x.state.usesOf(found))
	if err != nil || len(found) == 0 || !x.mayRead(subjects) {
		return nil, nil, errSchemaNotFound
	}
	return found, subjects, nil
}

func getByGUID(x *execution) (*schemaapi.Schema, error) {
	found, subjects, err := x.schemasByGUID()
	if err != nil {
		return nil, err
	}
	x.allowCaching(found[0], subjects)
	return x.render(found[0])
}

func listIDsOfGUID(x *execution) (out []schemaapi.ContextID, err error) {
	found, _, err := x.schemasByGUID()
	for _, s := range found {
		if len(x.filter(x.state.uses[s.key])) > 0 {
			out = append(out, schemaapi.ContextID{Context: contextName(s.name), ID: s.number})
		}
	}
	return out, err
}

// contextName returns ".name" for ":.name:", and "." for the default context.
func contextName(context string) string { return cmp.Or(strings.Trim(context, ":"), ".") }

// maxSerializedList bounds the bytes that a list parses.
const maxSerializedList = 512 << 10

// listSchemas encodes one schema at a time, so that it stops at the limit of a response.
func listSchemas(x *execution) ([]byte, error) {
	var versions []*row
	deleted, latestOnly := x.flag("deleted"), x.flag("latestOnly")
	for _, subject := range x.subjectsWith(x.query.Get("subjectPrefix")) {
		of := selected(x.state.versions[subject], deleted)
		if latestOnly {
			of = of[max(len(of)-1, 0):]
		}
		versions = append(versions, of...)
	}
	body := []byte{'['}
	for i, v := range page(x.request, versions) {
		if x.printed > maxSerializedList {
			return nil, schemaapi.Errorf(schemaapi.TooLarge, "too many schemas for format=serialized; use limit=%d", i)
		}
		s, err := x.renderVersion(v)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			body = append(body, ',')
		}
		body = append(body, must.JSON(s)...)
		if len(body) > schemaapi.MaxResponse {
			return nil, errResponseTooLarge
		}
	}
	return append(body, ']'), nil
}
