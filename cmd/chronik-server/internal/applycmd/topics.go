package applycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/protocol/config"
)

type topic struct {
	position
	Name              string `json:"name"`
	Partitions        int32  `json:"partitions,omitempty"`
	ReplicationFactor int16  `json:"replication_factor,omitempty"`
	Configs           values `json:"configs,omitempty"`
}

func (c *checker) topic(t *topic) {
	if why := cluster.CheckTopicName(t.Name); why != "" {
		c.add(t.line, "%s", why)
	}
	if cluster.InternalName(t.Name) {
		c.add(t.line, "topic %s is internal; remove it from the file", t.Name)
	}
	c.unique(t.line, fmt.Sprintf("topic %q", t.Name))
	c.configs(t.Configs, true)
}

func (c *checker) configs(configs values, ofTopic bool) {
	for _, name := range sortedKeys(configs) {
		v := configs[name]
		plain, err := config.Plain(name, v.text)
		if err == nil {
			v.text = plain
			configs[name] = v
			err = checkConfig(name, plain, ofTopic)
		}
		c.check(v.line, err)
	}
}

// checkConfig checks one config by itself. Whether it fits the others depends on the cluster's defaults.
func checkConfig(name, text string, ofTopic bool) error {
	one := map[string]string{name: text}
	if ofTopic {
		_, err := config.EffectiveTopic(one, config.Default())
		return err
	}
	return config.ValidateBroker(one, true, config.Default())
}

// unmanaged returns why export leaves out a config that is set, and apply does not remove it, or "".
func unmanaged(c admin.Config, ofTopic bool) string {
	switch {
	case c.Sensitive || c.Value == nil:
		return "its value is hidden"
	case strings.Contains(c.Name, ".replication.throttled."):
		return "it belongs to a reassignment"
	}
	if err := checkConfig(c.Name, *c.Value, ofTopic); err != nil {
		return "Chronik does not accept it: " + err.Error()
	}
	return ""
}

// canonical returns the same text for all spellings of a value, since brokers describe values in their own.
func canonical(text string) string {
	items := strings.Split(text, ",")
	for i, item := range items {
		item = strings.TrimSpace(item)
		if n, err := strconv.ParseInt(item, 10, 64); err == nil {
			item = strconv.FormatInt(n, 10)
		} else if x, err := strconv.ParseFloat(item, 64); err == nil {
			item = strconv.FormatFloat(x, 'f', -1, 64)
		} else if lower := strings.ToLower(item); lower == "true" || lower == "false" {
			item = lower
		}
		items[i] = item
	}
	return strings.Join(items, ",")
}

// diffConfigs returns what turns the configs that are set at a source into the wanted ones.
func diffConfigs(have []admin.Config, source string, want map[string]string) admin.ConfigChange {
	x := admin.ConfigChange{Set: maps.Clone(want)}
	for _, c := range have {
		text, wanted := want[c.Name]
		switch {
		case c.Source != source:
		case wanted && c.Value != nil && canonical(*c.Value) == canonical(text):
			delete(x.Set, c.Name)
		case !wanted && unmanaged(c, source == "topic") == "":
			x.Delete = append(x.Delete, c.Name)
		}
	}
	return x
}

// describe adds a change of configs to c. A name that before or after lacks has an unknown value. It reports whether
// a removal may delete records.
func describe(c *change, x admin.ConfigChange, before, after map[string]string) (removalLoses bool) {
	for _, name := range slices.Concat(sortedKeys(x.Set), x.Delete) {
		next, known := after[name]
		if _, set := x.Set[name]; !set {
			next = strings.TrimSpace(next + " (default)")
		}
		c.Details = append(c.Details, fmt.Sprintf("%s: %s -> %s", name, cmp.Or(before[name], "(unset)"), cmp.Or(next, `""`)))
		if warning := loss(name, before[name], after[name], known); warning != "" {
			c.Warnings = append(c.Warnings, name+": "+warning)
			removalLoses = removalLoses || slices.Contains(x.Delete, name)
		}
	}
	return removalLoses
}

func valuesOf(configs []admin.Config) map[string]string {
	out := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			out[c.Name] = *c.Value
		}
	}
	return out
}

func (p *plan) configsAndTopics() {
	if p.file.Configs == nil && len(p.file.Topics) == 0 {
		return
	}
	// Without the right to read these, the plan takes the defaults for unknown.
	node, _ := nodeConfigs(p.r, admin.AllNodes)
	var x admin.ConfigChange
	if p.file.Configs != nil {
		x = p.clusterConfigs(node)
	}
	if len(p.file.Topics) > 0 {
		p.topics(topicDefaults(node, x))
	}
	if p.exposed && p.defaults != nil && len(p.defaults.Warnings) > 0 {
		p.defaults.fail("it would also apply to a topic whose own configs cannot be set")
	}
}

func (p *plan) clusterConfigs(node []admin.Config) (x admin.ConfigChange) {
	have, err := command.Query(p.r, p.r.Client.ClusterConfigs)
	if p.unreadable(err, "configs", "", 0) {
		return x
	}
	x = diffConfigs(have, "cluster", p.file.Configs.texts())
	for name, text := range commonDefaults(p.r, node) { // export writes these
		if _, overridden := valuesOf(have)[name]; !overridden && canonical(x.Set[name]) == canonical(text) {
			delete(x.Set, name)
		}
	}
	// Apache Kafka sets this one itself, and refuses to remove it.
	x.Delete = slices.DeleteFunc(x.Delete, func(name string) bool { return name == "min.insync.replicas" })
	if !p.prunes(len(x.Delete), "cluster-wide config") {
		x.Delete = nil
	}
	if len(x.Set)+len(x.Delete) == 0 {
		return x
	}
	before, defaults := valuesOf(node), topicDefaults(node, admin.ConfigChange{})
	for name := range x.Set {
		if text, known := defaults[config.TopicDefault(name)]; known { // log.retention.hours may stand for log.retention.ms
			before[name] = text
		}
	}
	maps.Copy(before, valuesOf(have))
	p.defaults = p.add("update", "configs", "", 0, func(context.Context) error {
		for i := 0; len(p.defaults.Warnings) > 0 && i < len(p.overrides); i++ {
			if err := p.r.Do(p.overrides[i]); err != nil {
				return fmt.Errorf("it would also apply to a topic whose own configs cannot be set: %w", err)
			}
		}
		return p.r.Do(func(ctx context.Context) error { return p.r.Client.AlterNode(ctx, admin.AllNodes, x) })
	})
	describe(p.defaults, x, before, x.Set)
	return x
}

func (p *plan) topics(defaults map[string]string) {
	var names []string
	for _, t := range p.file.Topics {
		names = append(names, t.Name)
	}
	// By name, since a listing omits the topics that the caller may not see.
	var have map[string]admin.FoundTopic
	err := p.r.Do(func(ctx context.Context) (err error) {
		have, err = p.r.Client.FindTopics(ctx, names...)
		return err
	})
	if p.unreadable(err, "topics", "", 0) {
		p.exposed = true
		return
	}
	for _, t := range p.file.Topics {
		switch now, exists := have[t.Name]; {
		case !exists:
			p.createTopic(t)
		case now.Internal:
			p.add("update", "topic", t.Name, t.line, nil).fail("it is internal; remove it from the file")
		case p.unreadable(now.Err, "topic", t.Name, t.line):
			p.exposed = true
		default:
			p.resize(t, now.Topic)
			p.topicConfigs(t, now.Mirror != nil, defaults)
		}
	}
}

func (p *plan) createTopic(t topic) {
	want := admin.NewTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor, Configs: t.Configs.texts()}
	c := p.add("create", "topic", t.Name, t.line, func(ctx context.Context) error {
		_, err := p.r.Client.CreateTopic(ctx, want)
		return err
	})
	p.validate(c, func(ctx context.Context) error { return p.r.Client.CheckNewTopic(ctx, want) })
	if t.Partitions > 0 {
		c.Details = append(c.Details, fmt.Sprint("partitions: ", t.Partitions))
	}
	if t.ReplicationFactor > 0 {
		c.Details = append(c.Details, fmt.Sprint("replication factor: ", t.ReplicationFactor))
	}
	for _, name := range sortedKeys(want.Configs) {
		c.Details = append(c.Details, name+": "+want.Configs[name])
	}
}

// validate fails a topic's change that the cluster would refuse. It cannot tell if the plan also changes the defaults.
func (p *plan) validate(c *change, check func(context.Context) error) {
	if p.defaults != nil {
		return
	}
	if err := p.r.Do(check); err != nil {
		c.fail("%v", err)
	}
}

func (p *plan) resize(t topic, now admin.Topic) {
	if t.ReplicationFactor > 0 && int(t.ReplicationFactor) != now.ReplicationFactor {
		p.add("update", "topic", t.Name, t.line, nil).fail("its replication factor is %d, not %d, and apply moves no replicas; "+
			"see set-replication-factor in chronik-server cluster --help", now.ReplicationFactor, t.ReplicationFactor)
	}
	more := t.Partitions - int32(now.PartitionCount)
	if t.Partitions == 0 || more == 0 || now.Mirror != nil {
		return
	}
	c := p.add("update", "topic", t.Name, t.line, func(ctx context.Context) error {
		return p.r.Client.GrowTopic(ctx, t.Name, int(t.Partitions))
	})
	c.Details = []string{fmt.Sprintf("partitions: %d -> %d", now.PartitionCount, t.Partitions)}
	if more < 0 {
		c.fail("fewer partitions than it has; partitions cannot be removed, so correct the file")
	} else {
		c.Details[0] += " (new records of a key may go to another partition)"
	}
}

func (p *plan) topicConfigs(t topic, mirror bool, defaults map[string]string) {
	have, err := command.Query(p.r, func(ctx context.Context) ([]admin.Config, error) {
		return p.r.Client.TopicConfigs(ctx, t.Name)
	})
	if p.unreadable(err, "topic", t.Name, t.line) {
		p.exposed = true
		return
	}
	x := diffConfigs(have, "topic", t.Configs.texts())
	if i := slices.Index(x.Delete, config.DeletionProtection); i >= 0 && canonical(valuesOf(have)[config.DeletionProtection]) == "true" {
		p.note("topic %s keeps %s=true; write false to end that", t.Name, config.DeletionProtection)
		x.Delete = slices.Delete(x.Delete, i, i+1)
	}
	if mirror {
		p.note("topic %s is a mirror: its partitions and the configs that follow its source stay as they are", t.Name)
		maps.DeleteFunc(x.Set, func(name, _ string) bool { return cluster.FollowsSource(name) })
		x.Delete = slices.DeleteFunc(x.Delete, cluster.FollowsSource)
	}
	if len(x.Set)+len(x.Delete) == 0 {
		return
	}
	c := p.add("update", "topic", t.Name, t.line, func(ctx context.Context) error {
		if len(x.Delete) > 0 && p.defaults != nil && p.defaults.Status == failed {
			return errors.New("it would get other defaults than planned, since the cluster's configs were not changed")
		}
		return p.r.Client.AlterTopic(ctx, t.Name, x)
	})
	after := maps.Clone(defaults)
	maps.Copy(after, x.Set)
	if describe(c, x, valuesOf(have), after) && !p.prune {
		c.fail("removing a config may delete records; write its value into the file, or add --prune")
		p.exposed = p.exposed || len(x.Set) > 0
	} else if len(x.Set) > 0 {
		p.overrides = append(p.overrides, func(ctx context.Context) error {
			return p.r.Client.AlterTopic(ctx, t.Name, admin.ConfigChange{Set: x.Set})
		})
	}
	p.validate(c, func(ctx context.Context) error { return p.r.Client.CheckTopicChange(ctx, t.Name, x) })
}
