package cluster

// MaxCatalogEntries bounds OutsideCatalog.Entries, which grow while an outage keeps obsolete ones from being dropped.
const MaxCatalogEntries = 2 * MaxTables

// OutsideCatalog records what the cluster has published to an outside Iceberg catalog. It is immutable, and needs feature
// level 6.
type OutsideCatalog struct {
	// Store is the URL of the store whose tables may be published. It is empty before the first publication, and after
	// a restore.
	Store string `json:"Store,omitempty"`
	// Entries are by name. Each is recorded before it is registered, and removed after it was dropped.
	Entries map[string]CatalogEntry `json:"Entries,omitempty"`
}

// CatalogEntry is a table in the outside catalog.
type CatalogEntry struct {
	// Dir is the table's Dir, and Topic the name of its topic.
	Dir   string `json:"Dir"`
	Topic string `json:"Topic"`
	// TakeOver permits overwriting the entry of a copy of the table, and Replace any entry. An operator grants them for
	// one publication only, so that two clusters do not keep overwriting each other's entries.
	TakeOver bool `json:"TakeOver,omitempty"`
	Replace  bool `json:"Replace,omitempty"`
}

// Below feature level 6 there is no OutsideCatalog, so Table.Published records `table publish` with these values. No
// snapshot has such an id, which makes them harmless to release 0.4.0.
const (
	PublishAllowed  int64 = -1
	PublishTakeOver int64 = -2
	PublishReplace  int64 = -3
)

// TakingOver reports whether `table publish` has yet to take effect on a table, below feature level 6.
func (t *Table) TakingOver() bool {
	return t.Published == PublishTakeOver || t.Published == PublishReplace
}

// RecordedEntries returns Outside.Entries, or below feature level 6 the entries that are to be taken over.
func (im *Image) RecordedEntries() map[string]CatalogEntry {
	if im.AtLeast(Level6) {
		return im.Outside.Entries
	}
	return im.MarkedEntries()
}

// MarkedEntries returns the entries of the tables that are TakingOver.
func (im *Image) MarkedEntries() map[string]CatalogEntry {
	entries := map[string]CatalogEntry{}
	for name, t := range im.WantedTables() {
		if t.TakingOver() {
			entries[name] = CatalogEntry{Dir: t.Dir(), Topic: name, TakeOver: true, Replace: t.Published == PublishReplace}
		}
	}
	return entries
}

// WantedTables returns the tables of WantedEntries, by the entries' names.
func (im *Image) WantedTables() map[string]*Table {
	byDir, wanted := map[string]*Table{}, map[string]*Table{}
	for _, t := range im.Tables {
		byDir[t.Dir()] = t
	}
	for name, e := range im.WantedEntries() {
		wanted[name] = byDir[e.Dir]
	}
	return wanted
}

// PublishingPaused reports whether the cluster must leave the outside catalog alone, since it was restored or its tables
// are in another store now. As with links, the original cluster may still run.
func (im *Image) PublishingPaused(store string) bool {
	if im.Outside.Store != "" {
		return im.Outside.Store != store
	}
	for _, t := range im.Tables {
		if t.Published != 0 { // by this cluster, below feature level 6
			return false
		}
	}
	return im.Origin != nil
}

// WantedEntries returns the entries that the outside catalog should have. The table of a deleted topic keeps its entry
// until another table needs the name.
func (im *Image) WantedEntries() map[string]CatalogEntry {
	wanted, recorded := map[string]CatalogEntry{}, map[string]string{}
	for name, topic := range im.TopicsByTableName() {
		wanted[name] = CatalogEntry{Dir: im.Tables[topic.StoredAs()].Dir(), Topic: topic.Name}
	}
	for name, e := range im.Outside.Entries {
		recorded[e.Dir] = max(recorded[e.Dir], name)
	}
	for _, t := range im.SortedTables() {
		if im.Stored(t.Topic) != nil {
			continue
		}
		name := recorded[t.Dir()]
		if name == "" && im.Outside.Store == "" && t.Published != 0 { // below feature level 6
			name = t.Name
		}
		if _, taken := wanted[name]; name != "" && !taken {
			wanted[name] = CatalogEntry{Dir: t.Dir(), Topic: t.Name}
		}
	}
	return wanted
}
