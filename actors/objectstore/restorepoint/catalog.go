package restorepoint

import (
	"context"
	"fmt"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// Catalog holds the cluster-wide content of a restore point: its topics, tables and metadata.
type Catalog struct {
	Topics []Topic `json:"Topics,omitempty"` // sorted by name
	// Committing are the producers whose transactions were decided to commit, and may lack markers. Every other
	// transaction that is open in a partition must be aborted.
	Committing []kafka.ProducerID `json:"Committing,omitempty"`
	// Public is a snapshot of the metadata without credentials. Sealed is the whole snapshot, encrypted; it is nil
	// if there were no credentials, or no key.
	Public []byte  `json:"Public,omitempty"`
	Sealed *Sealed `json:"Sealed,omitempty"`
	// Config is the recorded configuration of the metadata leader or, with dedicated controllers, of a broker. It is nil
	// below feature level 4.
	Config *config.Recorded `json:"Config,omitempty"`
	// Tables needs feature level 6.
	Tables []Table `json:"Tables,omitempty"`
}

// Table is an Iceberg table as of a restore point. Topic and Name are those of cluster.Table.
type Table struct {
	Topic kafka.TopicID `json:"Topic"`
	Name  string        `json:"Name"`
	// Seed tells a restore where the table's files are. Seed.Sources[0] is the table's own directory.
	Seed *cluster.TableSeed `json:"Seed"`
}

// Topic is a topic as of a restore point.
type Topic struct {
	Name              string            `json:"Name"`
	ID                kafka.TopicID     `json:"ID"`
	Internal          bool              `json:"Internal,omitempty"`
	Partitions        int32             `json:"Partitions"`
	ReplicationFactor int16             `json:"ReplicationFactor"`
	Configs           map[string]string `json:"Configs,omitempty"`
}

// Write stores the catalog of a point.
func (c *Catalog) Write(ctx context.Context, s objectstore.Store, id string) (Blob, error) {
	var w blobWriter
	w.add(c)
	return w.store(ctx, s, id, "catalog")
}

// ReadCatalog downloads and verifies the point's catalog.
func (m *Manifest) ReadCatalog(ctx context.Context, s objectstore.Store) (*Catalog, error) {
	d, err := m.Catalog.open(ctx, s)
	if err != nil {
		return nil, err
	}
	c := &Catalog{}
	if err := d.Decode(c); err != nil {
		return nil, corrupt(m.Catalog.Key, "%v", err)
	}
	for _, t := range c.Tables {
		if t.Seed == nil || len(t.Seed.Sources) == 0 {
			return nil, corrupt(m.Catalog.Key, "table %q has no directory", t.Name)
		}
	}
	return c, nil
}

// Snapshot returns the metadata snapshot of the point id, including any stored credentials. key may be nil if there are none.
func (c *Catalog) Snapshot(id string, key *Key) ([]byte, error) {
	if c.Sealed == nil {
		return c.Public, nil
	}
	b, err := key.Open(c.Sealed, id)
	if err != nil {
		return nil, fmt.Errorf("restore point %s: %w", id, err)
	}
	return b, nil
}
