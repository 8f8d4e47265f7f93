package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// sampledTopics is the maximum number of topics that sampleRetention reads.
const sampledTopics = 20

// Defaults are the configs that topics inherit. Asking one node is not enough: Apache Kafka, and Chronik before 0.5.0,
// describe a node's own values, which need not be in force.
type Defaults struct {
	// Values are keyed by topic config. Where nodes differ, each is the one that Chronik would put in force, which keeps the
	// most records. A disputed config is omitted if each node applies its own value.
	Values map[string]string
	// Disputed is the set of topic configs on which the nodes differ.
	Disputed map[string]bool
	// Enforced is set if some configs are disputed, but the cluster makes all nodes use the agreed Values.
	Enforced bool
	// Nodes has the configs of each node that has answered.
	Nodes [][]Config

	ids       []int32    // the running nodes
	described [][]Config // in the order of ids; nil if the node has not answered
}

// Defaults reads the topic defaults from all running nodes, and samples topics if a node may not describe inherited values.
// It fails if no node can be read.
func (svc *ConfigService) Defaults(ctx context.Context) (Defaults, error) {
	ids, err := svc.client.Nodes.IDs(ctx)
	described, errs := make([][]Config, len(ids)), make([]error, len(ids))
	parallel(len(ids), concurrency, func(i int) {
		ctx, cancel := context.WithTimeout(ctx, detailTimeout)
		defer cancel()
		described[i], errs[i] = svc.OfNode(ctx, ids[i])
	})
	nodes := slices.DeleteFunc(slices.Clone(described), func(node []Config) bool { return node == nil })
	if len(nodes) == 0 {
		return Defaults{}, cmp.Or(err, cmp.Or(errs...), errors.New("no node is running"))
	}
	var views []map[string]string
	for _, node := range nodes {
		views = append(views, inherited(node))
	}
	if slices.ContainsFunc(ids, func(id int32) bool { return svc.hidesInherited(ctx, id) }) {
		views = append(views, config.Merge(views[0], svc.sampleRetention(ctx)))
	}
	d := agree(views)
	d.ids, d.described = ids, described
	d.Nodes = nodes
	d.Enforced = len(d.Disputed) > 0 && svc.agreesOnSettings(ctx)
	return d, nil
}

// hidesInherited reports whether a node may run Chronik before 0.5.0, which does not describe the values that it inherits.
func (svc *ConfigService) hidesInherited(ctx context.Context, id int32) bool {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	v, err := svc.client.Nodes.Version(ctx, id)
	return err != nil || (v.Release != nil && v.Supported < cluster.Level6)
}

// agreesOnSettings reports whether the cluster is known to use one value where its nodes' settings differ.
func (svc *ConfigService) agreesOnSettings(ctx context.Context) bool {
	chronik, _ := svc.client.Cluster.RunsChronik(ctx)
	return chronik && svc.client.Cluster.RequireLevel(ctx, cluster.Level5, "agreed settings") == nil
}

// ValuesOf returns the values of those configs that have one.
func ValuesOf(configs []Config) map[string]string {
	out := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			out[c.Name] = *c.Value
		}
	}
	return out
}

// brokerOf returns a configuration with one node's defaults for topics, and its other configs that affect deletion.
func brokerOf(node []Config) *config.Broker {
	return brokerWith(ValuesOf(slices.DeleteFunc(slices.Clone(node), func(c Config) bool {
		relevant := config.TopicDefault(c.Name) != "" || config.AffectsDeletion(c.Name)
		return c.Source == "default" || !relevant
	})))
}

func brokerWith(configs map[string]string) *config.Broker {
	b, _ := config.EffectiveBroker(&config.Settings{Kafka: configs}, nil, nil) // it skips what only Kafka accepts
	return b
}

// inherited returns the configs that a topic would have by one node's settings.
func inherited(node []Config) map[string]string {
	out := map[string]string{}
	for _, d := range config.DescribeTopic(nil, brokerOf(node)) {
		out[d.Name] = *d.Value
	}
	return out
}

// sampleRetention returns the retention configs that some topics inherit. These also reflect nodes that are down or were
// removed. Topics that cannot be read add nothing.
func (svc *ConfigService) sampleRetention(ctx context.Context) map[string]string {
	out, wanted := map[string]string{}, map[string]bool{}
	for _, name := range config.BrokerConfigNames() {
		if config.Inheritable(name) != "" && config.TopicDefault(name) != "" {
			wanted[config.TopicDefault(name)] = true
		}
	}
	names, _ := svc.client.Topics.Names(ctx)
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "_") }) // may be internal
	for i := 0; i < min(len(names), sampledTopics) && len(out) < len(wanted); i++ {
		configs, _ := svc.ofTopicIfAllowed(ctx, names[i])
		if config.DelayOf(ValuesOf(configs)) > 0 { // its retention and timestamp type follow from the delay
			continue
		}
		configs = slices.DeleteFunc(configs, func(x Config) bool { return !wanted[x.Name] || x.Source == "topic" })
		for name, text := range ValuesOf(configs) {
			if CheckConfig(name, text, true) == nil {
				out[name] = text
			}
		}
	}
	return out
}

// CheckConfig checks one topic or cluster-wide config by itself. Whether it fits the others depends on the cluster's defaults.
func CheckConfig(name, text string, ofTopic bool) error {
	one := map[string]string{name: text}
	if ofTopic {
		_, err := config.EffectiveTopic(one, config.Default())
		return err
	}
	return config.ValidateBroker(one, true, config.Default())
}

// agree combines several views of the defaults by the cluster's own rules.
func agree(views []map[string]string) Defaults {
	d := Defaults{Values: maps.Clone(views[0]), Disputed: map[string]bool{}}
	members := make([]config.Member, len(views))
	for i, view := range views {
		members[i] = config.Member{ID: int32(i), Static: ClusterWide(view)}
		for name, text := range view {
			if config.CanonicalValue(text) != config.CanonicalValue(views[0][name]) {
				d.Disputed[name] = true
				delete(d.Values, name)
			}
		}
	}
	for _, x := range config.Agree(members, nil).Differences {
		if name := config.TopicDefault(x.Names[0]); x.Agreed && d.Disputed[name] {
			d.Values[name] = x.Value
		}
	}
	return d
}

// ClusterWide returns the cluster-wide configs that would give topics these defaults.
func ClusterWide(values map[string]string) map[string]string {
	out := map[string]string{}
	for _, name := range config.BrokerConfigNames() {
		if text, known := values[config.TopicDefault(name)]; known && CheckConfig(name, text, false) == nil {
			out[name] = text
		}
	}
	return out
}

// Chosen returns the defaults that differ from the built-in ones, as cluster-wide broker configs.
func (d Defaults) Chosen() map[string]string {
	builtIn, values := inherited(nil), maps.Clone(d.Values)
	maps.DeleteFunc(values, func(name, text string) bool { return builtIn[name] == text })
	return ClusterWide(values)
}

// After returns the defaults after a change of the cluster's configs. A removed config is omitted, because the value that it
// falls back to is unknown.
func (d Defaults) After(x ConfigChange) map[string]string {
	out := config.Merge(config.DeletionDefaults(nil), d.Values)
	for name, text := range x.Set {
		out[config.TopicDefault(name)] = text
	}
	for _, name := range x.Delete {
		delete(out, config.TopicDefault(name))
	}
	return out
}
