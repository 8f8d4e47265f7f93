package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
)

// rightTimeout bounds the question whether a request is allowed.
const rightTimeout = 2 * time.Second

// Denies reports whether the user is known to lack a permission. Ask it before a request that a command can do without: a
// refusal would be logged as a warning and listed by `acl why`. Apache Kafka and older releases cannot tell.
func (svc *AccessService) Denies(ctx context.Context, op acl.Operation, resource acl.ResourceType, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout(ctx, rightTimeout))
	defer cancel()
	req := admincall.RightRequest{Operation: op, Resource: resource, Name: name}
	resp, err := extension.Do(ctx, svc.client.toCluster(), admincall.OwnRight, req)
	return err == nil && resp.Denied
}

// DeniesOnCluster is Denies for the cluster.
func (svc *AccessService) DeniesOnCluster(ctx context.Context, op acl.Operation) bool {
	return svc.Denies(ctx, op, acl.Cluster, acl.ClusterName)
}

// ofTopicIfAllowed is OfTopic for callers that can do without the configs. It fails in the same way, but records no denial.
func (svc *ConfigService) ofTopicIfAllowed(ctx context.Context, name string) ([]Config, error) {
	if svc.client.Access.Denies(ctx, acl.DescribeConfigs, acl.Topic, name) {
		return nil, fmt.Errorf("cannot read the configs of topic %q: %w", name, kerr.TopicAuthorizationFailed)
	}
	return svc.OfTopic(ctx, name)
}

// explainDeniedWrite makes a producer's authorization error name the topic. A user who may write to no topic already fails to
// get a producer id, and that refusal names the cluster. An empty Produce request then finds out whether the topic is
// forbidden too, and shows `acl why` the right that is missing.
func (svc *RecordService) explainDeniedWrite(ctx context.Context, topic string, err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("you may not write to topic %q: %w", topic, err)
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) && errors.Is(svc.produceNothing(ctx, topic), kerr.TopicAuthorizationFailed) {
		return fail(kerr.TopicAuthorizationFailed, "you may not write to topic %q (TOPIC_AUTHORIZATION_FAILED)", topic)
	}
	return err
}

func (svc *RecordService) produceNothing(ctx context.Context, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	t, err := svc.client.topic(ctx, topic)
	if err == nil {
		_, err = (&batchProducer{client: svc.client, sequences: map[TopicPartition]kafka.Sequence{}}).send(ctx, t, 0, []byte{})
	}
	return err
}

// listsAll reports whether List is known to include the groups that the user may not describe.
func (svc *GroupService) listsAll(ctx context.Context) bool {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, svc.client.toCluster())
	return err == nil && resp.ClusterAuthorizedOperations&(1<<acl.Describe) != 0
}

// permitted omits the groups on which an operation is known to be refused, so that optional requests record no denials.
func (svc *GroupService) permitted(ctx context.Context, op acl.Operation, groups ...Group) []Group {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	denied := map[string]bool{}
	for chunk := range slices.Chunk(groups, usageChunk) {
		req := admincall.GroupRightsRequest{Operation: op}
		for _, g := range chunk {
			req.Groups = append(req.Groups, g.Name)
		}
		resp, err := onAnyNode(ctx, svc.client, admincall.GroupRights, req)
		if err != nil {
			break
		}
		for _, name := range resp.Denied {
			denied[name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return denied[g.Name] })
}
