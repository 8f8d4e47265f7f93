package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/objectstore"
	"chronik/actors/restorepoint"
	"chronik/protocol/config"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// ErrNoTopic means that no restore point that was asked for has the topic.
var ErrNoTopic = errors.New("no restore point has the topic")

// TopicRequest asks for a copy of a topic from a restore point.
type TopicRequest struct {
	Name, As string
	At       time.Time // zero: no limit
	Point    string    // "": any
	Nodes    int       // of the cluster
	Broker   *config.Broker
	// Progress is told how many bytes are verified.
	Progress func(done, total int64)
}

// PlanTopic finds the newest restore point, not after r.At, that has a topic of the name, and returns the command that
// creates its copy. It verifies what the replicas will download, so that a missing or corrupt object is named to the
// operator, and leaves no topic behind. It blocks. The point must not be deleted until the command has been applied.
func PlanTopic(ctx context.Context, objects *objectstore.Client, r *TopicRequest,
) (*message.CreateTopic, *restorepoint.Manifest, error) {
	store := objects.Store
	m, t, err := findTopic(ctx, store, r)
	if err != nil {
		return nil, nil, err
	}
	var pieces []remote.Object
	terms, err := readTerms(ctx, store, m, []restorepoint.Topic{*t}, func(p *restorepoint.Partition) {
		if p.Topic == t.ID {
			pieces = append(pieces, p.Pieces...)
		}
	})
	if err == nil {
		err = verify(ctx, objects, pieces, r.Progress)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("restore point %s: %w", m.ID, err)
	}
	configs := t.Configs
	if t.Internal {
		configs = config.InternalTopic(configs)
	}
	c := &message.CreateTopic{Name: r.As, Partitions: t.Partitions, Configs: metadata.FitConfigs(configs, r.Nodes),
		ReplicationFactor: int16(min(int(t.ReplicationFactor), r.Nodes))}
	c.Seed, err = newSeed("", m.ID, t.ID, terms[t.ID], configs, r.Broker)
	return c, m, err
}

func verify(ctx context.Context, objects *objectstore.Client, pieces []remote.Object,
	progress func(done, total int64)) error {
	done, total := int64(0), (&storedLog{pieces: pieces}).bytes()
	for _, o := range pieces {
		err := remote.Scan(o, getter(ctx, objects.Open, &o), func(b []byte, _ *segment.AbortedTxn) error {
			done += int64(len(b))
			progress(done, total)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func findTopic(ctx context.Context, store objectstore.Store, r *TopicRequest,
) (*restorepoint.Manifest, *restorepoint.Topic, error) {
	ids, err := restorepoint.IDs(ctx, store)
	if err != nil {
		return nil, nil, err
	}
	for _, id := range slices.Backward(ids) {
		if began, _ := restorepoint.Began(id); r.Point != "" && id != r.Point ||
			!r.At.IsZero() && began.After(r.At) {
			continue
		}
		m, err := restorepoint.Load(ctx, store, id)
		if err != nil {
			return nil, nil, err
		}
		if !r.At.IsZero() && m.Time.After(r.At) {
			continue
		}
		catalog, err := m.ReadCatalog(ctx, store)
		if err != nil {
			return nil, nil, err
		}
		if i := slices.IndexFunc(catalog.Topics, func(t restorepoint.Topic) bool { return t.Name == r.Name }); i >= 0 {
			return m, &catalog.Topics[i], nil
		}
	}
	if r.Point != "" {
		return nil, nil, fmt.Errorf("%w %.249q and the id %.64q; see `backup list`", ErrNoTopic, r.Name, r.Point)
	}
	if r.At.IsZero() {
		return nil, nil, fmt.Errorf("%w %.249q; see `backup list`", ErrNoTopic, r.Name)
	}
	return nil, nil, fmt.Errorf("%w %.249q at or before %s; see `backup list`", ErrNoTopic, r.Name,
		r.At.UTC().Format(time.RFC3339))
}
