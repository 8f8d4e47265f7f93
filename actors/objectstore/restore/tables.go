package restore

import (
	"context"
	"fmt"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// tableSeeds returns the seeds of a point's tables, by topic. im is the point's metadata.
func tableSeeds(im *cluster.Image, recorded []restorepoint.Table, rows storedRows, partial bool) map[kafka.TopicID]*cluster.TableSeed {
	seeds := map[kafka.TopicID]*cluster.TableSeed{}
	for id, t := range im.Tables { // a point below feature level 6 tells only their directories
		mayBeDropped := t.Generation > 0 && !im.FillsTable(im.Stored(id))
		seeds[id] = &cluster.TableSeed{Sources: []cluster.TableSource{t.Source()}, MayBeEmpty: mayBeDropped}
	}
	for _, t := range recorded {
		seeds[t.Topic] = t.Seed
	}
	for _, seed := range seeds {
		seed.Partial = seed.Partial || partial
		seed.Terms = map[kafka.PartitionIndex]wal.Term{}
	}
	for id, p := range rows {
		if seed := seeds[id.Topic]; seed != nil {
			seed.Terms[id.Index] = p.Term
		}
	}
	return seeds
}

// seedTables has the new cluster copy the point's tables. initial is its first snapshot.
func (p *Plan) seedTables(initial []byte, origin *cluster.Origin) error {
	im, err := metadata.Import(initial)
	if err != nil {
		return err
	}
	if err := im.Require(cluster.Level6, "copying the restore point's tables"); err != nil {
		if len(p.image.Tables) == 0 || p.tablesCopied || p.settings.RestorePartial {
			return nil
		}
		return fmt.Errorf("%w; or first copy %s to the new prefix, or give up their rows with --restore-partial", err, cluster.TablesDir)
	}
	origin.LaterTables = restorepoint.Abridge(p.laterTables, restorepoint.MaxListed)
	for id, seed := range p.tables {
		if t := p.image.Tables[id]; t != nil {
			t.Seed = seed.In(p.settings.RestoreFrom) // the image is the plan's own
		}
	}
	return nil
}

// topicTableSeed returns the seed for the table of a restored topic, or nil if there is no table to continue or copy.
func topicTableSeed(r *restorepoint.TopicRequest, c *restorepoint.Catalog, rows storedRows) (*cluster.TableSeed, error) {
	_, given := r.Configs[config.TableEnable]
	recordsOnly := given && !config.TableOf(r.Configs).Enabled
	if recordsOnly || !r.Image.AtLeast(cluster.Level6) {
		return nil, nil
	}
	im, err := metadata.Import(c.Public)
	if err != nil {
		return nil, err
	}
	topic := c.Topics[0].ID
	if seed := tableSeeds(im, c.Tables, rows, r.Partial)[topic]; seed != nil {
		now := r.Image.TableByID(seed.Sources[0].ID)
		dropped := now == nil || now.Generation != seed.Sources[0].Generation
		if !dropped || len(c.Tables) > 0 { // a point below feature level 6 has not kept the files
			return seed, nil
		}
	}
	if later := r.Image.Tables[topic]; later != nil { // started after the point
		if seed := (&cluster.TableSeed{Sources: []cluster.TableSource{later.Source()}}); r.Image.KeptTable(seed) != nil {
			return seed, nil
		}
	}
	return nil, nil
}

// keepTableConfigs replaces a point's table configs by those of the kept table, unless the request sets them. An older
// retention could delete the only copy of its rows. kept may be nil.
func keepTableConfigs(r *restorepoint.TopicRequest, kept *cluster.Table, configs, lifted map[string]string) {
	for _, name := range config.TableConfigs {
		_, given := r.Configs[name]
		switch {
		case kept == nil, given, name == config.TableEnable && config.TableOf(configs).Enabled:
		case kept.Former == nil: // its topic was deleted below feature level 6, so its last configs are unknown
			if name == config.TableRetention && config.TableOf(configs).Retention > 0 {
				lifted[name], configs[name] = configs[name], "-1"
			}
		case kept.Former.Configs[name] == "":
			delete(configs, name)
		default:
			configs[name] = kept.Former.Configs[name]
		}
	}
}

// laterTables returns the directories of the tables that a store has, and a point's metadata lacks.
func laterTables(ctx context.Context, store objectstore.Store, im *cluster.Image) (later []string) {
	seen := map[string]bool{}
	for _, t := range im.Tables {
		seen[t.Root()] = true
	}
	for after := ""; ; {
		page, err := store.List(ctx, cluster.TablesDir, after)
		if err != nil { // that must not stop the restore of the topics
			return append(later, fmt.Sprintf("maybe any in %s (%v)", cluster.TablesDir, err))
		}
		after = page.Next
		for _, o := range page.Objects {
			id, _, _ := strings.Cut(strings.TrimPrefix(o.Key, cluster.TablesDir), "/")
			root := cluster.TablesDir + id + "/"
			if _, _, ok := restorepoint.ParseTableKey(root, o.Key); !ok {
				continue
			}
			if !seen[root] {
				seen[root] = true
				later = append(later, root)
			}
			after = max(after, root+"_") // skips the table's other files
		}
		if page.Next == "" {
			return later
		}
	}
}

// tablesNeedSource reports whether a table still needs the prefix that its cluster was restored from.
func tablesNeedSource(im *cluster.Image) bool {
	for _, t := range im.Tables {
		if t.Seed.NeedsOtherStore() {
			return im.Origin != nil
		}
	}
	return false
}
