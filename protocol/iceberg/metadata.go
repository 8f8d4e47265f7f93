package iceberg

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"chronik/protocol/must"
)

// metadata is the content of a metadata file. Snapshots and schemas are in order of age, with the current one last.
type metadata struct {
	FormatVersion int               `json:"format-version"`
	UUID          string            `json:"table-uuid"`
	Location      string            `json:"location"`
	LastSequence  int64             `json:"last-sequence-number"`
	LastUpdated   int64             `json:"last-updated-ms"`
	LastColumnID  int               `json:"last-column-id"`
	SchemaID      int               `json:"current-schema-id"`
	Schemas       []Schema          `json:"schemas"`
	Properties    map[string]string `json:"properties"`
	SnapshotID    int64             `json:"current-snapshot-id"`
	Snapshots     []snapshot        `json:"snapshots"`
	MetadataLog   []metadataLogItem `json:"metadata-log"`
}

// noSnapshot is the current-snapshot-id of an empty table.
const noSnapshot = -1

type snapshot struct {
	ID       int64   `json:"snapshot-id"`
	Parent   int64   `json:"parent-snapshot-id,omitempty"`
	Sequence int64   `json:"sequence-number"`
	Time     int64   `json:"timestamp-ms"`
	List     string  `json:"manifest-list"`
	Summary  summary `json:"summary"`
	SchemaID int     `json:"schema-id"`
}

type summary struct {
	Operation    string `json:"operation"`
	AddedFiles   int64  `json:"added-data-files,string,omitempty"`
	AddedRows    int64  `json:"added-records,string,omitempty"`
	AddedBytes   int64  `json:"added-files-size,string,omitempty"`
	DeletedFiles int64  `json:"deleted-data-files,string,omitempty"`
	DeletedRows  int64  `json:"deleted-records,string,omitempty"`
	DeletedBytes int64  `json:"removed-files-size,string,omitempty"`
	Files        int64  `json:"total-data-files,string"`
	Rows         int64  `json:"total-records,string"`
	Bytes        int64  `json:"total-files-size,string"`
	// Engines answer count(*) from the summary only if it says that there are no deletes.
	DeleteFiles     int64 `json:"total-delete-files,string"`
	PositionDeletes int64 `json:"total-position-deletes,string"`
	EqualityDeletes int64 `json:"total-equality-deletes,string"`
	// Oldest is the lowest DataFile.newest of the live files.
	Oldest int64 `json:"chronik.oldest-file-us,string"`
}

type metadataLogItem struct {
	Time int64  `json:"timestamp-ms"`
	File string `json:"metadata-file"`
}

type snapshotLogItem struct {
	Time int64 `json:"timestamp-ms"`
	ID   int64 `json:"snapshot-id"`
}

type snapshotRef struct {
	ID   int64  `json:"snapshot-id"`
	Type string `json:"type"`
}

func emptyMetadata(uuid string, schema Schema) metadata {
	schema.ID = 0
	return metadata{FormatVersion: 2, UUID: uuid, LastColumnID: schema.LastID(), Schemas: []Schema{schema},
		Properties: map[string]string{}, SnapshotID: noSnapshot, Snapshots: []snapshot{}, MetadataLog: []metadataLogItem{}}
}

// current returns the current snapshot, or for an empty table one with id 0.
func (m *metadata) current() snapshot {
	if len(m.Snapshots) == 0 {
		return snapshot{Summary: summary{Oldest: noBound}}
	}
	return m.Snapshots[len(m.Snapshots)-1]
}

func (m *metadata) schema() Schema { return m.Schemas[len(m.Schemas)-1] }

func (m *metadata) hasSnapshot(id int64) bool {
	return slices.ContainsFunc(m.Snapshots, func(s snapshot) bool { return s.ID == id })
}

// encode returns the metadata file's JSON, adding the fields that are constant or derived.
func (m *metadata) encode() []byte {
	refs := map[string]snapshotRef{}
	log := []snapshotLogItem{}
	for _, s := range m.Snapshots {
		// With a gap in the log, a query for a time within it would get the wrong snapshot.
		if len(log) > 0 && log[len(log)-1].ID != s.Parent {
			log = log[:0]
		}
		log = append(log, snapshotLogItem{s.Time, s.ID})
		refs["main"] = snapshotRef{s.ID, "branch"}
	}
	return must.JSON(struct {
		*metadata
		Specs           []partitionSpec        `json:"partition-specs"`
		SpecID          int                    `json:"default-spec-id"`
		LastPartitionID int                    `json:"last-partition-id"`
		SortOrders      json.RawMessage        `json:"sort-orders"`
		SortOrderID     int                    `json:"default-sort-order-id"`
		Refs            map[string]snapshotRef `json:"refs"`
		SnapshotLog     []snapshotLogItem      `json:"snapshot-log"`
	}{m, specs, daySpec, dayFieldID, json.RawMessage(`[{"order-id":0,"fields":[]}]`), 0, refs, log})
}

func decodeMetadata(data []byte) (metadata, error) {
	var m metadata
	if err := json.Unmarshal(data, &m); err != nil {
		return m, err
	}
	switch {
	case m.FormatVersion != 2:
		return m, fmt.Errorf("unsupported format version %d", m.FormatVersion)
	case m.UUID == "" || m.Location == "" || m.Properties == nil || m.Snapshots == nil || m.MetadataLog == nil:
		return m, errors.New("a required field is missing")
	case len(m.Schemas) == 0 || m.schema().ID != m.SchemaID:
		return m, errors.New("the current schema is missing")
	case m.SnapshotID != cmp.Or(m.current().ID, noSnapshot) || m.LastSequence != m.current().Sequence:
		return m, errors.New("the current snapshot is missing")
	}
	for _, s := range m.Snapshots {
		if s.ID <= 0 || !hasExt(baseName(s.List), listExt) {
			return m, fmt.Errorf("invalid snapshot %d", s.ID)
		}
	}
	for _, item := range m.MetadataLog {
		if !hasExt(baseName(item.File), metadataExt) {
			return m, errors.New("invalid name in the metadata log")
		}
	}
	return m, nil
}
