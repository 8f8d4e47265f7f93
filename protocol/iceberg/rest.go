package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"chronik/protocol/must"
)

// ErrForeign means that the table in an outside catalog is another table, or that someone else has changed it.
var ErrForeign = errors.New("the table in the outside catalog has another writer")

// ErrAhead means that the outside catalog has a later version.
// The error is temporary: the caller is either deposed or about to catch up.
var ErrAhead = errors.New("the outside catalog is ahead")

// These properties of the outside table record the published state. Each is set in the same commit as the change it describes.
const (
	publishedVersion  = "chronik.version"
	publishedSnapshot = "chronik.snapshot-id"
	publishedSchema   = "chronik.schema-checksum"
	publishedColumns  = "chronik.columns-checksum"
)

// object is a JSON object in a request.
type object = map[string]any

// outside is a table as a catalog returns it. Its lists can be in any order.
type outside struct {
	UUID         string                 `json:"table-uuid"`
	Location     string                 `json:"location"`
	LastSequence int64                  `json:"last-sequence-number"`
	LastUpdated  int64                  `json:"last-updated-ms"`
	SchemaID     int                    `json:"current-schema-id"`
	Schemas      []json.RawMessage      `json:"schemas"`
	SpecID       int                    `json:"default-spec-id"`
	Properties   map[string]string      `json:"properties"`
	Refs         map[string]snapshotRef `json:"refs"`
	Snapshots    []struct {
		ID       int64 `json:"snapshot-id"`
		Sequence int64 `json:"sequence-number"`
	} `json:"snapshots"`
}

// publisher is one call of Publish.
type publisher struct {
	session
	table *Table
}

// Publish updates a catalog entry to this version's schema, location and snapshots, registering it if it is missing.
// After an error, call Publish again with this or a later version.
//
// The catalog keeps its own metadata files below the table's directory. ParseName accepts none of their names.
func (t *Table) Publish(e Entry) error {
	p := &publisher{session: session{Entry: e}, table: t}
	found, err := p.open()
	if found && err == nil {
		err = p.check()
	}
	switch {
	case !found && e.Unwanted != nil && e.Unwanted():
		return err
	case p.replaces(err):
		err = p.drop()
		found = false
	}
	if err == nil && !found {
		err = p.register(t)
		if err == nil {
			err = p.check()
		}
	}
	if err != nil {
		return err
	}
	// The catalog assigns the schemas' ids, which the snapshots need. So this is a commit of its own.
	if err := p.commit(p.schemaUpdates()); err != nil {
		return err
	}
	return p.commit(p.snapshotUpdates())
}

// replaces reports whether to drop and re-register the entry, given the error from loading and checking it. An entry
// that can be updated in place is kept, since dropping it also drops its grants in the catalog.
func (p *publisher) replaces(err error) bool {
	switch o := &p.outside; {
	case errors.Is(err, ErrForeign), errors.Is(err, ErrAhead):
		return p.Replace || (p.TakeOver && p.ofCopy())
	case err == nil: // an entry that the catalog reports as missing may still block its name
		return p.Replace && (o.UUID == "" || p.renumbered())
	}
	return p.Replace && errors.Is(err, ErrUnloadable)
}

// ofCopy reports whether the entry was published for the same table in another store. A table that was restored without
// its files has a new UUID, but its location ends in the same id and table generation.
func (p *publisher) ofCopy() bool {
	o, t := &p.outside, p.table
	location := path.Clean(t.Location())
	sameDir := strings.HasSuffix(path.Clean(o.Location), strings.TrimPrefix(location, path.Dir(path.Dir(location))))
	return !o.at(t.Location()) && o.Properties[publishedSchema] != "" && (o.UUID == t.meta.UUID || sameDir)
}

// renumbered reports whether the entry has the current schema under another id, as those of release 0.4.0 can.
func (p *publisher) renumbered() bool {
	return len(p.schemaUpdates()) == 0 && p.outside.SchemaID != p.table.meta.SchemaID
}

// checksum identifies a schema, whatever its id and formatting.
func checksum(schema []byte) string {
	var s Schema
	if json.Unmarshal(schema, &s) != nil {
		return "invalid"
	}
	s.ID = 0
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(must.JSON(s)))
}

func (o *outside) current() int64 { return o.Refs["main"].ID }

// sequence returns a snapshot's sequence number, or 0 if the table does not have it.
func (o *outside) sequence(id int64) int64 {
	for _, s := range o.Snapshots {
		if s.ID == id {
			return s.Sequence
		}
	}
	return 0
}

func (o *outside) number(property string) int64 {
	n, _ := strconv.ParseInt(o.Properties[property], 10, 64)
	return n
}

func (o *outside) at(location string) bool { return joinPath(o.Location, "") == joinPath(location, "") }

// check returns ErrForeign or ErrAhead unless the entry can be updated to this version. It does not require a common
// snapshot, since erasing rows drops all earlier snapshots. Only one cluster at a time can write to a location, so the
// location distinguishes the table from its copies.
func (p *publisher) check() error {
	o, t := &p.outside, p.table
	behind := t.meta.LastSequence <= o.LastSequence && t.Snapshot() != o.current()
	switch {
	case o.UUID != t.meta.UUID:
		return fmt.Errorf("%w: its UUID is %.40q, not %q", ErrForeign, o.UUID, t.meta.UUID)
	case !o.at(t.Location()) && !p.TakeOver:
		return fmt.Errorf("%w: it belongs to the copy at %.300q", ErrForeign, o.Location)
	case !p.schemaUnchanged() || o.SpecID != daySpec:
		return fmt.Errorf("%w: its schema or partition spec was changed", ErrForeign)
	case o.current() != o.number(publishedSnapshot) || o.sequence(o.current()) != o.LastSequence || len(o.Refs) > 1:
		return fmt.Errorf("%w: it has a snapshot, branch or tag that Chronik did not commit", ErrForeign)
	case o.number(publishedVersion) > t.version || behind:
		return fmt.Errorf("%w of version %d", ErrAhead, t.version)
	}
	return nil
}

func setProperty(key, value string) object {
	return object{"action": "set-properties", "updates": map[string]string{key: value}}
}

func (p *publisher) schemaUpdates() []object {
	schema := p.table.Schema()
	sum := checksum(must.JSON(schema))
	if sum == p.outside.Properties[publishedSchema] {
		return nil
	}
	// Manifests refer to schemas by our ids, but a catalog numbers schemas in order of arrival, so no id may be skipped.
	var updates []object
	for id := min(max(p.outside.SchemaID+1, 0), schema.ID); id <= schema.ID; id++ {
		updates = append(updates, object{"action": "add-schema", "schema": p.table.schemaOrFiller(id),
			"last-column-id": p.table.meta.LastColumnID})
	}
	const lastAdded = -1
	return append(updates, object{"action": "set-current-schema", "schema-id": lastAdded}, setProperty(publishedSchema, sum),
		setProperty(publishedColumns, columnsProperty(sum, schema)))
}

// schemaOrFiller returns a schema by its id, or for an expired one a small schema that equals no other.
func (t *Table) schemaOrFiller(id int) Schema {
	if i := slices.IndexFunc(t.meta.Schemas, func(s Schema) bool { return s.ID == id }); i >= 0 {
		return t.meta.Schemas[i]
	}
	fields := slices.DeleteFunc(slices.Clone(t.Schema().Fields), func(f Field) bool { return f.ID != TimestampField })
	for i := range fields {
		fields[i].Doc = fmt.Sprintf("Schema %d has expired.", id)
	}
	return Schema{ID: id, Fields: fields}
}

func (p *publisher) snapshotUpdates() []object {
	o, t := &p.outside, p.table
	var updates []object
	if !o.at(t.Location()) {
		updates = append(updates, object{"action": "set-location", "location": t.Location()})
	}
	schemas := o.schemas()
	for _, s := range t.meta.Snapshots {
		if s.Sequence > o.LastSequence {
			if s.SchemaID != o.SchemaID && columnsChecksum(schemas[s.SchemaID]) != columnsChecksum(t.schemaOrFiller(s.SchemaID)) {
				s.SchemaID = o.SchemaID // can read older files, since evolution only adds
			}
			// Catalogs refuse a snapshot that is over a minute older than their last commit.
			s.Time = max(s.Time, o.LastUpdated)
			updates = append(updates, object{"action": "add-snapshot", "snapshot": s})
		}
	}
	if id := t.Snapshot(); id != o.current() {
		updates = append(updates, object{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": id},
			setProperty(publishedSnapshot, strconv.FormatInt(id, 10)))
	}
	for _, s := range o.Snapshots {
		if !t.meta.hasSnapshot(s.ID) {
			updates = append(updates, object{"action": "remove-snapshots", "snapshot-ids": []int64{s.ID}})
		}
	}
	return updates
}

// commit applies the updates only if the table is as the latest response showed it.
func (p *publisher) commit(updates []object) error {
	if len(updates) == 0 {
		return nil
	}
	o := &p.outside
	var current *int64 // null asserts that there is no snapshot
	if o.current() != 0 {
		current = new(o.current())
	}
	_, err := p.load("POST", p.path, object{
		"requirements": []object{
			{"type": "assert-table-uuid", "uuid": o.UUID},
			{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": current},
			{"type": "assert-current-schema-id", "current-schema-id": o.SchemaID},
			{"type": "assert-default-spec-id", "default-spec-id": o.SpecID},
		},
		"updates": append(updates, setProperty(publishedVersion, strconv.FormatInt(p.table.version, 10))),
	})
	return err
}

// HoldsRowsBefore reports whether any snapshot has a file that a commit with this DeleteBefore would drop.
func (t *Table) HoldsRowsBefore(deadline time.Time) bool {
	return slices.ContainsFunc(t.meta.Snapshots, func(s snapshot) bool {
		return s.Summary.Oldest != noBound && time.UnixMicro(s.Summary.Oldest).Before(deadline)
	})
}
