package broker

import (
	"fmt"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

// ruleReporter reports the topics that break a topic rule.
type ruleReporter struct {
	node *actors.Node
	// The conditions were computed from these. Both are nil while this node reports nothing.
	image  *cluster.Image
	config *config.Broker
}

// report updates the conditions. They are the same on all nodes, so only one of them is responsible.
func (r *ruleReporter) report(responsible bool) {
	var im *cluster.Image
	var cfg *config.Broker
	if responsible {
		im, cfg = r.node.View.Image(), r.node.Config()
	}
	if im == r.image && cfg == r.config {
		return
	}
	r.image, r.config = im, cfg
	var broken []health.Condition
	if responsible {
		broken = brokenRules(im, cfg)
	}
	r.node.Health.Conditions.Replace(health.TopicRuleBroken, broken...)
}

// brokenRules returns a condition for each prefix with too many partitions, and for each topic that breaks other rules.
func brokenRules(im *cluster.Image, cfg *config.Broker) (out []health.Condition) {
	rules := im.TopicRules()
	if len(rules) == 0 {
		return nil
	}
	for _, r := range rules {
		limit, ok := r.MaxPartitions()
		if !ok {
			continue
		}
		if count := im.PartitionsUnder(r); count > limit {
			problem := fmt.Sprintf("the topics under the rule %s have %d partitions", r, count)
			out = append(out, health.Condition{Subject: r.String(), Problem: problem}.Advise("delete unused topics, or raise the limit"))
		}
	}
	for name, t := range im.Topics {
		if problem := brokenBy(t, rules, cfg); problem != "" {
			advice := "change the topic or the rule"
			if t.Mirror.Copying() {
				advice = "change the topic at the source of its link, or change the rule"
			}
			out = append(out, health.Condition{Subject: name, Problem: problem}.Advise("%s", advice))
		}
	}
	return out
}

// brokenBy describes the rules that a topic breaks, or returns "".
func brokenBy(t *cluster.Topic, rules []config.TopicRule, cfg *config.Broker) (problem string) {
	var layout config.TopicLayout
	for _, r := range rules {
		if !t.IsUnder(r) {
			continue
		}
		if layout.Config == nil {
			layout = cluster.LayoutOf(t.Partitions, t.Configs, cfg)
		}
		violation := r.Violation(nil, layout)
		if violation == "" {
			continue
		}
		if problem == "" {
			problem = fmt.Sprintf("topic %s breaks the rule %s: %s", t.Name, r, violation)
		} else {
			problem += fmt.Sprintf("; and %s: %s", r, violation)
		}
	}
	return problem
}
