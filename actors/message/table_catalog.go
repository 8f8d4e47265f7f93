package message

import "chronik/actors/cluster"

// These commands change cluster.OutsideCatalog. Below feature level 6, they set cluster.Table.Published instead.
const (
	CmdRecordEntries CommandKind = "record-catalog-entries" // its body is a RecordEntries
	CmdPublishTables CommandKind = "publish-tables"         // its body is a PublishTables
)

// RecordEntries updates the cluster's record of its entries in the outside catalog. It removes the Dropped entries and
// revokes the overwrite permission of the Published ones, skipping any that have changed meanwhile. If both maps are empty,
// it records the wanted entries whose names are not in use.
type RecordEntries struct {
	Store     string                          `json:"Store"`
	Dropped   map[string]cluster.CatalogEntry `json:"Dropped,omitempty"`
	Published map[string]cluster.CatalogEntry `json:"Published,omitempty"`
}

// PublishTables permits a topic's tables to overwrite their entries in the outside catalog. Without a topic it applies to
// all tables, and resumes publishing if that is paused.
type PublishTables struct {
	Store   string `json:"Store"`
	Topic   string `json:"Topic,omitempty"`
	Replace bool   `json:"Replace,omitempty"`
}
