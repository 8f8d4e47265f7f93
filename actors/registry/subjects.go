package registry

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// subjectsWith returns the visible subjects that have a prefix, including soft-deleted ones.
func (x *execution) subjectsWith(prefix string) (out []string) {
	prefix, everywhere := strings.CutPrefix(prefix, schemaapi.AllContexts)
	everywhere = everywhere && !x.inContext
	within, prefix := schemaapi.SplitSubject(schemaapi.Qualify(x.context, prefix))
	for _, subject := range x.state.subjects() {
		context, name := schemaapi.SplitSubject(subject)
		if (everywhere || context == within) && strings.HasPrefix(name, prefix) && x.visible(subject) {
			out = append(out, subject)
		}
	}
	return out
}

// hides reports whether the parameters deleted and deletedOnly leave an item out of a list.
func (r *request) hides(deleted bool) bool {
	if r.flag("deletedOnly") {
		return !deleted
	}
	return deleted && !r.flag("deleted")
}

func listSubjects(x *execution) ([]string, error) {
	all := x.subjectsWith(cmp.Or(x.query.Get("subjectPrefix"), schemaapi.AllContexts))
	return slices.DeleteFunc(all, func(s string) bool { return x.hides(latest(x.state.versions[s], false) == nil) }), nil
}

// countHiddenSubjects counts the subjects that the caller may not describe, so that a cluster link can detect an incomplete
// view.
func countHiddenSubjects(x *execution) (hidden schemaapi.HiddenSubjects, _ error) {
	for _, subject := range x.state.subjects() {
		if !x.visible(subject) {
			hidden.Count++
		}
	}
	return hidden, nil
}

func listContexts(x *execution) ([]string, error) {
	names := []string{"."}
	for _, subject := range x.subjectsWith(schemaapi.AllContexts) {
		names = append(names, contextName(contextOf(subject)))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// versions returns the versions of the request's subject, or an error if there are none.
func (x *execution) versions(deleted bool) ([]*row, error) {
	all := selected(x.state.versions[x.subject], deleted)
	if len(all) == 0 {
		return nil, x.subjectNotFound()
	}
	return all, nil
}

func (r *request) subjectNotFound() error {
	return schemaapi.Errorf(schemaapi.SubjectNotFound, "Subject '%s' not found.", r.subject)
}

func (r *request) wantsLatest() bool { return r.arg == "-1" || strings.EqualFold(r.arg, "latest") }

// version returns the version {arg}.
func (x *execution) version(deleted bool) (*row, error) {
	number, err := strconv.ParseInt(x.arg, 10, 32)
	if !x.wantsLatest() && (err != nil || number < 1) {
		return nil, schemaapi.Errorf(schemaapi.InvalidVersion, "invalid version %.40q; use a positive number or latest", x.arg)
	}
	last := latest(x.state.versions[x.subject], deleted)
	switch v := x.state.rows[key{kindVersion, int32(number), x.subject}]; {
	case last == nil:
		return nil, x.subjectNotFound()
	case x.wantsLatest():
		return last, nil
	case v != nil && (deleted || !v.deleted):
		return v, nil
	}
	return nil, schemaapi.Errorf(schemaapi.VersionNotFound, "Version %d not found.", number)
}

func listVersions(x *execution) (out []int32, err error) {
	all, err := x.versions(!x.hides(true))
	for _, v := range all {
		if !x.hides(v.deleted) {
			out = append(out, v.number)
		}
	}
	return out, err
}

func getVersion(x *execution) (*schemaapi.Schema, error) {
	v, err := x.version(x.flag("deleted"))
	if err != nil {
		return nil, err
	}
	return x.renderVersion(v)
}

// getByMetadata returns the latest version whose metadata contain all requested properties.
func getByMetadata(x *execution) (*schemaapi.Schema, error) {
	keys, values := x.query["key"], x.query["value"]
	if len(keys) != len(values) {
		return nil, schemaapi.Errorf(schemaapi.BadRequest, "each parameter key needs a parameter value")
	}
	all, err := x.versions(x.flag("deleted"))
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(all) {
		s, err := x.state.rows.schemaOf(v)
		if err != nil {
			return nil, err
		}
		d := s.definition()
		if slices.EqualFunc(keys, values, func(k, v string) bool { return property(d, k) == v }) {
			return x.renderVersion(v)
		}
	}
	return nil, errSchemaNotFound
}

func property(d schema.Definition, name string) string {
	if d.Metadata == nil {
		return ""
	}
	return d.Metadata.Properties[name]
}

func listReferrers(x *execution) (ids []int32, err error) {
	v, err := x.version(!x.wantsLatest())
	if err != nil {
		return nil, err
	}
	for _, use := range x.filter(selected(x.state.usesOf(x.state.referrers[v.key]), false)) {
		ids = append(ids, use.id)
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
