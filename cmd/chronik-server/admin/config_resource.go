package admin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/config"
	"chronik/protocol/version"
)

// ConfigKind is a type of resource that exists as soon as it has a config.
type ConfigKind struct {
	// Noun names the type in messages.
	Noun string
	// Source is the Config.Source of the values that were set for the resource.
	Source string

	resource kmsg.ConfigResourceType
}

// The kinds of resources. A group can have configs before it exists.
var (
	GroupConfigs  = ConfigKind{"group", "group", kmsg.ConfigResourceTypeGroupConfig}
	ClientMetrics = ConfigKind{"subscription", "subscription", kmsg.ConfigResourceTypeClientMetrics}
)

// DeliveryLimit is the group config that limits the deliveries of a record.
const DeliveryLimit = "share.delivery.count.limit"

// ConfiguredNames returns the sorted names of the resources that have configs of their own.
func (svc *ConfigService) ConfiguredNames(ctx context.Context, kind ConfigKind) ([]string, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kind.resource)}
	resp, err := req.RequestWith(ctx, svc.client.toCluster())
	switch {
	case err != nil && !svc.client.lacksAPI(ctx, req):
	case err != nil, resp.Version == 0 && kind != ClientMetrics: // version 0 ignores the type
		err = fail(kerr.UnsupportedVersion, "the cluster must run Chronik, or Apache Kafka 4.1 or later")
	default:
		err = responseError(resp.ErrorCode, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list the %ss that have configs: %w", kind.Noun, err)
	}
	names := []string{}
	for _, r := range resp.ConfigResources {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return names, nil
}

// lacksAPI reports whether the cluster is known not to have the API of a request.
func (c *Client) lacksAPI(ctx context.Context, req kmsg.Request) bool {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "chronik", version.Number
	resp, err := versions.RequestWith(ctx, c.toCluster())
	return err == nil && resp.ErrorCode == 0 &&
		!slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == req.Key() })
}

// OfResource returns all configs of a resource, with descriptions, sorted by name.
func (svc *ConfigService) OfResource(ctx context.Context, kind ConfigKind, name string) ([]Config, error) {
	out, err := describeConfigs(ctx, documented{svc.client.kafka}, kind.resource, name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the configs of %s %q: %w", kind.Noun, name, err)
	}
	if kind != GroupConfigs {
		return out, nil
	}
	// Nodes list the configs that Kafka lacks only where they are set.
	if chronik, _ := svc.client.Cluster.RunsChronik(ctx); chronik {
		extra := map[string]string{config.RetryBackoff: "", config.RetryBackoffMax: "", config.DeadLetterHeaders: ""}
		for _, d := range config.DescribeGroup(extra, config.Default()) {
			listed := slices.ContainsFunc(out, func(x Config) bool { return x.Name == d.Name })
			if d.Source == config.SourceDynamicGroup && !listed {
				fallback := d.Synonyms[len(d.Synonyms)-1].Value
				out = append(out, Config{Name: d.Name, Value: fallback, Source: "default", Description: d.Doc,
					Readable: config.Readable(d.Name, deref(fallback))})
			}
		}
		slices.SortFunc(out, func(a, b Config) int { return cmp.Compare(a.Name, b.Name) })
	}
	return out, nil
}

// CheckAlter returns why the cluster would refuse Alter, or nil.
func (svc *ConfigService) CheckAlter(ctx context.Context, kind ConfigKind, name string, change ConfigChange) (err error) {
	if change.Set, err = plainValues(change.Set); err != nil {
		return err
	}
	return svc.alterResource(ctx, kind, name, change, true)
}

// Alter changes configs of a resource, all or none.
func (svc *ConfigService) Alter(ctx context.Context, kind ConfigKind, name string, change ConfigChange) (err error) {
	if change.Set, err = plainValues(change.Set); err != nil {
		return err
	}
	if err := svc.alterResource(ctx, kind, name, change, false); err != nil {
		return err
	}
	svc.client.awaitNodes(ctx, func(ctx context.Context, node *kgo.Broker) (bool, error) {
		configs, err := describeConfigs(ctx, node, kind.resource, name)
		return visible(change, configs, kind.Source), err
	})
	return nil
}

func (svc *ConfigService) alterResource(ctx context.Context, kind ConfigKind, name string, change ConfigChange, validateOnly bool,
) error {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind.resource, ResourceName: name}
	for _, key := range sortedKeys(change.Set) {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: new(change.Set[key])})
	}
	for _, key := range change.Delete {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = []kmsg.IncrementalAlterConfigsRequestResource{r}, validateOnly
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err == nil {
		for _, result := range resp.Resources {
			err = cmp.Or(err, responseError(result.ErrorCode, result.ErrorMessage))
		}
	}
	if err != nil {
		return fmt.Errorf("cannot alter the configs of %s %q: %w", kind.Noun, name, err)
	}
	return nil
}

// GroupWarnings returns GroupLosses, and the QueueWarning of a dead-letter topic that the change names.
func (svc *ConfigService) GroupWarnings(ctx context.Context, have []Config, change ConfigChange) map[string]string {
	warnings := GroupLosses(have, change)
	if queue := strings.TrimSpace(change.Set[config.DeadLetterTopic]); queue != "" {
		configs, _ := svc.ofTopicIfAllowed(ctx, queue) // the warning covers a missing or unreadable topic
		if text := svc.client.DeadLetters.QueueWarning(ctx, queue, ValuesOf(configs)); text != "" {
			warnings[config.DeadLetterTopic] = text
		}
	}
	return warnings
}

// lookback returns how far in the past a value of share.auto.offset.reset starts reading.
func lookback(reset string) time.Duration {
	if reset == config.EarliestReset {
		return math.MaxInt64
	}
	d, _ := config.ResetDuration(reset) // 0 for latest
	return d
}

// GroupLosses returns a warning, keyed by config name, for each part of a change that would make a share group discard
// records that it now keeps, or deliver aborted ones. have is the result of ConfigService.OfResource. Other kinds of
// resources get no warnings.
func GroupLosses(have []Config, change ConfigChange) (warnings map[string]string) {
	warnings = map[string]string{}
	for _, x := range have {
		before := config.CanonicalValue(deref(x.Value))
		text, set := change.Set[x.Name]
		text, _ = config.Plain(x.Name, strings.TrimSpace(text)) // the cluster refuses an invalid value
		after := config.CanonicalValue(text)
		removed := x.Source == GroupConfigs.Source && slices.Contains(change.Delete, x.Name)
		from, _ := strconv.Atoi(before)
		to, _ := strconv.Atoi(after) // 0 for the default, which may be lower
		switch {
		case !set && !removed:
		case x.Name == config.DeadLetterTopic && before != "" && after == "":
			warnings[x.Name] = "failed records will be dropped without a dead letter, as will letters that are not written yet"
		case x.Name == config.DeadLetterCopy && before == "true" && after != "true":
			warnings[x.Name] = "dead letters will lack the key and value, which are then lost when the record expires"
		case x.Name == DeliveryLimit && to < from:
			warnings[x.Name] = "records may be given up after fewer deliveries, also those that are being retried"
		case x.Name == config.RetryBackoff && from > 0 && to == 0:
			warnings[x.Name] = "failing records, also those that are waiting, will use up their deliveries at once"
		case x.Name == "share.auto.offset.reset" && lookback(text) < lookback(deref(x.Value)):
			warnings[x.Name] = "the group will skip older records of the partitions that it has not begun to read"
		case x.Name == "share.isolation.level" && before == "read_committed" && after != before:
			warnings[x.Name] = "the group will get the records of open and aborted transactions"
		}
	}
	return warnings
}

// loggerConfigs is the kind of a node's loggers. They are not stored.
var loggerConfigs = ConfigKind{Noun: "node", resource: kmsg.ConfigResourceTypeBrokerLogger}

const rootLogger = "root"

// LogLevel is the level of a node's log, or why it could not be read or set.
type LogLevel struct {
	Node  int32  `json:"node"`
	Level string `json:"level"`
	Error string `json:"error,omitempty"`
}

// LogLevels returns the log level of one running node or of AllNodes. Unless level is empty, it first sets the level, which
// lasts until the node restarts.
func (svc *NodeService) LogLevels(ctx context.Context, id int32, level string) ([]LogLevel, error) {
	nodes, err := svc.client.adm.ListBrokers(ctx)
	ids := nodes.NodeIDs()
	if err == nil && id != AllNodes {
		ids = []int32{id}
		_, err = svc.client.node(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	out := make([]LogLevel, len(ids))
	parallel(len(ids), concurrency, func(i int) {
		now, err := svc.logLevel(ctx, strconv.Itoa(int(ids[i])), level)
		out[i] = LogLevel{Node: ids[i], Level: now}
		if err != nil {
			out[i].Error = err.Error()
		}
	})
	return out, nil
}

func (svc *NodeService) logLevel(ctx context.Context, node, level string) (string, error) {
	if level != "" {
		change := ConfigChange{Set: map[string]string{rootLogger: level}}
		if err := svc.client.Configs.alterResource(ctx, loggerConfigs, node, change, false); err != nil {
			return "", err
		}
	}
	configs, err := describeConfigs(ctx, svc.client.kafka, loggerConfigs.resource, node)
	return ValuesOf(configs)[rootLogger], err
}
