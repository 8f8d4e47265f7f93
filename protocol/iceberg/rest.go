package iceberg

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"chronik/protocol/must"
)

// Catalog is an outside Iceberg REST catalog. A path begins with /v1/, is escaped, and may have a query.
type Catalog interface {
	Do(method, path string, body []byte) (status int, response []byte, err error)
}

// ErrForeign means that the table in an outside catalog is another table, or that someone else has changed it.
var ErrForeign = errors.New("the table in the outside catalog has another writer")

// These properties record in the outside table what was published. Each is set in the same commit as what it describes.
const (
	publishedVersion  = "chronik.version"
	publishedSnapshot = "chronik.snapshot-id"
	publishedSchema   = "chronik.schema-checksum"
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
	catalog Catalog
	table   *Table
	path    string  // of the table
	outside outside // from the latest response
}

// Publish brings a table in an outside catalog to this version's schema, location and snapshots, and returns the id
// of the current snapshot, or 0. last is the previous result, or 0. A missing table is registered. After any error
// but ErrForeign, call it again with this or a later version.
//
// The catalog keeps its own metadata files below the table's directory. ParseName accepts none of their names.
func (t *Table) Publish(c Catalog, warehouse, namespace, name string, last int64) (snapshot int64, err error) {
	p := &publisher{catalog: c, table: t}
	root, err := p.root(warehouse)
	if err != nil {
		return 0, err
	}
	p.path = root + "/namespaces/" + url.PathEscape(namespace) + "/tables/" + url.PathEscape(name)
	status, err := p.load("GET", p.path, nil)
	if status == 404 {
		err = p.register(root, namespace, name)
	}
	if err != nil {
		return 0, err
	}
	if err := p.check(last); err != nil {
		return 0, err
	}
	// The catalog assigns the schema's id, which the snapshots need. So this is a commit of its own.
	if err := p.commit(p.schemaUpdates()); err != nil {
		return 0, err
	}
	if err := p.commit(p.snapshotUpdates()); err != nil {
		return 0, err
	}
	return t.Snapshot(), nil
}

// call returns the status also with an error.
func (p *publisher) call(method, path string, request object, response any) (status int, err error) {
	var body []byte
	if request != nil {
		body = must.JSON(request)
	}
	status, data, err := p.catalog.Do(method, path, body)
	if err != nil {
		return 0, fmt.Errorf("%s %s: %w", method, path, err)
	}
	if status != 200 {
		var failure struct{ Error struct{ Message string } }
		_ = json.Unmarshal(data, &failure) // a proxy's error is not JSON
		return status, fmt.Errorf("%s %s: status %d: %.300q", method, path, status, cmp.Or(failure.Error.Message, string(data)))
	}
	if err := json.Unmarshal(data, response); err != nil {
		return status, fmt.Errorf("%s %s: invalid response: %w", method, path, err)
	}
	return status, nil
}

// load makes a call that returns the table.
func (p *publisher) load(method, path string, request object) (status int, err error) {
	var response struct{ Metadata outside }
	status, err = p.call(method, path, request, &response)
	p.outside = response.Metadata
	if err == nil && p.outside.UUID == "" {
		err = fmt.Errorf("%s %s: the response has no table", method, path)
	}
	return status, err
}

func (p *publisher) root(warehouse string) (string, error) {
	path := "/v1/config"
	if warehouse != "" {
		path += "?warehouse=" + url.QueryEscape(warehouse)
	}
	var config struct{ Defaults, Overrides struct{ Prefix string } }
	_, err := p.call("GET", path, nil, &config)
	prefix := strings.Trim(cmp.Or(config.Overrides.Prefix, config.Defaults.Prefix), "/")
	return strings.TrimSuffix("/v1/"+prefix, "/"), err
}

// register begins with an empty table. Creating one instead would have the catalog reassign the field ids.
// The catalog needs the registered file until its first commit, so the name is not one that expires.
func (p *publisher) register(root, namespace, name string) error {
	t := p.table
	empty := emptyMetadata(t.meta.UUID, t.Schema())
	empty.Location = t.Location()
	empty.Properties = map[string]string{
		publishedSchema: checksum(must.JSON(t.Schema())),
		// Engines must not delete data files, but the catalog should delete its old metadata files.
		"gc.enabled": "false",
		"write.metadata.delete-after-commit.enabled": "true",
	}
	data := empty.encode()
	file := fmt.Sprintf("catalog-%08x%s", crc32.ChecksumIEEE(data), metadataExt)
	if err := t.files.Write(file, data); err != nil {
		return fmt.Errorf("writing %s: %w", file, err)
	}
	path := root + "/namespaces/" + url.PathEscape(namespace) + "/register"
	request := object{"name": name, "metadata-location": joinPath(t.Location(), file)}
	if status, err := p.load("POST", path, request); status != 404 {
		return err
	}
	status, err := p.call("POST", root+"/namespaces", object{"namespace": []string{namespace}}, &struct{}{})
	if err == nil || status == 409 {
		_, err = p.load("POST", path, request)
	}
	return err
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

func (p *publisher) check(last int64) error {
	o, t := &p.outside, p.table
	sameSchema := slices.ContainsFunc(o.Schemas, func(schema json.RawMessage) bool {
		var s struct {
			ID int `json:"schema-id"`
		}
		return json.Unmarshal(schema, &s) == nil && s.ID == o.SchemaID && checksum(schema) == o.Properties[publishedSchema]
	})
	// A lost response may have left a snapshot that has expired since. The one published before it is then still there.
	known := o.current() == 0 || t.meta.hasSnapshot(o.current()) || last == 0 || o.sequence(last) != 0
	behind := t.meta.LastSequence <= o.LastSequence && t.Snapshot() != o.current()
	switch {
	case o.UUID != t.meta.UUID:
		return fmt.Errorf("%w: its UUID is %.40q, not %q", ErrForeign, o.UUID, t.meta.UUID)
	case !sameSchema || o.SpecID != daySpec:
		return fmt.Errorf("%w: its schema or partition spec was changed", ErrForeign)
	case o.current() != o.number(publishedSnapshot) || o.sequence(o.current()) != o.LastSequence || len(o.Refs) > 1:
		return fmt.Errorf("%w: it has a snapshot, branch or tag that Chronik did not commit", ErrForeign)
	case o.number(publishedVersion) > t.version || behind:
		// As for a deposed writer. This is not final, since the caller may have a later version soon.
		return fmt.Errorf("the outside catalog is ahead of version %d", t.version)
	case !known:
		return fmt.Errorf("%w: a copy of this table committed snapshot %d", ErrForeign, o.current())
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
	return []object{
		{"action": "add-schema", "schema": schema, "last-column-id": p.table.meta.LastColumnID},
		{"action": "set-current-schema", "schema-id": -1}, // the one just added
		setProperty(publishedSchema, sum),
	}
}

func (p *publisher) snapshotUpdates() []object {
	o, t := &p.outside, p.table
	var updates []object
	if strings.TrimSuffix(o.Location, "/") != strings.TrimSuffix(t.Location(), "/") {
		updates = append(updates, object{"action": "set-location", "location": t.Location()})
	}
	for _, s := range t.meta.Snapshots {
		if s.Sequence > o.LastSequence {
			s.SchemaID = o.SchemaID // can read older files, since evolution only adds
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
