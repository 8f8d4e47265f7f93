package iceberg

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"strings"

	"chronik/protocol/must"
)

// Catalog is an outside Iceberg REST catalog. A path begins with /v1/, is escaped, and may have a query.
type Catalog interface {
	Do(method, path string, body []byte) (status int, response []byte, err error)
}

// Entry is a table's name in an outside catalog.
type Entry struct {
	Catalog                    Catalog
	Warehouse, Namespace, Name string
	// Register, if set, is called instead of the register-table endpoint, and returns the equivalent HTTP status.
	Register func(location, metadataFile string) (status int, err error)
	// TakeOver permits overwriting the entry of a copy of the table, and Replace any entry.
	TakeOver, Replace bool
	// Unwanted, if set, is asked whether a missing entry should stay missing.
	Unwanted func() bool
}

// ErrUnloadable means that the catalog answers other requests, but cannot load the entry.
var ErrUnloadable = errors.New("the outside catalog cannot load its table")

// session is a series of requests about an entry.
type session struct {
	Entry
	namespaces, path string  // the URL paths of the namespace collection and of the entry
	outside          outside // from the latest response
	refusal          string  // the message of the latest error response
}

// open loads the entry, if it exists.
func (s *session) open() (found bool, err error) {
	path := "/v1/config"
	if s.Warehouse != "" {
		path += "?warehouse=" + url.QueryEscape(s.Warehouse)
	}
	var config struct{ Defaults, Overrides struct{ Prefix string } }
	if _, err := s.call("GET", path, nil, &config); err != nil {
		return false, err
	}
	prefix := strings.Trim(cmp.Or(config.Overrides.Prefix, config.Defaults.Prefix), "/")
	s.namespaces = strings.TrimSuffix("/v1/"+prefix, "/") + "/namespaces"
	s.path = s.namespaces + "/" + url.PathEscape(s.Namespace) + "/tables/" + url.PathEscape(s.Name)
	status, err := s.load("GET", s.path, nil)
	switch {
	case status == 404 && !strings.Contains(s.refusal, metadataExt): // a missing file can have this status too
		return false, nil
	case status == 400, status == 403, status == 404, status == 500:
		return true, fmt.Errorf("%w: %w", ErrUnloadable, err)
	}
	return true, err
}

// Drop removes the entry only if Publish created it for the table at location. With Replace, it also removes an entry
// that cannot be loaded.
func (e Entry) Drop(location string) error {
	s := &session{Entry: e}
	found, err := s.open()
	ours := found && err == nil && s.outside.at(location) && s.outside.Properties[publishedSchema] != ""
	if errors.Is(err, ErrUnloadable) {
		// Once the table's files are deleted, the entry is ours if the error names one of the catalog's metadata files
		// in our directory.
		refusal := strings.ReplaceAll(s.refusal, "file:///", "file:/") // Hadoop's spelling
		dir := strings.ReplaceAll(joinPath(location, ""), "file:///", "file:/")
		ours = e.Replace || strings.Contains(refusal, dir+"metadata/") || strings.Contains(refusal, dir+registeredPrefix)
	}
	if !ours {
		return err
	}
	return s.drop()
}

// drop deletes the entry. It disables purging explicitly, since Lakekeeper otherwise deletes the table's directory.
func (s *session) drop() error {
	status, err := s.call("DELETE", s.path+"?purgeRequested=false", nil, &struct{}{})
	if status/100 == 2 || status == 404 {
		return nil
	}
	return err
}

// registeredPrefix begins the name of the file that is registered. The catalog needs that file until its first commit,
// so the name is not one that expires.
const registeredPrefix = "catalog-"

// register registers the entry from a metadata file without snapshots. With the create-table endpoint, the catalog would
// reassign the field and schema ids.
func (s *session) register(t *Table) error {
	empty := emptyMetadata(t.meta.UUID, t.Schema())
	empty.Location = t.Location()
	empty.Schemas, empty.SchemaID = t.meta.Schemas, t.meta.SchemaID
	sum := checksum(must.JSON(t.Schema()))
	empty.Properties = map[string]string{
		publishedSchema:  sum,
		publishedColumns: columnsProperty(sum, t.Schema()),
		// Engines must not delete data files, but the catalog should delete its old metadata files.
		"gc.enabled": "false",
		"write.metadata.delete-after-commit.enabled": "true",
	}
	data := empty.encode()
	file := fmt.Sprintf("%s%08x%s", registeredPrefix, crc32.ChecksumIEEE(data), metadataExt)
	if err := t.files.Write(file, data); err != nil {
		return fmt.Errorf("writing %s: %w", file, err)
	}
	status, err := s.registerFile(t.Location(), file)
	if status == 404 {
		status, err = s.call("POST", s.namespaces, object{"namespace": []string{s.Namespace}}, &struct{}{})
		if err == nil || status == 409 {
			status, err = s.registerFile(t.Location(), file)
		}
	}
	if status == 409 {
		return fmt.Errorf("%w: %w", ErrUnloadable, err)
	}
	return err
}

func (s *session) registerFile(location, name string) (status int, err error) {
	file := joinPath(location, name)
	if s.Register == nil {
		return s.load("POST", s.namespaces+"/"+url.PathEscape(s.Namespace)+"/register",
			object{"name": s.Name, "metadata-location": file})
	}
	if status, err := s.Register(location, file); err != nil {
		return status, err
	}
	return s.load("GET", s.path, nil)
}

// call sends a JSON request and decodes the response. It returns the HTTP status even with an error.
func (s *session) call(method, path string, request object, response any) (status int, err error) {
	var body []byte
	if request != nil {
		body = must.JSON(request)
	}
	status, data, err := s.Catalog.Do(method, path, body)
	if err != nil {
		return 0, fmt.Errorf("%s %s: %w", method, path, err)
	}
	if status != 200 {
		var failure struct{ Error struct{ Message string } }
		_ = json.Unmarshal(data, &failure) // a proxy's error is not JSON
		s.refusal = cmp.Or(failure.Error.Message, string(data))
		return status, fmt.Errorf("%s %s: status %d: %.300q", method, path, status, s.refusal)
	}
	if err := json.Unmarshal(data, response); err != nil {
		return status, fmt.Errorf("%s %s: invalid response: %w", method, path, err)
	}
	return status, nil
}

// load makes a call that returns the table.
func (s *session) load(method, path string, request object) (status int, err error) {
	var response struct{ Metadata outside }
	status, err = s.call(method, path, request, &response)
	s.outside = response.Metadata
	if err == nil && s.outside.UUID == "" {
		err = fmt.Errorf("%s %s: the response has no table", method, path)
	}
	return status, err
}
