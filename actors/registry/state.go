package registry

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/node/budget"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// table is a set of rows.
type table map[key]*row

// state is the rows of the registry, with indexes. It does not depend on the order in which different keys were set.
type state struct {
	rows      table // without those in deleted
	deleted   deletedIDs
	versions  index[string]      // by subject
	uses      index[key]         // versions, by schema
	qualified index[key]         // versions outside the default context, by id and unqualified subject
	repeats   map[int32]int32    // the number of schemas outside the default context, also deleted ones, by id
	referrers index[key]         // schemas, by the version that they refer to
	byGUID    index[schema.GUID] // schemas, by guid and by identity
	sorted    []string           // the subjects; nil: not computed
	loaded    highestIDs         // of the rows that were replayed

	meter *budget.Meter
	held  budget.Holdings
}

func newState(meter *budget.Meter) *state {
	return &state{rows: table{}, deleted: deletedIDs{}, versions: index[string]{}, uses: index[key]{}, referrers: index[key]{},
		repeats: map[int32]int32{}, qualified: index[key]{}, byGUID: index[schema.GUID]{}, loaded: highestIDs{}, meter: meter}
}

// release returns the state's memory to the budget.
func (s *state) release() { s.meter.Replace(&s.held, nil) }

// index maps keys to sets of rows, each ordered by name and number. Changing the state invalidates the slices.
type index[K comparable] map[K][]*row

func compareRows(a, b *row) int {
	return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.number, b.number))
}

func (x index[K]) update(k K, r *row, add bool) {
	rows := x[k]
	switch at, found := slices.BinarySearchFunc(rows, r, compareRows); {
	case found == add:
	case add:
		x[k] = slices.Insert(rows, at, r)
	case len(rows) == 1:
		delete(x, k)
	default:
		x[k] = slices.Delete(rows, at, at+1)
	}
}

// find returns a key's row, also that of a deleted schema, or nil.
func (s *state) find(k key) *row {
	if r := s.rows[k]; r != nil || k.kind != kindSchema {
		return r
	}
	return s.deleted.find(k)
}

// set replaces a key's row, and returns the previous one. nil stands for none.
func (s *state) set(k key, r *row) (old *row) {
	old = s.find(k)
	subjects := len(s.versions)
	if old != nil {
		s.reindex(old, false)
		s.meter.Grow(&s.held, old.owner, -old.size())
	}
	if r != nil {
		s.reindex(r, true)
		s.meter.Grow(&s.held, r.owner, r.size())
	}
	if len(s.versions) != subjects {
		s.sorted = nil
	}
	return old
}

// replay applies a record read from the log, and tracks the highest ids.
func (s *state) replay(k key, r *row) {
	s.set(k, r)
	s.loaded.add(r)
}

func (s *state) reindex(r *row, add bool) {
	switch {
	case r.isDeletedID():
		s.deleted.update(r, add)
	case add:
		s.rows[r.key] = r
	default:
		delete(s.rows, r.key)
	}
	if r.kind == kindSchema && r.name != "" {
		s.countRepeat(r.number, add)
	}
	switch {
	case r.kind == kindVersion:
		s.versions.update(r.name, r, add)
		s.uses.update(r.schemaKey(), r, add)
		if context, name := schemaapi.SplitSubject(r.name); context != "" {
			s.qualified.update(key{number: r.id, name: name}, r, add)
		}
	case r.details != nil:
		s.byGUID.update(r.guid, r, add)
		s.byGUID.update(r.identity, r, add)
		for _, ref := range r.references {
			s.referrers.update(referenceKey(r.name, ref), r, add)
		}
	}
}

func (s *state) countRepeat(id int32, add bool) {
	switch {
	case add:
		s.repeats[id]++
	case s.repeats[id] == 1:
		delete(s.repeats, id)
	default:
		s.repeats[id]--
	}
}

func referenceKey(context string, ref schema.Reference) key {
	return key{kindVersion, ref.Version, schemaapi.Qualify(context, ref.Subject)}
}

// subjects returns all subjects in order.
func (s *state) subjects() []string {
	if s.sorted == nil {
		s.sorted = slices.Sorted(maps.Keys(s.versions))
	}
	return s.sorted
}

// schema returns the schema with a key, or nil if it is missing or deleted.
func (t table) schema(k key) *row {
	if r := t[k]; r != nil && !r.deleted {
		return r
	}
	return nil
}

// schemaOf returns a version's schema. Only a repair or a partial restore can leave a version without one.
func (t table) schemaOf(version *row) (*row, error) {
	if r := t.schema(version.schemaKey()); r != nil {
		return r, nil
	}
	return nil, schemaapi.Errorf(schemaapi.StoreFailed, "schema %d of version %d of subject %q was lost; %s",
		version.id, version.number, version.name, lostAdvice)
}

const lostAdvice = "import it with its id, or delete the version permanently"

// incomplete returns the versions that have no schema, in order.
func (s *state) incomplete() (lost []*row) {
	for k, versions := range s.uses {
		if s.rows.schema(k) == nil {
			lost = append(lost, versions...)
		}
	}
	slices.SortFunc(lost, compareRows)
	return lost
}

// latest returns the last of the versions, or nil. It skips soft-deleted versions unless deleted is true.
func latest(versions []*row, deleted bool) *row {
	for _, v := range slices.Backward(versions) {
		if deleted || !v.deleted {
			return v
		}
	}
	return nil
}

// selected returns a copy of versions. It omits soft-deleted versions unless deleted is true.
func selected(versions []*row, deleted bool) []*row {
	return slices.DeleteFunc(slices.Clone(versions), func(v *row) bool { return v.deleted && !deleted })
}

// subjectsOf returns the subjects of some versions in order.
func subjectsOf(versions []*row) []string {
	names := make([]string, len(versions))
	for i, v := range versions {
		names[i] = v.name
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// change is an uncommitted update of one row, with the old row for rollback.
type change struct {
	key       key
	old, next *row
}

// removes reports whether the change makes cached answers wrong, and not just incomplete.
func (c change) removes() bool { return c.key.kind == kindVersion && c.old != nil }

func (s *state) undo(changes []change) {
	for _, c := range slices.Backward(changes) {
		s.set(c.key, c.old)
	}
}
