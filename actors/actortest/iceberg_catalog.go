package actortest

import (
	"encoding/json"
	"maps"
	"net/http"
	"path"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/protocol/must"
)

// OutsideCatalog is a REST catalog with one namespace, for tables whose columns do not change.
type OutsideCatalog struct {
	t        *testing.T
	stores   *ObjectStores
	Tables   map[string]*OutsideTable
	Down     bool
	Requests int
}

// OutsideSnapshot identifies a snapshot in an OutsideCatalog.
type OutsideSnapshot struct {
	ID       int64 `json:"snapshot-id"`
	Sequence int64 `json:"sequence-number"`
}

// OutsideTable is an entry of an OutsideCatalog.
type OutsideTable struct {
	UUID         string `json:"table-uuid"`
	LastSequence int64  `json:"last-sequence-number"`
	SchemaID     int    `json:"current-schema-id"`
	SpecID       int    `json:"default-spec-id"`
	Location     string
	Schemas      json.RawMessage
	Properties   map[string]string
	Refs         map[string]OutsideSnapshot
	Snapshots    []OutsideSnapshot

	file string
}

// NewOutsideCatalog returns an empty catalog that reads metadata files from stores.
func NewOutsideCatalog(t *testing.T, stores *ObjectStores) *OutsideCatalog {
	return &OutsideCatalog{t: t, stores: stores, Tables: map[string]*OutsideTable{}}
}

// Read returns a table's file.
func (o *OutsideCatalog) Read(url string) ([]byte, error) {
	store, key, _ := strings.Cut(url, "/"+cluster.TablesDir)
	return o.stores.At(store).Get(o.t.Context(), cluster.TablesDir+key, 1<<20)
}

// Exchange answers a request. Assign it to a Node's Exchange.
func (o *OutsideCatalog) Exchange(r *http.Request) (env.HTTPResponse, error) {
	var request struct {
		Name    string
		File    string `json:"metadata-location"`
		Updates []struct {
			Action, Location string
			Snapshot         OutsideSnapshot
			Updates          map[string]string
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&request) // most have no body
	o.Requests++
	name := path.Base(r.URL.Path)
	table := o.Tables[name]
	switch {
	case o.Down:
		return env.HTTPResponse{Status: http.StatusServiceUnavailable}, nil
	case name == "config":
		return env.HTTPResponse{Status: http.StatusOK, Body: []byte("{}")}, nil
	case name == "register":
		table = &OutsideTable{file: request.File}
		data, err := o.Read(request.File)
		if err != nil || json.Unmarshal(data, table) != nil || o.Tables[request.Name] != nil {
			return env.HTTPResponse{Status: http.StatusConflict}, nil
		}
		o.Tables[request.Name] = table
	case table == nil:
		return env.HTTPResponse{Status: http.StatusNotFound}, nil
	case r.Method == http.MethodDelete:
		if r.URL.Query().Get("purgeRequested") != "false" {
			o.t.Errorf("%s purges", r.URL)
		}
		delete(o.Tables, name)
		return env.HTTPResponse{Status: http.StatusNoContent}, nil
	}
	if _, err := o.Read(table.file); err != nil {
		return env.HTTPResponse{Status: http.StatusInternalServerError, Body: []byte("cannot open " + table.file)}, nil
	}
	for _, u := range request.Updates {
		maps.Copy(table.Properties, u.Updates)
		switch u.Action {
		case "add-snapshot":
			table.Snapshots = []OutsideSnapshot{u.Snapshot}
			table.Refs["main"], table.LastSequence = u.Snapshot, u.Snapshot.Sequence
		case "set-location":
			table.Location = u.Location
		}
	}
	return env.HTTPResponse{Status: http.StatusOK, Body: must.JSON(map[string]*OutsideTable{"metadata": table})}, nil
}
