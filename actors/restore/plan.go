package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/metadata"
	"chronik/actors/objectstore"
	"chronik/actors/restorepoint"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// ErrPlan marks the errors of NewPlan.
var ErrPlan = errors.New("cannot restore")

// Plan is the restore point from which a cluster is about to be formed.
type Plan struct {
	settings *config.Settings
	manifest *restorepoint.Manifest
	image    *cluster.Image
	terms    map[kafka.TopicID]wal.Term
}

// NewPlan reads the restore point that the settings select. It blocks.
func NewPlan(ctx context.Context, e *env.Env, s *config.Settings) (*Plan, error) {
	p := &Plan{settings: s}
	switch err := p.read(ctx, e); {
	case restorepoint.Damaged(err):
		return nil, fmt.Errorf("%w from %s: %w; choose another point with --restore-at ID, from "+
			"`chronik-server backup list --from %[2]s`", ErrPlan, s.RestoreFrom, err)
	case err != nil:
		return nil, fmt.Errorf("%w from %s: %w", ErrPlan, s.RestoreFrom, err)
	}
	return p, nil
}

func (p *Plan) read(ctx context.Context, e *env.Env) error {
	s := p.settings
	if err := checkTarget(ctx, e.Objects, s); err != nil {
		return err
	}
	store, err := e.Objects.Open(s.RestoreFrom)
	if err != nil {
		return err
	}
	if s.RestorePoint != "" {
		p.manifest, err = restorepoint.Load(ctx, store, s.RestorePoint)
	} else {
		p.manifest, err = restorepoint.Find(ctx, store, s.RestoreAt)
	}
	if err != nil {
		return err
	}
	if slices.Contains(p.manifest.Omitted, metadata.ClusterCA) && !s.RestoreUnsecured {
		return errUnsecured
	}
	catalog, err := p.manifest.ReadCatalog(ctx, store)
	if err != nil {
		return err
	}
	cfg, err := config.EffectiveBroker(s, nil, nil)
	if err != nil {
		return err
	}
	key, err := restorepoint.ReadKey(e.ReadFile, cfg.Backup.KeyFile)
	if err != nil {
		return err
	}
	snapshot, err := catalog.Snapshot(p.manifest.ID, key)
	if err != nil {
		return err
	}
	if p.image, err = metadata.Import(snapshot); err != nil {
		return err
	}
	if p.image.Security != nil && s.Mode != config.Standalone && s.ClusterSecret == "" {
		return errNoSecret
	}
	p.terms, err = readTerms(ctx, store, p.manifest, catalog.Topics, func(*restorepoint.Partition) {})
	return err
}

// checkTarget refuses a prefix that is in use. That also stops a node that has lost its disk, but still has the
// option, from restoring an old point over a cluster that has lived on.
func checkTarget(ctx context.Context, objects *objectstore.Client, s *config.Settings) error {
	if objects == nil {
		return errNoStore
	}
	if err := config.CheckRestoreTarget(s.RestoreFrom, s.ObjectStore); err != nil {
		return err
	}
	page, err := objects.Unverified().List(ctx, "", "")
	if err != nil {
		return fmt.Errorf("--object-store %s: %w", s.ObjectStore, err)
	}
	if len(page.Objects) > 0 {
		return fmt.Errorf("--object-store %s is not empty: it has %s; give the restored cluster a new prefix",
			s.ObjectStore, page.Objects[0].Key)
	}
	return nil
}

// readTerms visits a point's partitions, and returns each topic's highest term. It makes sure that none of the
// partitions of some topics is missing.
func readTerms(ctx context.Context, store objectstore.Store, m *restorepoint.Manifest, topics []restorepoint.Topic,
	visit func(*restorepoint.Partition)) (map[kafka.TopicID]wal.Term, error) {
	terms, found := map[kafka.TopicID]wal.Term{}, map[restorepoint.PartitionID]bool{}
	err := m.EachPartition(ctx, store, func(p *restorepoint.Partition) error {
		terms[p.Topic], found[p.PartitionID] = max(terms[p.Topic], p.Term), true
		visit(p)
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		for i := range kafka.PartitionIndex(t.Partitions) {
			if !found[restorepoint.PartitionID{Topic: t.ID, Index: i}] {
				return nil, fmt.Errorf("restore point %s lacks partition %s-%d", m.ID, t.Name, i)
			}
		}
	}
	return terms, nil
}

// Snapshot turns the first snapshot of a new cluster into that of the restored one.
func (p *Plan) Snapshot(initial []byte, log *slog.Logger) ([]byte, error) {
	m, source := p.manifest, p.settings.RestoreFrom
	// Invalid configs are left out, and reported once the node runs.
	cfg, err := config.EffectiveBroker(p.settings, p.image.BrokerConfigs[""], nil)
	if cfg == nil {
		return nil, err
	}
	seeds := map[kafka.TopicID]*cluster.Seed{}
	for id, t := range p.image.ByID {
		configs := t.Configs
		if t.Internal {
			configs = config.InternalTopic(configs)
		}
		if seeds[id], err = newSeed(source, m.ID, id, p.terms[id], configs, cfg); err != nil {
			return nil, fmt.Errorf("cannot restore topic %s: %w", t.Name, err)
		}
	}
	snapshot, notes, err := metadata.Restore(initial, p.image, source, m.ID, seeds)
	if err != nil {
		return nil, err
	}
	log.Info("restoring the cluster", "source", source, "point", m.ID, "time", m.Time.UTC().Format(time.RFC3339),
		"topics", m.Topics, "partitions", m.Partitions)
	for _, note := range notes {
		log.Warn("adapting to the new cluster: " + note)
	}
	if len(m.Omitted) > 0 {
		log.Error("the restore point was taken without a backup key and has no credentials; create them again, and "+
			"run `cluster secure` again if the cluster was secured with it", "missing", strings.Join(m.Omitted, ", "))
	}
	return snapshot, nil
}

func newSeed(source, point string, topic kafka.TopicID, stored wal.Term, configs map[string]string,
	broker *config.Broker) (*cluster.Seed, error) {
	term, err := metadata.SeedTerm(stored)
	cfg, _ := config.EffectiveTopic(configs, broker) // the replicas report invalid configs
	return &cluster.Seed{Source: source, Point: point, Topic: topic, Term: term,
		SegmentBytes: cfg.SegmentBytes, SegmentMs: cfg.SegmentMs}, err
}
