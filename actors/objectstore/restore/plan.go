package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/metadata"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/transaction"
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
	recorded *config.Recorded
	keyError error    // why the point's credentials are left out
	brokers  []Broker // whose settings count; never empty

	gaps    map[kafka.TopicID][]cluster.Gap
	missing []string

	tables tablePlan
	target objectstore.Store // the new prefix, if it has tables already
}

// NewPlan reads the restore point that the settings select. It blocks.
func NewPlan(ctx context.Context, e *env.Env, s *config.Settings) (*Plan, error) {
	p := &Plan{settings: s, brokers: []Broker{{ID: kafka.NodeID(s.NodeID), Settings: s.Excerpt()}}}
	switch err := p.read(ctx, e); {
	case salvageable(err):
		return nil, fmt.Errorf("%w from %s: %w; choose another point with --restore-at ID, from "+
			"`chronik-server backup list --from %[2]s`", ErrPlan, s.RestoreFrom, err)
	case err != nil:
		return nil, fmt.Errorf("%w from %s: %w", ErrPlan, s.RestoreFrom, err)
	}
	return p, nil
}

func (p *Plan) read(ctx context.Context, e *env.Env) error {
	s := p.settings
	if err := p.checkTarget(ctx, e.Objects); err != nil {
		return err
	}
	stores := restorepoint.Retrying(e.Objects)
	open := func(url string) (objectstore.Store, error) { return stores(cmp.Or(url, s.RestoreFrom)) }
	store, err := open("")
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
	p.recorded = catalog.Config
	snapshot, err := p.unseal(e, catalog, cfg.Backup.KeyFile)
	if err != nil {
		return err
	}
	if p.image, err = metadata.Import(snapshot); err != nil {
		return err
	}
	if p.image.Security != nil && s.Mode != config.Standalone && s.ClusterSecret == "" {
		return errNoSecret
	}
	if err := p.checkCopiedTables(ctx, store, e.Objects.URL(), e.Objects.TableURL()); err != nil {
		return err
	}
	if s.Role != config.ControllerOnly {
		if err := p.check(p.brokers[0].Settings); err != nil {
			return err
		}
	}
	rows, err := readRows(ctx, store, p.manifest, catalog.Topics, s.RestorePartial)
	if salvageable(err) {
		return fmt.Errorf("%w (--restore-partial restores the rest)", err)
	} else if err != nil {
		return err
	}
	p.terms = rows.terms()
	p.tables = tablePlan{seeds: tableSeeds(p.image, catalog.Tables, rows, s.RestorePartial), now: kafka.Timestamp(e.Clock.Now().UnixMilli())}
	p.tables.locate(ctx, store, p.target, p.image)
	if !s.RestorePartial {
		return nil
	}
	e.Log.Info("reading the restore point to find what is missing", "point", p.manifest.ID)
	return p.findGaps(ctx, open, catalog.Topics, rows)
}

// unseal returns the point's metadata: without credentials if these cannot be decrypted, and that is allowed.
func (p *Plan) unseal(e *env.Env, c *restorepoint.Catalog, keyFile string) (snapshot []byte, err error) {
	if c.Sealed == nil {
		return c.Public, nil
	}
	key, err := restorepoint.ReadKey(e.ReadFile, keyFile)
	if err == nil {
		snapshot, err = c.Snapshot(p.manifest.ID, key)
	}
	switch {
	case err == nil:
		return snapshot, nil
	case p.settings.RestoreUnsecured:
		p.keyError = err
		return c.Public, nil
	}
	return nil, fmt.Errorf("%w; if the key is lost, keep clients away and add --restore-unsecured, which restores "+
		"everything but the credentials", err)
}

func (p *Plan) findGaps(ctx context.Context, open opener, topics []restorepoint.Topic, rows storedRows) error {
	p.gaps = map[kafka.TopicID][]cluster.Gap{}
	for _, t := range topics {
		s := salvage{open: open, partial: true}
		if err := s.topic(ctx, &t, rows); err != nil {
			return err
		}
		p.gaps[t.ID], p.missing = s.gaps, append(p.missing, s.missing...)
	}
	return nil
}

// checkTarget refuses a prefix that is in use. That also stops a node that has lost its disk, but still has the option,
// from restoring an old point over a cluster that has kept running.
func (p *Plan) checkTarget(ctx context.Context, objects *objectstore.Client) error {
	s := p.settings
	if objects == nil {
		return errNoStore
	}
	if err := config.CheckRestoreTarget(s.RestoreFrom, s.ObjectStore); err != nil {
		return err
	}
	var page objectstore.Page
	err := restorepoint.FirstRequest(ctx, objects, func() (err error) {
		page, err = objects.Unverified().List(ctx, "", "")
		return err
	})
	if err != nil {
		return fmt.Errorf("--object-store %s: %w", s.ObjectStore, err)
	}
	// Tables may have been copied for the restored cluster. A prefix in use has keys that sort before them.
	if len(page.Objects) > 0 && !strings.HasPrefix(page.Objects[0].Key, cluster.TablesDir) {
		return fmt.Errorf("--object-store %s is not empty: it has %s; give the restored cluster a new prefix",
			s.ObjectStore, page.Objects[0].Key)
	}
	if len(page.Objects) > 0 {
		p.target = objects.Unverified()
	}
	return nil
}

// Snapshot turns the first snapshot of a new cluster into that of the restored one.
func (p *Plan) Snapshot(initial []byte, log *slog.Logger) (_ []byte, err error) {
	m, source := p.manifest, p.settings.RestoreFrom
	cfg := p.brokers[0].Settings.Effective(p.image.BrokerConfigs[""])
	seeds := map[kafka.TopicID]*cluster.Seed{}
	overrides, transactions := p.overrides(), p.image.Topics[transaction.TopicName]
	for _, t := range p.image.ByID {
		id, configs := t.StoredAs(), t.Configs
		if t.Internal {
			configs = config.InternalTopic(configs)
		} else if len(overrides) > 0 {
			configs = config.Merge(overrides, configs)
			t.Configs = configs // safe: the plan owns the image
		}
		if seeds[id], err = newSeed(source, m.ID, id, p.terms[id], configs, cfg); err != nil {
			return nil, fmt.Errorf("cannot restore topic %s: %w", t.Name, err)
		}
		seeds[id].Gaps = p.gaps[id]
		// A mirror's transactions end at its source. A marker of our own would take the offset of one of its records.
		seeds[id].EndsTransactions = transactions != nil && len(p.gaps[transactions.ID]) > 0 && !t.Mirror.IsCopy()
	}
	origin := cluster.Origin{Source: source, Point: m.ID,
		Missing: restorepoint.Abridge(p.missing, restorepoint.MaxListed)}
	if err := p.seedTables(initial, &origin, log); err != nil {
		return nil, err
	}
	snapshot, notes, err := metadata.Restore(initial, p.image, origin, seeds)
	if err != nil {
		return nil, err
	}
	log.Info("restoring the cluster", "source", source, "point", m.ID, "time", m.Time.UTC().Format(time.RFC3339),
		"topics", m.Topics, "partitions", m.Partitions)
	for _, note := range notes {
		log.Warn("adapting to the new cluster: " + note)
	}
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		log.Warn("the lost cluster's default differs or is unknown; setting it on restored topics that have no own value",
			"setting", name+"="+overrides[name])
	}
	for _, b := range p.brokers {
		if unset := p.recorded.Unset(b.Settings, p.image.BrokerConfigs[""]); len(unset) > 0 {
			log.Warn("the lost cluster had settings that this node lacks", "node", int32(b.ID),
				"missing", strings.Join(unset, ", "))
		}
	}
	p.logMissing(log)
	return snapshot, nil
}

func (p *Plan) logMissing(log *slog.Logger) {
	m := p.manifest
	if !m.Complete() {
		log.Warn("restore point is partial", "point", m.ID, "missing", restorepoint.Summary(m.Lacking()))
	}
	for _, what := range p.missing {
		log.Error("records not restored", "missing", what)
	}
	if p.keyError != nil {
		log.Error("the restored cluster has no credentials; create its users, tokens and sensitive configs again, and "+
			"run "+remedy.Secure.With().String()+" again if it was secured with it", "error", p.keyError)
	}
	if len(m.Omitted) > 0 {
		log.Error("the restore point was taken without a backup key and has no credentials; create them again, and "+
			"run "+remedy.Secure.With().String()+" again if the cluster was secured with it",
			"missing", strings.Join(m.Omitted, ", "))
	}
}

func newSeed(source, point string, topic kafka.TopicID, stored wal.Term, configs map[string]string,
	broker *config.Broker) (*cluster.Seed, error) {
	term, err := metadata.SeedTerm(stored)
	cfg, _ := config.EffectiveTopic(configs, broker) // the replicas report invalid configs
	return &cluster.Seed{Source: source, Point: point, Topic: topic, Term: term,
		SegmentBytes: cfg.SegmentBytes, SegmentMs: cfg.SegmentMs}, err
}
