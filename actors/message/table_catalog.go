package message

import "chronik/actors/cluster"

// These commands change cluster.OutsideCatalog. Below feature level 6, they set cluster.Table.Published instead.
const (
	CmdRecordEntries CommandKind = "record-catalog-entries" // its body is a RecordEntries
	CmdPublishTables CommandKind = "publish-tables"         // its body is a PublishTables
)

// RecordEntries removes the entries that were Dropped, and ends the permissions of those that were Published, unless
// they have changed meanwhile. With neither, it records the wanted entries whose names are free.
type RecordEntries struct {
	Store     string                          `json:"Store"`
	Dropped   map[string]cluster.CatalogEntry `json:"Dropped,omitempty"`
	Published map[string]cluster.CatalogEntry `json:"Published,omitempty"`
}

// PublishTables permits a topic's tables to overwrite their entries. Without a topic it applies to all tables, and ends
// a pause of publishing.
type PublishTables struct {
	Store   string `json:"Store"`
	Topic   string `json:"Topic,omitempty"`
	Replace bool   `json:"Replace,omitempty"`
}
