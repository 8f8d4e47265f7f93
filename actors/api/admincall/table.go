package admincall

import (
	"fmt"

	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// CatalogPath is where the HTTP port serves the Iceberg catalog, and CatalogNamespace has all its tables.
const (
	CatalogPath      = "/iceberg"
	CatalogNamespace = "topics"
)

// ListTables returns the tables of the topics that the caller may describe. Its handler filters them.
var ListTables = &extension.Call[ListTablesRequest, TableList]{Name: "list-tables", Via: extension.Shared, Limit: large}

// ListTablesRequest names topics, or none for all.
type ListTablesRequest struct {
	Topics []string `json:"topics"`
}

// TableList answers ListTables, in the order of names.
type TableList struct {
	Tables  []TablePositions `json:"tables"`
	Catalog Catalog          `json:"catalog"`
}

// TablePositions is a table, and the next offset that it reads in each partition that it has read.
type TablePositions struct {
	Table Table           `json:"table"`
	Next  map[int32]int64 `json:"next"`
}

// TableState is a table's lifecycle state.
type TableState string

// The states of a table. The catalog has those that are filling, stalled or frozen.
const (
	TableStarting TableState = "starting"
	TableFilling  TableState = "filling"
	TableStalled  TableState = "stalled"
	TableFrozen   TableState = "frozen"
	TableOrphaned TableState = "topic deleted"
	TableDropping TableState = "being dropped"
	// TableRestoring lasts until a restore has copied all files. Its Rows are those of the restore point, if known.
	TableRestoring TableState = "restoring"
)

// Enabled reports whether a table in this state is meant to get its topic's records.
func (s TableState) Enabled() bool {
	return s == TableStarting || s == TableFilling || s == TableStalled
}

// Table describes a topic's Iceberg table; see cluster.Table. Times are in Unix milliseconds, or 0 for never.
type Table struct {
	Topic      string     `json:"topic"`
	ID         string     `json:"id"`
	Generation int64      `json:"generation"`
	State      TableState `json:"state"`
	// Stalled can also be set in states in which the table receives no records, such as restoring.
	Stalled bool `json:"stalled"`
	// Stranded is set if the table can be attached to a topic. RetentionMs is 0 if its rows do not expire.
	Stranded    bool  `json:"stranded"`
	RetentionMs int64 `json:"retention_ms"`
	// Name is the table's name in the catalog, or "" if its topic was deleted.
	Name string `json:"name"`

	Rows        int64  `json:"rows"`
	BadRows     int64  `json:"bad_rows"`
	Files       int64  `json:"files"`
	SizeBytes   int64  `json:"size_bytes"`
	CommittedMs int64  `json:"committed_ms"`
	Missed      int64  `json:"missed_offsets"`
	Diverged    int64  `json:"diverged_offsets"`
	Gap         string `json:"last_gap"`
	GapMs       int64  `json:"last_gap_ms"`
	// Location is the table's directory, or "" if the node has no store. Metadata is its current file there, if any.
	Location string `json:"location"`
	Metadata string `json:"metadata_file"`

	// See cluster.TableColumns and cluster.RowQuality.
	UpgradedColumns bool           `json:"upgraded_columns"`
	DivergedColumn  string         `json:"diverged_column"`
	Splits          []string       `json:"splits"`
	SplitCount      int            `json:"split_count"`
	Renames         []string       `json:"renames"`
	RenameCount     int            `json:"rename_count"`
	MostlyBad       bool           `json:"mostly_bad"`
	BadRowReasons   []BadRowReason `json:"bad_row_reasons"`
}

// Catalog is what a query engine needs to read tables through the node that answered.
type Catalog struct {
	// URL is "" if the node has no HTTP port.
	URL   string `json:"url"`
	Login bool   `json:"login_required"`
	// Store is the URL of the directory of all tables, or "" if the node has no store.
	Store string `json:"store"`
	// S3Endpoint is "" for AWS and for a directory.
	S3Endpoint  string `json:"s3_endpoint"`
	S3Region    string `json:"s3_region"`
	S3PathStyle bool   `json:"s3_path_style"`
}

// DropTable is the call of `table drop`.
var DropTable = &extension.Call[DropTableRequest, extension.None]{Name: "drop-table", Via: extension.Shared, Limit: small,
	Event: "drop-table", Target: tableTarget, Needs: []extension.Need[DropTableRequest]{
		{Operation: acl.Delete, Resource: acl.Topic, Name: func(r *DropTableRequest) string { return r.Topic }}}}

// DropTableRequest identifies a table by the fields that ListTables returned. A later table generation is not dropped.
type DropTableRequest struct {
	Topic      string `json:"topic"`
	ID         string `json:"id"`
	Generation int64  `json:"generation"`
}

func tableTarget(r *DropTableRequest) extension.Target {
	return extension.Target{Resource: acl.Topic, Name: r.Topic, Detail: fmt.Sprintf("id=%.32s generation=%d", r.ID, r.Generation)}
}

// AttachTable is the call of `table attach`. It needs permissions on both topics, since the rows become subject to the
// target topic's ACLs, and the target's previous table is removed from the catalog.
var AttachTable = &extension.Call[AttachTableRequest, AttachedTable]{Name: "attach-table", Via: extension.Shared, Limit: small,
	Event: "attach-table", Target: attachTarget, Needs: []extension.Need[AttachTableRequest]{
		{Operation: acl.Read, Resource: acl.Topic, Name: func(r *AttachTableRequest) string { return r.From }},
		{Operation: acl.Delete, Resource: acl.Topic, Name: func(r *AttachTableRequest) string { return r.From }},
		{Operation: acl.AlterConfigs, Resource: acl.Topic, Name: func(r *AttachTableRequest) string { return r.Topic }},
		{Operation: acl.Delete, Resource: acl.Topic, Name: func(r *AttachTableRequest) string { return r.Topic }}}}

// AttachTableRequest attaches a table to Topic. From and ID are the table's topic and id as ListTables returned them.
type AttachTableRequest struct {
	Topic  string `json:"topic"`
	From   string `json:"from"`
	ID     string `json:"id"`
	DryRun bool   `json:"dry_run"`
}

// AttachedTable answers AttachTable.
type AttachedTable struct {
	// RetentionMs applies to the table from now on. It is 0 if its rows do not expire.
	RetentionMs int64 `json:"retention_ms"`
}

func attachTarget(r *AttachTableRequest) extension.Target {
	return extension.Target{Resource: acl.Topic, Name: r.Topic, Detail: fmt.Sprintf("from=%.255q id=%.32q dry_run=%v", r.From, r.ID, r.DryRun)}
}
