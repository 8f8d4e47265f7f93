package metadata

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kerror"
)

// outsideRecord changes cluster.OutsideCatalog. An empty entry removes its name. It needs feature level 6.
type outsideRecord struct {
	Store   string                          `json:"Store"`
	Entries map[string]cluster.CatalogEntry `json:"Entries,omitempty"`
}

func applyOutside(d *cluster.Image, r *outsideRecord) {
	entries := map[string]cluster.CatalogEntry{}
	maps.Copy(entries, d.Outside.Entries)
	maps.Copy(entries, r.Entries)
	maps.DeleteFunc(entries, func(_ string, e cluster.CatalogEntry) bool { return e.Dir == "" })
	if len(entries) == 0 {
		entries = nil
	}
	d.Outside = cluster.OutsideCatalog{Store: r.Store, Entries: entries}
}

// recordEntries decides CmdRecordEntries.
func (d *decider) recordEntries(body json.RawMessage) (decision, error) {
	var c message.RecordEntries
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if d.im.PublishingPaused(c.Store) {
		return refusePaused(), nil
	}
	if !d.im.AtLeast(cluster.Level6) {
		recorded := d.im.RecordedEntries()
		d.markTables(cluster.PublishAllowed, func(name string) bool { return recorded[name].TakeOver && recorded[name] == c.Published[name] })
		return decision{}, nil
	}
	changed := map[string]cluster.CatalogEntry{}
	for name, e := range c.Dropped {
		if d.im.Outside.Entries[name] == e {
			changed[name] = cluster.CatalogEntry{}
		}
	}
	for name, e := range c.Published {
		if d.im.Outside.Entries[name] == e {
			changed[name] = cluster.CatalogEntry{Dir: e.Dir, Topic: e.Topic}
		}
	}
	if len(c.Dropped)+len(c.Published) == 0 {
		changed = d.newEntries()
	}
	if len(changed) > 0 {
		d.add(record{Outside: &outsideRecord{Store: c.Store, Entries: changed}})
	}
	return decision{}, nil
}

// newEntries returns the wanted entries whose names are free, up to the limit.
func (d *decider) newEntries() map[string]cluster.CatalogEntry {
	have, wanted := d.im.Outside.Entries, d.im.WantedEntries()
	added := map[string]cluster.CatalogEntry{}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if _, taken := have[name]; !taken && len(have)+len(added) < cluster.MaxCatalogEntries {
			added[name] = wanted[name]
		}
	}
	if d.im.Outside.Store == "" { // `table publish` may be pending from below feature level 6
		maps.Copy(added, d.im.MarkedEntries())
	}
	return added
}

func refusePaused() decision {
	return refuse(kerror.InvalidRequest, fmt.Sprintf("publishing is paused for the whole cluster; first run %s",
		remedy.PublishTables.With()))
}

// publishTables decides CmdPublishTables.
func (d *decider) publishTables(body json.RawMessage) (decision, error) {
	var c message.PublishTables
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	if c.Topic != "" && d.im.PublishingPaused(c.Store) {
		return refusePaused(), nil
	}
	if !d.im.AtLeast(cluster.Level6) {
		return d.publishByMarks(c), nil
	}
	changed, wanted := d.newEntries(), d.im.WantedEntries()
	all := maps.Clone(changed)
	maps.Copy(all, d.im.Outside.Entries)
	found := c.Topic == ""
	for name, e := range all {
		if c.Topic != "" && c.Topic != e.Topic && c.Topic != wanted[name].Topic {
			continue
		}
		if successor, ok := wanted[name]; ok && c.Replace {
			e = successor
		}
		e.TakeOver, e.Replace = true, c.Replace
		changed[name], found = e, true
	}
	if !found {
		return refuse(kerror.ResourceNotFound, fmt.Sprintf("topic %.255q has no table to publish; see `table list`", c.Topic)), nil
	}
	d.add(record{Outside: &outsideRecord{Store: c.Store, Entries: changed}})
	return decision{}, nil
}

// publishByMarks is publishTables below feature level 6, where tables have the names of their topics.
func (d *decider) publishByMarks(c message.PublishTables) decision {
	mark := cluster.PublishTakeOver
	if c.Replace {
		mark = cluster.PublishReplace
	}
	if d.markTables(mark, func(name string) bool { return c.Topic == "" || c.Topic == name }) == 0 {
		return refuse(kerror.ResourceNotFound, "there is no such table to publish; see `table list`")
	}
	return decision{}
}

// markTables sets Published in the tables of the selected entries, and returns their number.
func (d *decider) markTables(mark int64, selected func(name string) bool) int {
	var r tablesRecord
	wanted := d.im.WantedTables()
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if selected(name) {
			table := *wanted[name]
			table.Published = mark
			r.Set = append(r.Set, &table)
		}
	}
	if len(r.Set) > 0 {
		d.add(record{Tables: &r})
	}
	return len(r.Set)
}

// nextPublished returns Published for a table's next state. A commit neither undoes nor repeats `table publish`.
func (d *decider) nextPublished(have *cluster.Table, proposed int64) int64 {
	switch {
	case d.im.AtLeast(cluster.Level6):
		return proposed
	case have.TakingOver(), proposed < 0:
		return have.Published
	case proposed == 0 && have.Published != 0 && d.im.Origin != nil:
		return cluster.PublishAllowed
	}
	return proposed
}
