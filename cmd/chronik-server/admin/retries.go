package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// RetryPlan gives a share group a backoff and a dead-letter topic.
type RetryPlan struct {
	Group string `json:"group"`
	Queue string `json:"dead_letter_topic"`
	// CreatesQueue and EnablesQueue say what the topic needs to accept letters.
	CreatesQueue bool `json:"creates_topic"`
	EnablesQueue bool `json:"enables_topic"`
	// Set has the group configs that change.
	Set      map[string]string `json:"set"`
	Warnings []string          `json:"warnings"`
}

// Done reports whether there is nothing to change.
func (p *RetryPlan) Done() bool { return !p.CreatesQueue && !p.EnablesQueue && len(p.Set) == 0 }

func (p *RetryPlan) newQueue() NewTopic {
	return NewTopic{Name: p.Queue, Configs: map[string]string{config.DeadLetterEnable: "true"}}
}

// PlanRetries plans to set some configs of a group, which need not exist. Where neither they nor the group have a value, it
// chooses a backoff of 10 seconds, letters with copies, and a topic that is named after the group.
func (c *Client) PlanRetries(ctx context.Context, group string, configs map[string]string) (*RetryPlan, error) {
	configs, err := plainValues(configs)
	if err != nil {
		return nil, err
	}
	have, err := c.Configs(ctx, GroupConfigs, group)
	if err != nil {
		return nil, err
	}
	if g, err := c.FindGroup(ctx, group); err == nil && g.Type != "share" {
		return nil, fail(ErrConflict, "group %q is a %s group; only share groups have retries and dead letters", group, g.Type)
	}
	own := map[string]string{}
	for _, x := range have {
		if x.Source == GroupConfigs.Source && deref(x.Value) != "" {
			own[x.Name] = *x.Value
		}
	}
	node, _ := c.NodeConfigs(ctx, AllNodes) // a team's owner may not read them
	prefix, prefixKnown := ValuesOf(node)[config.DeadLetterPrefix]
	usual := config.Default().Groups.Share.DeadLetterPrefix
	want := map[string]string{config.RetryBackoff: "10000", config.DeadLetterCopy: "true", config.DeadLetterTopic: cmp.Or(prefix, usual) + group}
	maps.Copy(want, own)
	maps.Copy(want, configs)
	p := &RetryPlan{Group: group, Queue: want[config.DeadLetterTopic], Set: want, Warnings: []string{}}
	maps.DeleteFunc(p.Set, func(name, value string) bool { return own[name] == value })
	switch why := cluster.CheckTopicName(p.Queue); {
	case why != "":
		return nil, fail(ErrInvalid, "name another dead-letter topic: %s", why)
	case !strings.HasPrefix(p.Queue, prefix):
		return nil, fail(ErrInvalid, "the name of a dead-letter topic must start with %q (%s)", prefix, config.DeadLetterPrefix)
	case !prefixKnown && !strings.HasPrefix(p.Queue, usual):
		p.Warnings = append(p.Warnings, fmt.Sprintf("the group stalls unless %s, which you may not read, allows the name %s",
			config.DeadLetterPrefix, p.Queue))
	}
	losses := GroupLosses(have, ConfigChange{Set: p.Set})
	for _, name := range sortedKeys(losses) {
		p.Warnings = append(p.Warnings, name+": "+losses[name])
	}
	if len(p.Set) > 0 {
		if err := c.CheckConfigChange(ctx, GroupConfigs, group, ConfigChange{Set: p.Set}); err != nil {
			return nil, err
		}
	}
	return p, c.planQueue(ctx, p)
}

func (c *Client) planQueue(ctx context.Context, p *RetryPlan) error {
	configs, err := c.TopicConfigs(ctx, p.Queue)
	values := ValuesOf(configs)
	switch {
	case isNotFound(err):
		p.CreatesQueue = true
		if err := c.CheckNewTopic(ctx, p.newQueue()); err != nil {
			return fmt.Errorf("cannot create topic %q: %w", p.Queue, err)
		}
	case err != nil:
		return err
	case compacts(configs):
		return fail(ErrConflict, "topic %q is compacted, so it would lose letters; name another dead-letter topic", p.Queue)
	default:
		p.EnablesQueue = config.CanonicalValue(values[config.DeadLetterEnable]) != "true"
	}
	return nil
}

func compacts(topic []Config) bool {
	return strings.Contains(ValuesOf(topic)["cleanup.policy"], "compact")
}

// SetUpRetries applies a plan. The topic comes first, since a group stalls if it cannot write its letters.
func (c *Client) SetUpRetries(ctx context.Context, p *RetryPlan) (err error) {
	if p.CreatesQueue {
		_, err = c.CreateTopic(ctx, p.newQueue())
	}
	if p.EnablesQueue || errors.Is(err, kerr.TopicAlreadyExists) {
		err = c.AlterTopic(ctx, p.Queue, ConfigChange{Set: p.newQueue().Configs})
	}
	if err != nil || len(p.Set) == 0 {
		return err
	}
	return c.AlterConfigs(ctx, GroupConfigs, p.Group, ConfigChange{Set: p.Set})
}
