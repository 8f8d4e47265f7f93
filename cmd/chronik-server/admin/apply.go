package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/sasl"
)

// OfCluster returns the cluster-wide dynamic broker configs, including those that a node overrides.
func (svc *ConfigService) OfCluster(ctx context.Context) ([]Config, error) {
	out, err := describeConfigs(ctx, svc.client.kafka, kmsg.ConfigResourceTypeBroker, "")
	if err != nil {
		return nil, fmt.Errorf("cannot read the cluster's configs: %w", err)
	}
	return out, nil
}

// PasswordCheck returns a function that reports whether all credentials of a user match a password. It compares hashes
// instead of logging in. Apache Kafka reveals no hashes, and Chronik only to administrators over TLS.
func (svc *UserService) PasswordCheck(ctx context.Context) (func(user, password string) bool, error) {
	export, err := extension.Do(ctx, svc.client.toCluster(), admincall.ExportUsers, extension.None{})
	if err != nil {
		return nil, err
	}
	return func(user, password string) bool {
		stored := export.Users[user]
		return len(stored) > 0 && !slices.ContainsFunc(stored, func(x sasl.Credential) bool { return !x.Matches(password) })
	}, nil
}

// ReplacePassword changes the password of a user that List has returned, and keeps their mechanisms.
func (svc *UserService) ReplacePassword(ctx context.Context, u User, password string) error {
	_, err := svc.SetPassword(ctx, u.Name, password, u.hashes, sasl.MinIterations)
	return err
}

// FoundTopic is a topic, or why it cannot be described.
type FoundTopic struct {
	Topic
	Err error
}

// Find returns the named topics, or all that the user may see, with their mirrors but without sizes. It omits a
// name only if the cluster says that there is no such topic.
func (svc *TopicService) Find(ctx context.Context, names ...string) (map[string]FoundTopic, error) {
	// Not with Metadata, which fails as a whole if one topic is forbidden.
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch metadata: %w", err)
	}
	out, mirrors := map[string]FoundTopic{}, svc.client.Links.Mirrors(ctx, "")
	var moves []Reassignment // without them, a replica that is being replaced counts twice
	if !svc.client.Access.DeniesOnCluster(ctx, acl.Describe) {
		moves, _ = svc.client.Replicas.Reassignments(ctx, nil)
	}
	leaving := map[TopicPartition]int{}
	for _, m := range moves {
		leaving[m.TopicPartition] = len(m.Removing)
	}
	for _, t := range resp.Topics {
		name := deref(t.Topic)
		found := Topic{Name: name, Internal: t.IsInternal, PartitionCount: len(t.Partitions), SizeBytes: -1, Records: -1,
			Mirror: mirrors[name]}
		for _, p := range t.Partitions {
			found.ReplicationFactor = max(found.ReplicationFactor, len(p.Replicas)-leaving[TopicPartition{name, p.Partition}])
		}
		if t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			out[name] = FoundTopic{found, kerr.ErrorForCode(t.ErrorCode)}
		}
	}
	return out, nil
}

// RunsChronik reports whether the cluster is Chronik. The result is meaningless after an error.
func (svc *ClusterService) RunsChronik(ctx context.Context) (bool, error) {
	var v NodeVersion
	id, err := svc.client.node(ctx, AllNodes)
	if err == nil {
		v, err = svc.client.Nodes.Version(ctx, id)
	}
	if err != nil {
		return false, fmt.Errorf("cannot tell whether the cluster runs Chronik: %w", err)
	}
	return v.Chronik, nil
}

// Hidden returns the sorted names of the topics that a listing has omitted because the user may not describe them.
// They show in the nodes' log directories. After an error, there may be more.
func (svc *TopicService) Hidden(ctx context.Context, listed map[string]FoundTopic) ([]string, error) {
	nodes, err := svc.client.adm.DescribeAllLogDirs(ctx, nil)
	if err != nil {
		err = fmt.Errorf("cannot list log directories to find hidden topics (needs Describe on the cluster): %w", err)
	}
	others := map[string]bool{}
	for _, dirs := range nodes {
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			if _, visible := listed[p.Topic]; !visible && !cluster.InternalName(p.Topic) {
				others[p.Topic] = true
			}
		})
	}
	if len(others) == 0 {
		return nil, err
	}
	found, errFind := svc.Find(ctx, sortedKeys(others)...) // some may be new, or deleted
	maps.DeleteFunc(found, func(_ string, t FoundTopic) bool { return !errors.Is(t.Err, kerr.TopicAuthorizationFailed) })
	return sortedKeys(found), cmp.Or(err, errFind)
}

// CheckCreate returns why the cluster would refuse a topic, or nil.
func (svc *TopicService) CheckCreate(ctx context.Context, t NewTopic) error {
	configs, err := t.plainConfigs()
	if err != nil {
		return err
	}
	r, err := svc.client.adm.ValidateCreateTopics(ctx, cmp.Or(t.Partitions, -1), cmp.Or(t.ReplicationFactor, -1), configs, t.Name)
	return cmp.Or(err, explain(r[t.Name].Err, r[t.Name].ErrMessage))
}

// CheckAlterTopic returns why the cluster would refuse a change of configs, or nil. Values must not have units.
func (svc *ConfigService) CheckAlterTopic(ctx context.Context, name string, change ConfigChange) error {
	return alterError(svc.client.adm.ValidateAlterTopicConfigs(ctx, operations(change), name))
}
