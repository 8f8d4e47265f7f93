package applycmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/config"
)

// sampledTopics is the number of topics that are asked for the retention that they inherit.
const sampledTopics = 20

// defaults are the configs that topics inherit. One node cannot tell them: Apache Kafka, and Chronik before 0.5.0,
// describe a node's own values, which need not be in force.
type defaults struct {
	// values are keyed by topic config. Where nodes differ, each is the one that Chronik would put in force, which keeps
	// the most records. It is missing if every node uses its own.
	values map[string]string
	// disputed has the topic configs on which the nodes differ.
	disputed map[string]bool
	// enforced is set if all nodes use the values also where they are disputed.
	enforced bool
	nodes    [][]admin.Config
}

func nodeConfigs(r *command.Run, id int32) ([]admin.Config, error) {
	return command.Query(r, func(ctx context.Context) ([]admin.Config, error) { return r.Client.NodeConfigs(ctx, id) })
}

func topicConfigs(r *command.Run, name string) ([]admin.Config, error) {
	return command.Query(r, func(ctx context.Context) ([]admin.Config, error) { return r.Client.TopicConfigs(ctx, name) })
}

// readDefaults fails if no node can be read. The defaults are then unknown.
func readDefaults(r *command.Run) (defaults, error) {
	ids, err := command.Query(r, r.Client.NodeIDs)
	var nodes [][]admin.Config
	var views []map[string]string
	for _, id := range ids {
		node, errNode := nodeConfigs(r, id)
		if errNode == nil {
			nodes, views = append(nodes, node), append(views, inherited(node))
		}
		err = cmp.Or(err, errNode)
	}
	if len(nodes) == 0 {
		return defaults{}, cmp.Or(err, errors.New("no node is running"))
	}
	d := agree(append(views, config.Merge(views[0], sampleRetention(r))))
	d.nodes, d.enforced = nodes, len(d.disputed) > 0 && agreesOnSettings(r)
	return d, nil
}

// agreesOnSettings reports whether the cluster is known to use one value where its nodes' settings differ.
func agreesOnSettings(r *command.Run) bool {
	chronik, _ := command.Query(r, r.Client.RunsChronik)
	return chronik && r.Do(func(ctx context.Context) error { return r.Client.RequireLevel(ctx, cluster.Level5, "agreed settings") }) == nil
}

// inherited returns the configs that a topic would have by one node's settings.
func inherited(node []admin.Config) map[string]string {
	set := valuesOf(slices.DeleteFunc(slices.Clone(node), func(c admin.Config) bool {
		return c.Source == "default" || config.TopicDefault(c.Name) == ""
	}))
	broker, _ := config.EffectiveBroker(&config.Settings{Kafka: set}, nil, nil) // it skips what only Kafka accepts
	out := map[string]string{}
	for _, d := range config.DescribeTopic(nil, broker) {
		out[d.Name] = *d.Value
	}
	return out
}

// sampleRetention returns the retention configs that some topics inherit. These also reflect nodes that are down or were
// removed. Topics that cannot be read add nothing.
func sampleRetention(r *command.Run) map[string]string {
	out, wanted := map[string]string{}, map[string]bool{}
	for _, name := range config.BrokerConfigNames() {
		if config.Inheritable(name) != "" && config.TopicDefault(name) != "" {
			wanted[config.TopicDefault(name)] = true
		}
	}
	names, _ := command.Query(r, r.Client.TopicNames)
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "_") }) // may be internal
	for i := 0; i < min(len(names), sampledTopics) && len(out) < len(wanted); i++ {
		configs, _ := topicConfigs(r, names[i])
		for _, c := range configs {
			if wanted[c.Name] && c.Source != "topic" && unmanaged(c, true) == "" {
				out[c.Name] = *c.Value
			}
		}
	}
	return out
}

// agree combines several views of the defaults by the cluster's own rules.
func agree(views []map[string]string) defaults {
	d := defaults{values: maps.Clone(views[0]), disputed: map[string]bool{}}
	members := make([]config.Member, len(views))
	for i, view := range views {
		members[i] = config.Member{ID: int32(i), Static: clusterWide(view)}
		for name, text := range view {
			if config.CanonicalValue(text) != config.CanonicalValue(views[0][name]) {
				d.disputed[name] = true
				delete(d.values, name)
			}
		}
	}
	for _, x := range config.Agree(members, nil).Differences {
		if name := config.TopicDefault(x.Names[0]); x.Agreed && d.disputed[name] {
			d.values[name] = x.Value
		}
	}
	return d
}

// clusterWide returns the cluster-wide configs that would give topics these defaults.
func clusterWide(values map[string]string) map[string]string {
	out := map[string]string{}
	for _, name := range config.BrokerConfigNames() {
		if text, known := values[config.TopicDefault(name)]; known && checkConfig(name, text, false) == nil {
			out[name] = text
		}
	}
	return out
}

// chosen returns the cluster-wide configs that stand for the defaults that differ from the built-in ones.
func (d defaults) chosen() map[string]string {
	builtIn, values := inherited(nil), maps.Clone(d.values)
	maps.DeleteFunc(values, func(name, text string) bool { return builtIn[name] == text })
	return clusterWide(values)
}

// after returns the defaults after a change of the cluster's configs. A removed config has hidden the value that follows.
func (d defaults) after(x admin.ConfigChange) map[string]string {
	out := config.Merge(config.DeletionDefaults(nil), d.values)
	for name, text := range x.Set {
		out[config.TopicDefault(name)] = text
	}
	for _, name := range x.Delete {
		delete(out, config.TopicDefault(name))
	}
	return out
}
