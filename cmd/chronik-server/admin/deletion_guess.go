package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"

	"chronik/actors/api/admincall"
	"chronik/protocol/config"
)

// Warnings for clusters that cannot preview a deletion: Apache Kafka, and Chronik before 0.5.0. A node describes its own
// configs, which may not be those in force, so the values of every node count.

// defaultsChange has the defaults of one node's topics before and after a change of broker configs.
type defaultsChange struct{ before, after config.DeletionValues }

// describedDefaults returns a defaultsChange for each node. It has unknown values for a node that cannot be read.
func (c *Client) describedDefaults(ctx context.Context, changes map[string]admincall.ConfigChange) []defaultsChange {
	ids, _ := c.NodeIDs(ctx)
	if len(ids) == 0 {
		ids = []int32{AllNodes}
	}
	out := make([]defaultsChange, len(ids))
	parallel(len(ids), concurrency, func(i int) {
		ctx, cancel := context.WithTimeout(ctx, detailTimeout)
		defer cancel()
		before := config.DeletionDefaults(nil)
		if described, err := c.NodeConfigs(ctx, ids[i]); err == nil {
			before = defaultsFrom(deletionValues(described))
		}
		after := maps.Clone(before)
		for _, x := range []admincall.ConfigChange{changes[""], changes[strconv.Itoa(int(ids[i]))]} {
			for _, name := range x.Delete { // the value that it hides is not described
				delete(after, valueName(name))
			}
			for name := range x.Set {
				after[valueName(name)] = defaultsFrom(x.Set)[valueName(name)]
			}
		}
		out[i] = defaultsChange{before, after}
	})
	return out
}

// valueName returns the key of a broker config in config.DeletionValues.
func valueName(name string) string { return cmp.Or(config.TopicDefault(name), name) }

func defaultsFrom(brokerConfigs map[string]string) config.DeletionValues {
	b, _ := config.EffectiveBroker(&config.Settings{Kafka: brokerConfigs}, nil, nil) // it skips what only Kafka accepts
	return config.DeletionDefaults(b)
}

func deletionValues(configs []Config) map[string]string {
	out := map[string]string{}
	for _, c := range configs {
		if c.Value != nil && config.AffectsDeletion(c.Name) {
			out[c.Name] = *c.Value
		}
	}
	return out
}

// guessCluster adds the warnings about broker configs to d. If there are any, the loss of every topic is unknown.
func (c *Client) guessCluster(ctx context.Context, req admincall.PreviewRequest, d *Deletion, found map[string]TopicDeletion) {
	named := map[string]bool{}
	for _, x := range req.Nodes {
		for _, name := range slices.Concat(sortedKeys(x.Set), x.Delete) {
			named[valueName(name)] = true
		}
	}
	for _, x := range c.describedDefaults(ctx, req.Nodes) {
		d.Warnings = addLosses(d.Warnings, slices.DeleteFunc(x.before.BrokerLosses(x.after), func(l config.Loss) bool {
			return !named[valueName(l.Config)]
		}))
	}
	if len(d.Warnings) == 0 && req.Confirm == "" {
		return
	}
	m, err := c.Metadata(ctx)
	d.Incomplete = d.Incomplete || err != nil
	for name, t := range m.Topics {
		if _, listed := found[name]; !listed && !t.IsInternal {
			found[name] = TopicDeletion{name, []config.Loss{}, unknownAmount}
		}
	}
}

// guessTopics adds the topics of a request that have a warning.
func (c *Client) guessTopics(ctx context.Context, req admincall.PreviewRequest, found map[string]TopicDeletion) {
	names := sortedKeys(req.Topics)
	if len(names) == 0 {
		return
	}
	defaults, losses := c.describedDefaults(ctx, req.Nodes), make([][]config.Loss, len(names))
	parallel(len(names), concurrency, func(i int) {
		described, err := c.TopicConfigs(ctx, names[i])
		if errors.Is(err, ErrNotFound) {
			return
		}
		x, before := req.Topics[names[i]], config.DeletionValues{}
		if err == nil {
			before = config.DeletionDefaults(nil).With(deletionValues(described))
		}
		for _, d := range defaults {
			losses[i] = addLosses(losses[i], x.Own(before.Losses(d.after.With(x.Set))))
		}
	})
	for i, name := range names {
		if len(losses[i]) > 0 {
			found[name] = TopicDeletion{name, losses[i], unknownAmount}
		}
	}
}
