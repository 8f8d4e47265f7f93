package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

// Growth is the outcome of adding partitions to a topic.
type Growth struct {
	PartitionCount int `json:"partition_count"`
	// ReadFromStart is true if groups with offsets in the topic get offset 0 in the new partitions.
	ReadFromStart bool `json:"read_from_start"`
	// Warning is set if ReadFromStart is false.
	Warning string `json:"warning,omitempty"`
}

const skipWarning = "consumers with auto.offset.reset=latest skip the records that reach a new partition before they do; " +
	"only Chronik at feature level 8 prevents that. Pause the producers until every group has rebalanced, " +
	"or use auto.offset.reset=earliest"

// Grow raises the number of a topic's partitions to total. Unlike AddPartitions, two calls cannot add too many.
func (svc *TopicService) Grow(ctx context.Context, name string, total int) (Growth, error) {
	growth, err := svc.createPartitions(ctx, name, total, false)
	if err != nil {
		return growth, fmt.Errorf("cannot add partitions to topic %q: %w", name, err)
	}
	svc.awaitPartitions(ctx, name, func(n int) bool { return n >= total })
	return growth, nil
}

// CheckGrow returns what Grow would do, or why the cluster would refuse it.
func (svc *TopicService) CheckGrow(ctx context.Context, name string, total int) (Growth, error) {
	return svc.createPartitions(ctx, name, total, true)
}

// GrowRequest returns the request that Grow sends.
func GrowRequest(name string, total int) *kmsg.CreatePartitionsRequest {
	topic := kmsg.CreatePartitionsRequestTopic{Topic: name, Count: int32(total)}
	extension.SetFromStart(&topic.UnknownTags)
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = append(req.Topics, topic)
	return req
}

func (svc *TopicService) createPartitions(ctx context.Context, name string, total int, validateOnly bool) (Growth, error) {
	req := GrowRequest(name, total)
	req.ValidateOnly = validateOnly
	resp, err := req.RequestWith(ctx, svc.client.kafka)
	if err != nil {
		return Growth{}, err
	}
	if len(resp.Topics) != 1 {
		return Growth{}, fmt.Errorf("the response has %d topics instead of 1", len(resp.Topics))
	}
	result := &resp.Topics[0]
	if err := responseError(result.ErrorCode, result.ErrorMessage); err != nil {
		return Growth{}, err
	}
	return GrowthOf(result, total), nil
}

// streamsAdvice follows the names of applications that a growth may break.
const streamsAdvice = "A new, larger topic is safer. If an application fails, stop it, wait until its group is empty, " +
	"run kafka-streams-application-reset.sh with --input-topics, and delete its state directories. " +
	"The application then repeats its output, and loses state that is older than the input's retention. " +
	"Unless it repartitions, a key's state may split between two partitions"

// StreamsWarning names the Kafka Streams applications with internal topics that have offsets in a topic. Streams sizes these
// topics by its input, and refuses to run if they no longer match. complete is false if some groups were not checked.
func (svc *TopicService) StreamsWarning(ctx context.Context, topic string) (warning string, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	internal, err := svc.Names(ctx)
	complete = err == nil && svc.client.Groups.listsAll(ctx)
	internal = slices.DeleteFunc(internal, func(name string) bool {
		return !strings.HasSuffix(name, "-repartition") && !strings.HasSuffix(name, "-changelog")
	})
	if len(internal) == 0 {
		return "", complete
	}
	groups, listErr := svc.client.Groups.List(ctx)
	offsets, err := svc.client.Offsets.committedByGroup(ctx, svc.client.Groups.permitted(ctx, acl.Describe, streamsOwners(internal, groups)...))
	applications := slices.DeleteFunc(sortedKeys(offsets), func(group string) bool { return byTopic(offsets[group])[topic] == nil })
	if len(applications) > 0 {
		warning = fmt.Sprintf("these groups look like Kafka Streams applications, which may fail when their input grows: %s. %s",
			strings.Join(applications, ", "), streamsAdvice)
	}
	return warning, complete && listErr == nil && err == nil
}

// StreamsUnchecked is the note for an incomplete StreamsWarning.
const StreamsUnchecked = "more partitions can break stateful Kafka Streams applications, and not all groups could be checked: " +
	"that needs Describe on the cluster, and an answer from every coordinator"

// streamsOwners returns the groups that own topics named GROUP-NAME-SUFFIX. Of several groups that match, the longest name wins.
func streamsOwners(topics []string, groups []Group) []Group {
	byName, owners := map[string]Group{}, map[string]Group{}
	for _, g := range groups {
		byName[g.Name] = g
	}
	for _, topic := range topics {
		words := strings.Split(topic, "-")
		for n := len(words) - 2; n > 0; n-- {
			if g, found := byName[strings.Join(words[:n], "-")]; found {
				owners[g.Name] = g
				break
			}
		}
	}
	return slices.Collect(maps.Values(owners))
}

// GrowthOf returns the outcome of a GrowRequest that succeeded.
func GrowthOf(result *kmsg.CreatePartitionsResponseTopic, total int) Growth {
	if !extension.FromStart(&result.UnknownTags) {
		return Growth{PartitionCount: total, Warning: skipWarning}
	}
	return Growth{PartitionCount: total, ReadFromStart: true}
}
