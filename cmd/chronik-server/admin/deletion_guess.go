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

// defaultsChange holds one view of the topics' defaults before and after a change of broker configs.
type defaultsChange struct{ before, after config.DeletionValues }

// describedDefaults returns a defaultsChange for each node and, except on Kafka, one for the cluster-wide values in force.
// Values that cannot be read are unknown.
func (svc *RetentionService) describedDefaults(ctx context.Context, changes map[string]ConfigChange) []defaultsChange {
	d, err := svc.client.Configs.Defaults(ctx)
	if err != nil {
		return []defaultsChange{changeDefaults(config.DeletionDefaults(nil), slices.Collect(maps.Values(changes))...)}
	}
	inForce := config.DeletionDefaults(brokerOf(d.Nodes[0])).With(d.Values)
	chronik, err := svc.client.Cluster.RunsChronik(ctx)
	isKafka := err == nil && !chronik // Kafka brokers use exactly the values that they describe
	var out []defaultsChange
	if !isKafka {
		out = append(out, changeDefaults(inForce, changes[""]))
	}
	for i, id := range d.ids {
		before := config.DeletionDefaults(nil)
		if d.described[i] != nil {
			before = config.DeletionDefaults(brokerOf(d.described[i]))
		}
		ofNode := changes[strconv.Itoa(int(id))]
		change := changeDefaults(before, changes[""], ofNode)
		if isKafka {
			maps.Copy(change.after, fallbackValues(d.described[i], changes[""], ofNode))
		}
		out = append(out, change)
	}
	return out
}

// fallbackValues returns the values that a Kafka broker falls back to when configs are deleted. It returns nil if the
// change also sets configs, since one of those may be a synonym of a deleted config.
func fallbackValues(described []Config, ofCluster, ofNode ConfigChange) config.DeletionValues {
	if len(ofCluster.Set)+len(ofNode.Set) > 0 {
		return nil
	}
	values := config.DeletionValues{}
	deleted := map[string][]string{"cluster": ofCluster.Delete, "node": ofNode.Delete}
	for _, c := range described {
		if !slices.Contains(ofCluster.Delete, c.Name) && !slices.Contains(ofNode.Delete, c.Name) {
			continue
		}
		for _, s := range c.synonyms {
			if s.Value != nil && !slices.Contains(deleted[sources[s.Source]], s.Name) {
				name := valueName(c.Name)
				values[name] = config.DeletionDefaults(brokerWith(map[string]string{s.Name: *s.Value}))[name]
				break
			}
		}
	}
	return values
}

func changeDefaults(before config.DeletionValues, changes ...ConfigChange) defaultsChange {
	after := maps.Clone(before)
	for _, x := range changes {
		for _, name := range x.Delete { // its fallback value is unknown
			delete(after, valueName(name))
		}
		converted := config.DeletionDefaults(brokerWith(x.Set))
		for name := range x.Set {
			after[valueName(name)] = converted[valueName(name)]
		}
	}
	return defaultsChange{before, after}
}

// valueName returns the key of a broker config in config.DeletionValues.
func valueName(name string) string { return cmp.Or(config.TopicDefault(name), name) }

// guessCluster adds the warnings about broker configs to d. If there are any, the loss of every topic is unknown.
func (svc *RetentionService) guessCluster(ctx context.Context, req admincall.PreviewRequest, defaults []defaultsChange, d *Deletion,
	found map[string]TopicDeletion) {
	// Chronik may have inherited a value that neither a node nor a sampled topic shows.
	chronik, err := svc.client.Cluster.RunsChronik(ctx)
	d.Incomplete = d.Incomplete || chronik || err != nil
	named := map[string]bool{}
	for _, x := range req.Nodes {
		for _, name := range slices.Concat(sortedKeys(x.Set), x.Delete) {
			named[valueName(name)] = true
		}
	}
	for _, x := range defaults {
		d.Warnings = addLosses(d.Warnings, slices.DeleteFunc(x.before.BrokerLosses(x.after), func(l config.Loss) bool {
			return !named[valueName(l.Config)]
		}))
	}
	if len(d.Warnings) == 0 && req.Confirm == "" {
		return
	}
	m, err := svc.client.Metadata(ctx)
	d.Incomplete = d.Incomplete || err != nil
	for name, t := range m.Topics {
		if _, listed := found[name]; !listed && !t.IsInternal {
			found[name] = TopicDeletion{Topic: name, Warnings: []config.Loss{}, Amount: unknownAmount}
		}
	}
}

// guessTopics adds the topics whose change has a warning.
func (svc *RetentionService) guessTopics(ctx context.Context, changes map[string]ConfigChange, defaults func() []defaultsChange,
	found map[string]TopicDeletion) {
	names := sortedKeys(changes)
	losses := make([][]config.Loss, len(names))
	parallel(len(names), concurrency, func(i int) {
		x := changes[names[i]]
		described, err := svc.client.Configs.ofTopicIfAllowed(ctx, names[i])
		switch {
		case errors.Is(err, ErrNotFound):
		case err != nil:
			losses[i] = unknownLosses(x)
		default:
			before := config.DeletionDefaults(nil).With(ValuesOf(described))
			for _, d := range defaults() {
				after := d.after.With(x.Apply(before)) // a removed config takes the default
				losses[i] = addLosses(losses[i], x.Own(before.Losses(after)))
			}
		}
	})
	for i, name := range names {
		if len(losses[i]) > 0 {
			found[name] = TopicDeletion{Topic: name, Warnings: losses[i], Amount: unknownAmount}
		}
	}
}

// unknownLosses returns a warning for each config of a change to a topic that cannot be read.
func unknownLosses(x ConfigChange) (losses []config.Loss) {
	for _, name := range slices.Concat(sortedKeys(x.Set), x.Delete) {
		losses = append(losses, config.Loss{Config: name, From: config.UnknownValue, To: cmp.Or(x.Set[name], config.UnknownValue),
			Effect: "the current value cannot be read; data may be deleted or exposed"})
	}
	return losses
}
