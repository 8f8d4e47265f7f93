package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// RetryPlan gives a share group a backoff and a dead-letter topic.
type RetryPlan struct {
	Group string `json:"group"`
	Queue string `json:"dead_letter_topic"`
	// CreatesQueue is set if the dead-letter topic must be created, and EnablesQueue if it exists but does not accept
	// letters yet.
	CreatesQueue bool `json:"creates_topic"`
	EnablesQueue bool `json:"enables_topic"`
	// TopicSet has the size limits of an existing topic that are raised, so that letters fit.
	TopicSet map[string]string `json:"topic_set,omitempty"`
	// Set has the group configs that change.
	Set      map[string]string `json:"set"`
	Warnings []string          `json:"warnings"`
}

// Done reports whether there is nothing to change.
func (p *RetryPlan) Done() bool {
	return !p.CreatesQueue && !p.EnablesQueue && len(p.Set)+len(p.TopicSet) == 0
}

func (p *RetryPlan) newQueue() NewTopic {
	return NewTopic{Name: p.Queue, Configs: map[string]string{config.DeadLetterEnable: "true", "cleanup.policy": "delete",
		maxMessageBytes: strconv.Itoa(largestLetter)}}
}

// TopicChange returns the change to a dead-letter topic that exists.
func (p *RetryPlan) TopicChange() ConfigChange {
	return ConfigChange{Set: config.Merge(p.TopicSet, map[string]string{config.DeadLetterEnable: "true"})}
}

// PlanRetries plans to set some configs of a group, which need not exist. Where neither they nor the group have a value, it
// chooses a backoff of 10 seconds, letters with copies and headers, and a topic that is named after the group.
func (svc *DeadLetterService) PlanRetries(ctx context.Context, group string, configs map[string]string) (*RetryPlan, error) {
	configs, err := plainValues(configs)
	if err != nil {
		return nil, err
	}
	have, err := svc.client.Configs.OfResource(ctx, GroupConfigs, group)
	if err != nil {
		return nil, err
	}
	if g, err := svc.client.Groups.Find(ctx, group); err == nil && g.Type != "share" {
		return nil, fail(ErrConflict, "group %q is a %s group; only share groups have retries and dead letters", group, g.Type)
	}
	own := map[string]string{}
	for _, x := range have {
		if x.Source == GroupConfigs.Source && deref(x.Value) != "" {
			own[x.Name] = *x.Value
		}
	}
	status, err := svc.status(ctx, group, "")
	if err != nil {
		return nil, err
	}
	prefix, prefixKnown := status.Prefix, true
	if status.MaxBytes == 0 {
		prefix, prefixKnown = svc.queuePrefix(ctx)
	}
	want := map[string]string{config.RetryBackoff: "10000", config.DeadLetterCopy: "true", config.DeadLetterTopic: cmp.Or(prefix, usualQueuePrefix()) + group}
	maps.Copy(want, own)
	maps.Copy(want, configs)
	copies := config.CanonicalValue(want[config.DeadLetterCopy]) == "true"
	if copies && status.Headers {
		want[config.DeadLetterHeaders] = cmp.Or(want[config.DeadLetterHeaders], "true")
	}
	p := &RetryPlan{Group: group, Queue: want[config.DeadLetterTopic], Set: want, Warnings: []string{}}
	maps.DeleteFunc(p.Set, func(name, value string) bool { return own[name] == value })
	existing, errQueue := svc.client.Configs.OfTopic(ctx, p.Queue)
	warning, err := checkQueue(p.Queue, ValuesOf(existing), prefix, prefixKnown)
	if err != nil {
		return nil, err
	}
	if warning != "" {
		p.Warnings = append(p.Warnings, warning)
	}
	if old := own[config.DeadLetterTopic]; old != "" && old != p.Queue {
		p.Warnings = append(p.Warnings, fmt.Sprintf("earlier letters stay in topic %s; name it to list or resend them", old))
	}
	losses := GroupLosses(have, ConfigChange{Set: p.Set})
	for _, name := range sortedKeys(losses) {
		p.Warnings = append(p.Warnings, name+": "+losses[name])
	}
	if len(p.Set) > 0 {
		if err := svc.client.Configs.CheckAlter(ctx, GroupConfigs, group, ConfigChange{Set: p.Set}); err != nil {
			return nil, err
		}
	}
	need := letterOverhead + int64(len(group))
	if copies {
		need += svc.largestSource(ctx, group)
	}
	if status.MaxBytes > 0 && need > status.MaxBytes {
		p.Warnings = append(p.Warnings, fmt.Sprintf("letters will lack the key and value of records above %s, the nodes' limit", term.SizeText(status.MaxBytes)))
	}
	p.CreatesQueue = isNotFound(errQueue)
	switch {
	case p.CreatesQueue:
		if refusal := svc.client.Topics.CheckCreate(ctx, p.newQueue()); refusal != nil {
			err = fmt.Errorf("cannot create topic %q: %w", p.Queue, refusal)
		}
	case errQueue != nil:
		err = errQueue
	default:
		err = svc.planRepair(ctx, p, existing, min(need, largestLetter))
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, fail(err, "you may not set up topic %q (TOPIC_AUTHORIZATION_FAILED); ask an administrator to give your team "+
			"its dead-letter topics, or for Create, AlterConfigs and Read on this one", p.Queue)
	}
	return p, err
}

func usualQueuePrefix() string { return config.Default().Groups.Share.DeadLetterPrefix }

// queuePrefix returns the required prefix of dead-letter topic names. known is false if the broker config is unreadable, as
// it is for a team's owner.
func (svc *DeadLetterService) queuePrefix(ctx context.Context) (prefix string, known bool) {
	if svc.client.Access.DeniesOnCluster(ctx, acl.DescribeConfigs) {
		return "", false
	}
	node, _ := svc.client.Configs.OfNode(ctx, AllNodes)
	prefix, known = ValuesOf(node)[config.DeadLetterPrefix]
	return prefix, known
}

// checkQueue returns an error if enabling a topic would not make it fit for dead letters, and a warning if that is unknown.
func checkQueue(queue string, configs map[string]string, prefix string, prefixKnown bool) (warning string, err error) {
	switch why := cluster.CheckTopicName(queue); {
	case why != "":
		return "", fail(ErrInvalid, "name another dead-letter topic: %s", why)
	case !strings.HasPrefix(queue, prefix):
		return "", fail(ErrInvalid, "the name of a dead-letter topic must start with %q (%s), or the group stalls", prefix, config.DeadLetterPrefix)
	case strings.HasSuffix(queue, LedgerSuffix):
		return "", fail(ErrInvalid, "resend uses the names that end with %q; name another dead-letter topic", LedgerSuffix)
	case strings.Contains(configs["cleanup.policy"], "compact"):
		return "", fail(ErrConflict, "topic %q is compacted, so it would lose letters; set its cleanup.policy=delete, or name another dead-letter topic", queue)
	case !prefixKnown && !strings.HasPrefix(queue, usualQueuePrefix()):
		return fmt.Sprintf("the group stalls unless %s, which you may not read, allows the name %s", config.DeadLetterPrefix, queue), nil
	}
	return "", nil
}

// QueueWarning says why a topic with these configs may refuse or lose dead letters, or returns "".
func (svc *DeadLetterService) QueueWarning(ctx context.Context, queue string, configs map[string]string) string {
	prefix, known := svc.queuePrefix(ctx)
	warning, err := checkQueue(queue, configs, prefix, known)
	switch {
	case err != nil:
		return err.Error()
	case !acceptsLetters(configs):
		return stallWarning(queue)
	}
	return warning
}

func stallWarning(queue string) string {
	return fmt.Sprintf("the group stalls if topic %s is missing or lacks %s=true", queue, config.DeadLetterEnable)
}

// TopicWarnings returns a QueueWarning for each group whose letters a topic may refuse or lose after a change. A nil change
// stands for the topic's deletion. Groups and topics whose configs cannot be read get no warning.
func (svc *DeadLetterService) TopicWarnings(ctx context.Context, topic string, change *ConfigChange) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	have, err := svc.client.Configs.ofTopicIfAllowed(ctx, topic)
	likelyQueue := acceptsLetters(ValuesOf(have)) || strings.HasPrefix(topic, usualQueuePrefix())
	if err != nil || !likelyQueue { // spares ordinary topics a request per group
		return nil
	}
	var after map[string]string
	if change != nil {
		after = config.Merge(ValuesOf(have), change.Set)
		for _, name := range change.Delete {
			delete(after, name)
		}
	}
	warning := svc.QueueWarning(ctx, topic, after)
	if warning == "" {
		return nil
	}
	for _, group := range svc.configuredGroups(ctx) {
		configs, _ := svc.client.Configs.OfResource(ctx, GroupConfigs, group)
		if ValuesOf(configs)[config.DeadLetterTopic] == topic {
			warnings = append(warnings, fmt.Sprintf("dead letters of group %q: %s", group, warning))
		}
	}
	return warnings
}

func acceptsLetters(topic map[string]string) bool {
	return config.CanonicalValue(topic[config.DeadLetterEnable]) == "true"
}

func compacts(topic []Config) bool {
	return strings.Contains(ValuesOf(topic)["cleanup.policy"], "compact")
}

// SetUpRetries applies a plan. The topic comes first, since a group stalls if it cannot write its letters.
func (svc *DeadLetterService) SetUpRetries(ctx context.Context, p *RetryPlan) (err error) {
	if p.CreatesQueue {
		_, err = svc.client.Topics.Create(ctx, p.newQueue())
	}
	if p.EnablesQueue || len(p.TopicSet) > 0 || errors.Is(err, kerr.TopicAlreadyExists) {
		err = svc.client.Configs.AlterTopic(ctx, p.Queue, p.TopicChange())
	}
	if err != nil || len(p.Set) == 0 {
		return err
	}
	return svc.client.Configs.Alter(ctx, GroupConfigs, p.Group, ConfigChange{Set: p.Set})
}

// configuredGroups returns the groups that have configs. If the user may not list those, it returns the share groups whose
// configs are readable.
func (svc *DeadLetterService) configuredGroups(ctx context.Context) (groups []string) {
	if !svc.client.Access.DeniesOnCluster(ctx, acl.DescribeConfigs) {
		if names, err := svc.client.Configs.ConfiguredNames(ctx, GroupConfigs); err == nil {
			return names
		}
	}
	visible, _ := svc.client.Groups.List(ctx)
	for _, g := range svc.client.Groups.permitted(ctx, acl.DescribeConfigs, visible...) {
		if g.Type == "share" {
			groups = append(groups, g.Name)
		}
	}
	return groups
}
