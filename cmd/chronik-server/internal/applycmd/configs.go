package applycmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/config"
)

func (c *checker) configs(configs values, ofTopic bool) {
	for _, name := range sortedKeys(configs) {
		v := configs[name]
		plain, err := config.Plain(name, v.text)
		if err == nil {
			v.text = plain
			configs[name] = v
			err = admin.CheckConfig(name, plain, ofTopic)
		}
		c.check(v.line, err)
	}
}

// unmanaged returns why export leaves out a config that is set, and apply does not remove it, or "".
func unmanaged(c admin.Config, ofTopic bool) string {
	switch {
	case c.Sensitive || c.Value == nil:
		return "its value is hidden"
	case strings.Contains(c.Name, ".replication.throttled."):
		return "it belongs to a reassignment"
	}
	if err := admin.CheckConfig(c.Name, *c.Value, ofTopic); err != nil {
		return "Chronik does not accept it: " + err.Error()
	}
	return ""
}

func topicConfigs(r *command.Run, name string) ([]admin.Config, error) {
	return command.Query(r, func(ctx context.Context) ([]admin.Config, error) { return r.Client.TopicConfigs(ctx, name) })
}

// configDiff is the change of the configs of a topic, or of the cluster if topic is empty.
type configDiff struct {
	admin.ConfigChange
	topic  string
	line   int
	before map[string]string
	own    map[string]bool // the configs that are set, and not inherited

	losses   []config.Loss
	warnings []string // the losses as text, and the numbers of records
}

// diffConfigs returns what turns the configs that are set at a source into the wanted ones.
func diffConfigs(have []admin.Config, source string, want map[string]string) *configDiff {
	d := &configDiff{ConfigChange: admin.ConfigChange{Set: maps.Clone(want)}, before: admin.ValuesOf(have), own: map[string]bool{}}
	for _, c := range have {
		text, wanted := want[c.Name]
		d.own[c.Name] = c.Source == source
		switch {
		case c.Source != source:
		case wanted && c.Value != nil && config.CanonicalValue(*c.Value) == config.CanonicalValue(text):
			delete(d.Set, c.Name)
		case !wanted && unmanaged(c, source == "topic") == "":
			d.Delete = append(d.Delete, c.Name)
		}
	}
	return d
}

func (d *configDiff) size() int { return len(d.Set) + len(d.Delete) }

// drop leaves the selected configs as they are.
func (d *configDiff) drop(selects func(name string) bool) {
	maps.DeleteFunc(d.Set, func(name, _ string) bool { return selects(name) })
	d.Delete = slices.DeleteFunc(d.Delete, selects)
}

func (d *configDiff) loses(name string) bool {
	return slices.ContainsFunc(d.losses, func(l config.Loss) bool { return l.Config == name })
}

// pins returns the values that a topic inherits now, of those configs whose defaults will delete more. With them set, the
// topic stays as it is until its own change, so it is never in a state that was not previewed. A topic needs none if its
// change has no say in what is deleted.
func (d *configDiff) pins(ofCluster []config.Loss) map[string]string {
	pins := map[string]string{}
	if !slices.ContainsFunc(slices.Concat(sortedKeys(d.Set), d.Delete), config.AffectsDeletion) {
		return pins
	}
	for _, l := range ofCluster {
		name := config.TopicDefault(l.Config)
		if text, known := d.before[name]; known && !d.own[name] {
			pins[name] = text
		}
	}
	return pins
}

// unpinning returns the topic's change, extended to remove the pins that it does not overwrite.
func (d *configDiff) unpinning(pins map[string]string) admin.ConfigChange {
	unset := slices.DeleteFunc(sortedKeys(pins), func(name string) bool {
		_, set := d.Set[name]
		return set
	})
	return admin.ConfigChange{Set: d.Set, Delete: slices.Concat(d.Delete, unset)}
}

// item returns the diff as an item of the plan, without its details.
func (d *configDiff) item() *change {
	c := &change{Action: "update", Kind: "topic", Name: d.topic, Line: d.line, Status: planned, Warnings: d.warnings}
	if d.topic == "" {
		c.Kind = "configs"
	}
	c.deletes = len(d.losses) > 0
	return c
}

// details describes the diff. defaults has the values of removed configs, as far as they are known.
func (d *configDiff) details(defaults map[string]string) (lines []string) {
	for _, name := range slices.Concat(sortedKeys(d.Set), d.Delete) {
		next, set := d.Set[name]
		if !set {
			next = strings.TrimSpace(defaults[name] + " (default)")
		}
		lines = append(lines, fmt.Sprintf("%s: %s -> %s", name, cmp.Or(d.before[name], "(unset)"), cmp.Or(next, `""`)))
	}
	return lines
}

func (p *plan) configsAndTopics() {
	cluster, topics := p.diffCluster(), p.diffTopics()
	diffs := []*configDiff{cluster}
	for _, t := range topics {
		if t.configs != nil {
			diffs = append(diffs, t.configs)
		}
	}
	for again := true; again; {
		err := p.preview(diffs)
		if p.unreadable(err, "configs", "", 0) {
			return
		}
		again = p.holdLosses(diffs) // a default that stays changes what topics inherit
	}
	p.alterCluster(cluster)
	for _, t := range topics {
		p.planTopic(t, cluster)
	}
	if c := p.clusterChange; p.exposed && c != nil && c.deletes && c.Status == planned {
		c.fail("it would also apply to a topic whose own configs cannot be set")
	}
}

// preview asks the cluster what the diffs would delete together. The first is the cluster's own.
func (p *plan) preview(diffs []*configDiff) error {
	cluster, topics := diffs[0], diffs[1:]
	x := admin.Changes{Nodes: map[int32]admin.ConfigChange{admin.AllNodes: cluster.ConfigChange}, Topics: map[string]admin.ConfigChange{}}
	for _, d := range topics {
		x.Topics[d.topic] = d.ConfigChange
	}
	all, err := command.Query(p.r, func(ctx context.Context) (*admin.Deletion, error) { return p.r.Client.PreviewDeletion(ctx, x) })
	if err != nil {
		return err
	}
	for _, d := range topics {
		d.losses, d.warnings = nil, nil
		if t := all.Topic(d.topic); len(t.Warnings) > 0 {
			d.losses, d.warnings = t.Warnings, t.Lines()
		}
	}
	cluster.losses, cluster.warnings = all.Warnings, nil
	if len(cluster.losses) > 0 || all.Incomplete {
		all.Topics = slices.DeleteFunc(all.Topics, func(t admin.TopicDeletion) bool { return len(t.Warnings) > 0 }) // shown with the topic
		cluster.warnings = all.Lines()
	}
	return nil
}

// holdLosses takes the configs that may not delete now out of the diffs, and reports whether there were any.
func (p *plan) holdLosses(diffs []*configDiff) (found bool) {
	for _, d := range diffs {
		c := d.item()
		if !c.deletes || p.holdReason == "" {
			continue
		}
		c.Status, c.Error = held, p.holdReason
		p.Changes = append(p.Changes, c)
		size := d.size()
		d.drop(d.loses)
		if d.size() == size { // the warnings name none of its configs
			d.ConfigChange = admin.ConfigChange{}
		}
		found = found || d.size() < size
	}
	return found
}

func (p *plan) diffCluster() *configDiff {
	if p.file.Configs == nil {
		return &configDiff{}
	}
	have, err := command.Query(p.r, p.r.Client.ClusterConfigs)
	if p.unreadable(err, "configs", "", 0) {
		return &configDiff{}
	}
	d := diffConfigs(have, "cluster", p.file.Configs.texts())
	// Apache Kafka sets this one itself, and refuses to remove it.
	d.Delete = slices.DeleteFunc(d.Delete, func(name string) bool { return name == "min.insync.replicas" })
	d.Delete = prunable(p, surplus[string]{kind: "cluster-wide config", items: d.Delete, name: func(name string) string { return name }})
	if len(d.Set) == 0 {
		return d
	}
	now, set := p.defaults(), d.before
	for name, text := range now.Chosen() { // export writes these
		_, overridden := set[name]
		same := config.CanonicalValue(d.Set[name]) == config.CanonicalValue(text)
		inForce := now.Enforced || !now.Disputed[config.TopicDefault(name)]
		if same && inForce && !overridden {
			delete(d.Set, name)
		}
	}
	if len(now.Nodes) > 0 {
		d.before = config.Merge(config.Merge(admin.ValuesOf(now.Nodes[0]), admin.ClusterWide(now.Values)), set)
	}
	return d
}

func (p *plan) alterCluster(d *configDiff) {
	if d.size() == 0 {
		return
	}
	c := d.item()
	c.Details = d.details(nil)
	for _, name := range sortedKeys(d.Set) {
		if p.defaults().Disputed[config.TopicDefault(name)] {
			c.Details = append(c.Details, "the nodes' own values of "+name+" differ")
		}
	}
	c.do = func(context.Context) error {
		for _, pin := range p.pins {
			if err := p.r.Do(pin); err != nil {
				return fmt.Errorf("it would also apply to a topic whose own configs cannot be set: %w", err)
			}
		}
		return p.r.Do(func(ctx context.Context) error { return p.r.Client.AlterNode(ctx, admin.AllNodes, d.ConfigChange) })
	}
	// A refusal after the pins would leave them set.
	p.validate(c, func(ctx context.Context) error {
		return p.r.Client.CheckChanges(ctx, admin.Changes{Nodes: map[int32]admin.ConfigChange{admin.AllNodes: d.ConfigChange}})
	})
	p.clusterChange, p.Changes = c, append(p.Changes, c)
}
