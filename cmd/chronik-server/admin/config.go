package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/protocol/config"
)

// Config is the effective value of a config. Value is nil if it is unset or sensitive.
type Config struct {
	Name  string  `json:"name"`
	Value *string `json:"value"`
	// Source is where the value was set: topic, group, subscription, node, cluster, static or default.
	Source    string `json:"source"`
	ReadOnly  bool   `json:"read_only"`
	Sensitive bool   `json:"sensitive"`
	// Readable is the value with a unit, such as 7d, if that is easier to read.
	Readable string `json:"readable,omitempty"`
	// Description is set only by SearchTopic, SearchNode and OfResource.
	Description string `json:"description,omitempty"`
	// Overridden is the value that is set for the node, if the cluster uses another one.
	Overridden *string `json:"overridden,omitempty"`

	synonyms []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym // of a broker config, by precedence
}

// ConfigChange sets some configs, and removes the overrides of others. Values may have units; see config.Plain.
type ConfigChange = admincall.ConfigChange

// AllNodes stands for the whole cluster in place of a node id.
const AllNodes = -1

var sources = map[kmsg.ConfigSource]string{
	kmsg.ConfigSourceDynamicTopicConfig:         "topic",
	kmsg.ConfigSourceDynamicBrokerConfig:        "node",
	kmsg.ConfigSourceDynamicDefaultBrokerConfig: "cluster",
	kmsg.ConfigSourceStaticBrokerConfig:         "static",
	kmsg.ConfigSourceGroupConfig:                GroupConfigs.Source,
	kmsg.ConfigSourceClientMetricsConfig:        ClientMetrics.Source,
}

func describeConfigs(ctx context.Context, via kmsg.Requestor, kind kmsg.ConfigResourceType,
	name string) ([]Config, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	req.IncludeSynonyms = kind == kmsg.ConfigResourceTypeBroker
	resp, err := req.RequestWith(ctx, via)
	if err != nil {
		return nil, err
	}
	out := []Config{}
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			return nil, explain(kerr.ErrorForCode(r.ErrorCode), deref(r.ErrorMessage))
		}
		for _, x := range r.Configs {
			out = append(out, Config{x.Name, x.Value, cmp.Or(sources[x.Source], "default"), x.ReadOnly, x.IsSensitive,
				config.Readable(x.Name, deref(x.Value)), deref(x.Documentation), overridden(&x), x.ConfigSynonyms})
		}
	}
	slices.SortFunc(out, func(a, b Config) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// overridden returns the node's own value if the cluster overrides it, or nil. The server then lists the cluster's value
// as a first, static synonym, followed by the node's under the same name.
func overridden(x *kmsg.DescribeConfigsResponseResourceConfig) *string {
	staticFirst := len(x.ConfigSynonyms) > 0 && x.ConfigSynonyms[0].Source == kmsg.ConfigSourceStaticBrokerConfig
	if !staticFirst || !config.IsAgreed(x.Name) {
		return nil
	}
	for _, s := range x.ConfigSynonyms[1:] {
		if s.Name == x.Name && s.Source != kmsg.ConfigSourceDefaultConfig && deref(s.Value) != deref(x.Value) {
			return s.Value
		}
	}
	return nil
}

// OfTopic returns all configs of a topic, sorted by name.
func (svc *ConfigService) OfTopic(ctx context.Context, name string) ([]Config, error) {
	return topicConfigs(ctx, svc.client.kafka, name)
}

func topicConfigs(ctx context.Context, via kmsg.Requestor, name string) ([]Config, error) {
	out, err := describeConfigs(ctx, via, kmsg.ConfigResourceTypeTopic, name)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return nil, fail(ErrNotFound, "topic %q does not exist", name)
	case err != nil:
		return nil, fmt.Errorf("cannot read the configs of topic %q: %w", name, err)
	}
	return out, nil
}

// node checks that a node is running. For AllNodes it returns the running node with the lowest id.
func (c *Client) node(ctx context.Context, id int32) (int32, error) {
	nodes, err := c.adm.ListBrokers(ctx)
	if err != nil {
		return 0, fmt.Errorf("cannot fetch metadata: %w", err)
	}
	ids := nodes.NodeIDs()
	if id == AllNodes && len(ids) > 0 {
		return ids[0], nil
	}
	if !slices.Contains(ids, id) {
		return 0, fail(ErrNotFound, "node %d is not running; the running nodes are %v", id, ids)
	}
	return id, nil
}

// OfNode returns all configs of a node, sorted by name. For AllNodes it asks the node with the lowest id.
func (svc *ConfigService) OfNode(ctx context.Context, id int32) ([]Config, error) {
	return svc.ofNode(ctx, svc.client.kafka, id)
}

func (svc *ConfigService) ofNode(ctx context.Context, via kmsg.Requestor, id int32) ([]Config, error) {
	id, err := svc.client.node(ctx, id)
	if err != nil {
		return nil, err
	}
	out, err := describeConfigs(ctx, via, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id)))
	if err != nil {
		return nil, fmt.Errorf("cannot read the configs of node %d: %w", id, err)
	}
	return out, nil
}

func operations(x ConfigChange) (out []kadm.AlterConfig) {
	for _, name := range sortedKeys(x.Set) {
		out = append(out, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: new(x.Set[name])})
	}
	for _, name := range x.Delete {
		out = append(out, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return out
}

// visible reports whether configs show the change, which was made at the given source.
func visible(x ConfigChange, configs []Config, source string) bool {
	missing := maps.Clone(x.Set)
	maps.DeleteFunc(missing, func(name, _ string) bool { return reloadsStore(name) })
	for _, c := range configs {
		if c.Source != source {
			continue
		}
		if value, ok := x.Set[c.Name]; ok && (c.Sensitive || deref(cmp.Or(c.Overridden, c.Value)) == value) {
			delete(missing, c.Name)
		} else if slices.Contains(x.Delete, c.Name) {
			return false
		}
	}
	return len(missing) == 0
}

// reloadsStore reports whether setting a config only reloads a listener's key store or trust store, so that it never becomes
// visible.
func reloadsStore(name string) bool {
	return strings.HasPrefix(name, "listener.name.") &&
		(strings.Contains(name, ".ssl.key") || strings.Contains(name, ".ssl.truststore."))
}

func alterError(results kadm.AlterConfigsResponses, err error) error {
	for _, r := range results {
		err = cmp.Or(err, explain(r.Err, r.ErrMessage))
	}
	return err
}

func topicAlterError(name string, err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fail(ErrNotFound, "topic %q does not exist", name)
	}
	return fmt.Errorf("cannot alter topic %q: %w", name, err)
}

// CheckChanges returns why the cluster would refuse one of the changes by itself, or nil.
func (svc *ConfigService) CheckChanges(ctx context.Context, x Changes) (err error) {
	for _, name := range sortedKeys(x.Topics) {
		change := x.Topics[name]
		if change.Set, err = plainValues(change.Set); err != nil {
			return err
		}
		if err := svc.CheckAlterTopic(ctx, name, change); err != nil {
			return topicAlterError(name, err)
		}
	}
	for id, change := range x.Nodes {
		if change.Set, err = plainValues(change.Set); err != nil {
			return err
		}
		if err := svc.alterBrokers(ctx, id, change, svc.client.adm.ValidateAlterBrokerConfigs); err != nil {
			return err
		}
	}
	return nil
}

// alterBrokers sends a change for one node or AllNodes.
func (svc *ConfigService) alterBrokers(ctx context.Context, id int32, change ConfigChange,
	send func(context.Context, []kadm.AlterConfig, ...int32) (kadm.AlterConfigsResponses, error)) error {
	var ids []int32
	if id != AllNodes {
		if _, err := svc.client.node(ctx, id); err != nil {
			return err
		}
		ids = []int32{id}
	}
	if err := alterError(send(ctx, operations(change), ids...)); err != nil {
		return fmt.Errorf("cannot alter configs: %w", err)
	}
	return nil
}

// AlterTopic changes configs of a topic, all or none.
func (svc *ConfigService) AlterTopic(ctx context.Context, name string, change ConfigChange) (err error) {
	if change.Set, err = plainValues(change.Set); err != nil {
		return err
	}
	if err := alterError(svc.client.adm.AlterTopicConfigs(ctx, operations(change), name)); err != nil {
		return topicAlterError(name, err)
	}
	svc.client.awaitNodes(ctx, func(ctx context.Context, node *kgo.Broker) (bool, error) {
		configs, err := describeConfigs(ctx, node, kmsg.ConfigResourceTypeTopic, name)
		return visible(change, configs, "topic"), err
	})
	return nil
}

// AlterNode changes configs of one node or of AllNodes, all or none.
func (svc *ConfigService) AlterNode(ctx context.Context, id int32, change ConfigChange) (err error) {
	if change.Set, err = plainValues(change.Set); err != nil {
		return err
	}
	if err := svc.alterBrokers(ctx, id, change, svc.client.adm.AlterBrokerConfigs); err != nil {
		return err
	}
	svc.client.awaitNodes(ctx, func(ctx context.Context, node *kgo.Broker) (bool, error) {
		if id != AllNodes {
			configs, err := describeConfigs(ctx, svc.client.kafka, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id)))
			return visible(change, configs, "node"), err
		}
		configs, err := describeConfigs(ctx, node, kmsg.ConfigResourceTypeBroker, "")
		return visible(change, configs, "cluster"), err
	})
	return nil
}
