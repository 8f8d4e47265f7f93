package restore

import (
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/objectstore/restorepoint"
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
func (p *Plan) seedTables(initial []byte) error {
	im, err := metadata.Import(initial)
	if err != nil || len(p.image.Tables) == 0 {
		return err
	}
	if err := im.Require(cluster.Level6, "copying the restore point's tables"); err != nil {
		if p.tablesCopied {
			return nil
		}
		return fmt.Errorf("%w; or first copy %s to the new prefix", err, cluster.TablesDir)
	}
	for id, seed := range p.tables {
		if t := p.image.Tables[id]; t != nil {
			t.Seed = seed.In(p.settings.RestoreFrom) // the image is the plan's own
		}
	}
	return nil
}

// topicTableSeed returns the seed for the table of a topic in a point, or nil if it had none.
func topicTableSeed(c *restorepoint.Catalog, point string, topic kafka.TopicID, rows storedRows, partial bool,
) (*cluster.TableSeed, error) {
	im, err := metadata.Import(c.Public)
	if err != nil {
		return nil, err
	}
	seed := tableSeeds(im, c.Tables, rows, partial)[topic]
	if seed != nil {
		seed.Point = point
	}
	return seed, nil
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
