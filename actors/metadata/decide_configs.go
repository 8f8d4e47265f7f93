package metadata

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func groupID(i int32) wal.GroupID { return wal.GroupID(i) }

func (d *decider) alterConfigs(c *message.AlterConfigs) decision {
	res := message.AlterResults{}
	oldBytes := 0
	for i := range c.Resources {
		r := &c.Resources[i]
		before := storedConfigs(d.im, r)
		code, text := d.alter(r)
		result := message.AlterResult{Type: r.Type, Name: r.Name, Code: code, Message: text}
		if d.im.AtLeast(cluster.Level7) {
			result.Old = oldConfigs(r.Type, before, storedConfigs(d.im, r))
		}
		oldBytes += len(result.Old)
		if oldBytes > maxOldBytes && result.Old != "" {
			result.Old = "omitted"
		}
		res.Resources = append(res.Resources, result)
	}
	return decision{body: res}
}

// opDelete is the one operation that needs no value.
const opDelete = config.OpDelete

func (d *decider) alter(r *message.AlterResource) (kerror.Code, string) {
	old := storedConfigs(d.im, r)
	switch r.Type {
	case resourceTopic:
		if r.Name == "" {
			return kerror.InvalidRequest, "Default topic resources are not allowed."
		}
		if why := cluster.CheckTopicName(r.Name); why != "" {
			return kerror.InvalidTopicException, why
		}
	case resourceBroker:
		if r.Name != "" {
			id, err := strconv.Atoi(r.Name)
			// The comparison refuses numbers in another form, such as "01": they would match no broker.
			if err != nil || d.im.Nodes[kafka.NodeID(id)] == nil || r.Name != strconv.Itoa(id) {
				return kerror.InvalidRequest, fmt.Sprintf("Unexpected broker id %q: no such broker is registered.", r.Name)
			}
		}
	case resourceGroup:
		if r.Name == "" {
			return kerror.InvalidRequest, "Default group resources are not allowed."
		}
	case resourceClientMetrics:
		if r.Name == "" {
			return kerror.InvalidRequest, "Subscription name can't be empty"
		}
	default:
		return kerror.InvalidRequest, fmt.Sprintf("Unsupported resource type %d: supported types are topic (2), "+
			"broker (4), client metrics (16) and group (32).", r.Type)
	}
	next := map[string]string{}
	maps.Copy(next, old)
	if r.Replace {
		for _, op := range r.Ops {
			delete(next, op.Key)
		}
		next = config.Guarded(kmsg.ConfigResourceType(r.Type), next)
	}
	for _, op := range r.Ops {
		if code, text := checkOperation(r.Type, &op); code != kerror.None {
			return code, text
		}
		var err error
		if next, err = d.change(r.Type, next, &op); err != nil {
			return kerror.InvalidConfig, err.Error()
		}
	}
	needs := config.Needs(kmsg.ConfigResourceType(r.Type), next)
	if err := requireLevels(d.im, slices.DeleteFunc(slices.Clone(needs), needsAutopilot)); err != nil {
		return kerror.UnsupportedVersion, err.Error()
	}
	err := cmp.Or(d.validateConfigs(r, old, next), requireLevels(d.im, needs))
	wrong := (*config.RequestError)(nil)
	// For broker configs, Apache Kafka always has this code (KAFKA-13609).
	if errors.As(err, &wrong) || err != nil && r.Type == resourceBroker {
		return kerror.InvalidRequest, err.Error()
	}
	if err != nil {
		return kerror.InvalidConfig, err.Error()
	}
	if r.Type == resourceTopic && d.im.Topics[r.Name] == nil { // Apache Kafka checks the configs first
		return kerror.UnknownTopicOrPartition, fmt.Sprintf("The topic '%s' does not exist.", r.Name)
	}
	if err := d.admitConfigs(r, old, next); err != nil {
		return kerror.PolicyViolation, err.Error()
	}
	add := d.add
	if r.Type == resourceBroker {
		add = func(r record) { d.changeSettings(r) }
	}
	if !maps.Equal(old, next) {
		add(record{Configs: &configsRecord{Type: r.Type, Name: r.Name, Configs: next,
			Creator: configCreator(d.im, r, old)}})
	}
	return kerror.None, ""
}

func (d *decider) validateConfigs(r *message.AlterResource, old, next map[string]string) error {
	switch r.Type {
	case resourceTopic:
		return cmp.Or(config.ValidateTopic(next, d.broker), d.validateTiering(old, next), d.im.CheckTableName(r.Name, next, nil),
			checkSchemasKept(d.im.Topics[r.Name], next), checkMirrorConfigs(d.im.Topics[r.Name], next), d.checkStoreReplication(old, next),
			d.checkTable(d.im.Topics[r.Name], next), checkInternal(d.im.Topics[r.Name] != nil && d.im.Topics[r.Name].Internal, next))
	case resourceGroup:
		return config.ValidateGroup(next, d.broker)
	case resourceClientMetrics:
		return config.ValidateClientMetrics(next)
	default:
		return cmp.Or(config.ValidateBroker(next, r.Name == "", d.broker), checkAutopilotConfigs(r.Name, next))
	}
}

// change applies one operation that checkOperation has accepted, and returns the new configs.
func (d *decider) change(resource int8, configs map[string]string, op *message.AlterConfig) (map[string]string, error) {
	// Unknown configs can be deleted too: tools that copy configs from another cluster delete those that
	// have their default value there.
	if op.Op == opDelete {
		delete(configs, op.Key)
		return configs, nil
	}
	switch resource {
	case resourceTopic:
		return config.AlterTopic(configs, op.Key, op.Op, *op.Value, d.broker)
	case resourceGroup:
		return config.AlterGroup(configs, op.Key, op.Op, *op.Value)
	case resourceClientMetrics:
		return config.AlterClientMetrics(configs, op.Key, op.Op, *op.Value)
	}
	return config.AlterBroker(configs, op.Key, op.Op, *op.Value)
}

// checkOperation refuses operations that are invalid for every config. Apache Kafka has two error codes for
// an unknown operation, since brokers check their own configs and the controller checks all others.
func checkOperation(resource int8, op *message.AlterConfig) (kerror.Code, string) {
	switch {
	case op.Value == nil && op.Op != opDelete:
		return kerror.InvalidRequest, fmt.Sprintf("Null value not supported for : %s", op.Key)
	case op.Op >= config.OpSet && op.Op <= config.OpSubtract:
		return kerror.None, ""
	case resource == resourceBroker:
		return kerror.InvalidRequest, fmt.Sprintf("Unknown operations type %d", op.Op)
	}
	return kerror.UnknownServerError, ""
}

// admitConfigs returns why a rule or the nodes' memory does not allow the new configs of a resource that exists, or nil.
func (d *decider) admitConfigs(r *message.AlterResource, old, next map[string]string) error {
	if r.Type == resourceBroker {
		return nil
	}
	if r.Type == resourceTopic {
		if err := d.admitTopicConfigs(d.im.Topics[r.Name], next); err != nil {
			return err
		}
	}
	return d.capacity.admitConfigs(d.im, configCreator(d.im, r, old), r.Name, old, next)
}
