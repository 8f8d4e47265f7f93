package registry

import (
	"fmt"

	"chronik/protocol/schemaapi"
)

const (
	softFirst   = "must be soft-deleted first; repeat the request without permanent=true"
	alreadySoft = "is already soft-deleted; add permanent=true to delete it permanently"
)

func deleteSubject(x *execution) (numbers []int32, err error) {
	all, err := x.versions(true)
	if err != nil {
		return nil, err
	}
	switch live, permanent := selected(all, false), x.flag("permanent"); {
	case permanent && len(live) > 0:
		return nil, schemaapi.Errorf(schemaapi.SubjectNotSoftDeleted, "subject %q %s", x.subject, softFirst)
	case !permanent && len(live) == 0:
		return nil, schemaapi.Errorf(schemaapi.SubjectSoftDeleted, "subject %q %s", x.subject, alreadySoft)
	case !permanent:
		all = live
	}
	for _, v := range all {
		numbers = append(numbers, v.number)
	}
	return numbers, x.remove(all)
}

func deleteVersion(x *execution) (int32, error) {
	permanent := x.flag("permanent")
	v, err := x.version(permanent || !x.wantsLatest())
	switch {
	case err != nil:
		return 0, err
	case permanent && !v.deleted:
		return 0, schemaapi.Errorf(schemaapi.VersionNotSoftDeleted, "version %d of subject %q %s", v.number, v.name, softFirst)
	case !permanent && v.deleted:
		return 0, schemaapi.Errorf(schemaapi.VersionSoftDeleted, "version %d of subject %q %s", v.number, v.name, alreadySoft)
	}
	x.detail = fmt.Sprint("version=", v.number)
	return v.number, x.remove([]*row{v})
}

// remove soft-deletes live versions, and deletes soft-deleted ones permanently.
func (x *execution) remove(versions []*row) error {
	if err := x.checkWritable(); err != nil {
		return err
	}
	for _, v := range versions {
		if !v.deleted {
			x.set(v.key, &row{key: v.key, owner: v.owner, id: v.id, deleted: true, text: x.deletionTime()})
			continue
		}
		x.purge(v)
	}
	for _, v := range versions { // afterwards, since they may refer to each other
		if err := x.checkUnreferenced(v); err != nil {
			return err
		}
	}
	return nil
}

// purge deletes a version permanently. A schema, and a subject's settings, go with their last version.
func (x *execution) purge(v *row) {
	x.set(v.key, nil)
	if s := x.state.rows.schema(v.schemaKey()); s != nil && x.state.uses[s.key] == nil {
		x.set(s.key, &row{key: s.key, owner: s.owner, deleted: true, text: s.fingerprint()})
	}
	if x.state.versions[v.name] == nil {
		x.set(key{kind: kindConfig, name: v.name}, nil)
		x.set(key{kind: kindMode, name: v.name}, nil)
	}
}

// checkUnreferenced returns an error if another version references v. Soft-deleted referrers block a permanent deletion,
// since their ids still resolve.
func (x *execution) checkUnreferenced(v *row) error {
	users := selected(x.state.usesOf(x.state.referrers[v.key]), v.deleted)
	if len(users) == 0 {
		return nil
	}
	who, how := "a subject that you may not describe", ""
	if seen := x.filter(users); len(seen) > 0 {
		who = fmt.Sprintf("version %d of subject %q", seen[0].number, seen[0].name)
	}
	if v.deleted {
		how = " permanently"
	}
	return schemaapi.Errorf(schemaapi.StillReferenced, "version %d of subject %q is referenced by %s; delete that%s first",
		v.number, v.name, who, how)
}
