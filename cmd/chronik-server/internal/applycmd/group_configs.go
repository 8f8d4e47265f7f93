package applycmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"chronik/actors/link/linksync"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
)

const groupConfigKind = "group config"

// configuredGroup has the configs of a consumer, share or streams group.
type configuredGroup struct {
	position
	Name    string `json:"name"`
	Configs values `json:"configs"`
}

func (c *checker) configuredGroup(g *configuredGroup) {
	if g.Name == "" || g.Configs == nil {
		c.add(g.line, "an entry of group_configs needs a name and configs; groups of users belong in user_groups")
	}
	c.unique(g.line, fmt.Sprintf("configs of group %q", g.Name))
	c.configs(g.Configs, admin.GroupConfigs.Source)
}

func readGroupConfigs(r *command.Run, name string) ([]admin.Config, error) {
	return command.Query(r, func(ctx context.Context) ([]admin.Config, error) {
		return r.Client.Configs(ctx, admin.GroupConfigs, name)
	})
}

// groupConfigs follows the topics, which may be dead-letter topics.
func (p *plan) groupConfigs() {
	for _, g := range p.file.GroupConfigs {
		have, err := readGroupConfigs(p.r, g.Name)
		if !p.unreadable(err, groupConfigKind, strconv.Quote(g.Name), g.line) {
			p.alterGroup(g, have)
		}
	}
}

func (p *plan) diffGroup(g configuredGroup, have []admin.Config) *configDiff {
	d := diffConfigs(have, admin.GroupConfigs.Source, g.Configs.texts())
	d.drop(func(name string) bool {
		return d.own[name] && leaveToLink(p, groupConfigKind, fmt.Sprintf("%s of %q", name, g.Name), name,
			func(c linksync.Copied, name string) bool { return c.GroupConfig(g.Name, name, d.before[name]) })
	})
	return d
}

func (p *plan) alterGroup(g configuredGroup, have []admin.Config) {
	d := p.diffGroup(g, have)
	losses := admin.GroupLosses(have, d.ConfigChange)
	loses := func(name string) bool { return losses[name] != "" }
	var warnings []string
	for _, name := range sortedKeys(losses) {
		warnings = append(warnings, name+": "+losses[name])
	}
	if len(losses) > 0 && p.holdReason != "" {
		c := p.add("update", groupConfigKind, strconv.Quote(g.Name), g.line, nil)
		c.Status, c.Error = held, p.holdReason
		c.Warnings, warnings = warnings, nil
		d.drop(loses)
	}
	if d.size() == 0 {
		return
	}
	c := p.add("update", groupConfigKind, strconv.Quote(g.Name), g.line, func(ctx context.Context) error {
		return p.r.Client.AlterConfigs(ctx, admin.GroupConfigs, g.Name, d.ConfigChange)
	})
	c.Details, c.Warnings = d.details(nil), warnings
	if len(d.Set) > 0 {
		p.warnLocal(c)
	}
	if queue := d.Set[config.DeadLetterTopic]; queue != "" {
		p.awaitQueue(c, queue)
	}
	err := p.r.Do(func(ctx context.Context) error {
		return p.r.Client.CheckConfigChange(ctx, admin.GroupConfigs, g.Name, d.ConfigChange)
	})
	if err != nil {
		c.fail("%v", err)
	} else if slices.ContainsFunc(d.Delete, loses) && !p.prune {
		c.fail("removing a config may lose or expose records; write its value into the file, or add --prune")
	}
}

// awaitQueue makes a change wait for the steps of a dead-letter topic, and warns if that will not accept or keep letters.
func (p *plan) awaitQueue(c *change, queue string) {
	for _, other := range p.Changes {
		if other.Kind == "topic" && other.Name == queue {
			c.needs, c.late = append(c.needs, other), true
		}
	}
	var configs map[string]string
	if i := slices.IndexFunc(p.file.Topics, func(t topic) bool { return t.Name == queue }); i >= 0 {
		configs = p.file.Topics[i].Configs.texts()
	} else {
		have, _ := topicConfigs(p.r, queue)
		configs = admin.ValuesOf(have)
	}
	warning, _ := command.Query(p.r, func(ctx context.Context) (string, error) { return p.r.Client.QueueWarning(ctx, queue, configs), nil })
	if warning != "" {
		c.Warnings = append(c.Warnings, warning)
	}
}

// groupConfigs needs an option. Older releases had such configs, but refuse the section, and applying it takes more rights.
func (e *exporter) groupConfigs() {
	names, err := command.Query(e.r, func(ctx context.Context) ([]string, error) {
		return e.r.Client.ConfiguredNames(ctx, admin.GroupConfigs)
	})
	if !e.r.CLI.Bool("group-configs") {
		if len(names) > 0 {
			e.leaveOut("the configs of %s; add --group-configs", term.Plural(len(names), "group"))
		}
		return
	}
	if e.unreadable(err, "the configs of groups") {
		return
	}
	for _, name := range names {
		have, err := readGroupConfigs(e.r, name)
		if e.unreadable(err, fmt.Sprintf("the configs of group %q", name)) {
			continue
		}
		g := configuredGroup{Name: name, Configs: e.configs(have, admin.GroupConfigs.Source, fmt.Sprintf("group %q", name))}
		e.GroupConfigs = append(e.GroupConfigs, g)
	}
}
