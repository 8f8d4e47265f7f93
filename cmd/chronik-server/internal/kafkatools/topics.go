package kafkatools

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/term"
)

var topicsOptions = []option{
	serverOption, configOption,
	{"list", none, "list topics"},
	{"describe", none, "show topics and their partitions"},
	{"create", none, "create a topic"},
	{"alter", none, "raise the number of partitions"},
	{"delete", none, "delete topics"},
	{"topic", one, "the name to create; otherwise a regular expression"},
	{"partitions", one, "number of partitions"},
	{"replication-factor", one, "number of replicas"},
	{"replica-assignment", one, "nodes of each partition of a new topic, such as 1:2,2:3"},
	{"config", repeated, "config of a new topic, as KEY=VALUE"},
	{"if-exists", none, "succeed if no topic matches"},
	{"if-not-exists", none, "succeed if the topic exists"},
	{"exclude-internal", none, "leave out internal topics"},
	{"topics-with-overrides", none, "describe only topics with configs"},
	{"unavailable-partitions", none, "describe only partitions without a leader"},
	{"under-replicated-partitions", none, "describe only partitions with replicas out of sync"},
	{"under-min-isr-partitions", none, "describe only partitions below min.insync.replicas"},
	{"at-min-isr-partitions", none, "describe only partitions at min.insync.replicas"},
}

const adminClientID = "adminclient-1"

// message is an error in the words of Kafka's tool or of the broker.
type message string

func (m message) Error() string { return string(m) }

func brokerError(err error, text string) error {
	if err != nil && text != "" {
		return message(text)
	}
	return err
}

func topics(r *run) error {
	action := r.exactlyOne("list", "describe", "create", "alter", "delete")
	r.onlyWith("topic", "create", "alter", "delete")
	r.onlyWith("partitions", "alter")
	r.onlyWith("create alter", "partitions")
	r.onlyWith("create", "replication-factor", "replica-assignment", "config", "if-not-exists")
	r.onlyWith("describe", "topics-with-overrides", "unavailable-partitions", "under-replicated-partitions",
		"under-min-isr-partitions", "at-min-isr-partitions")
	partitions := r.number("partitions", 1, math.MaxInt32)
	if action == "create" {
		return createTopic(r, int32(partitions))
	}
	found, err := matchingTopics(r)
	switch {
	case err != nil:
		return err
	case action == "list":
		r.printf("%s\n", strings.Join(found.Names(), "\n"))
		return nil
	case len(found) == 0 && r.has("topic") && !r.has("if-exists"):
		return message("Topic '" + r.text("topic") + "' does not exist as expected")
	case action == "describe":
		return each(r, found.Sorted(), func(ctx context.Context, t kadm.TopicDetail) error { return describeTopic(ctx, r, t) })
	case action == "alter":
		return each(r, found.Sorted(), func(ctx context.Context, t kadm.TopicDetail) error {
			if t.IsInternal {
				return fmt.Errorf("cannot add partitions to topic %q: it is internal", t.Topic)
			}
			resp, err := admin.GrowRequest(t.Topic, int(partitions)).RequestWith(ctx, r.kafka)
			if err != nil || len(resp.Topics) == 0 {
				return err
			}
			result := &resp.Topics[0]
			if warning := admin.GrowthOf(result, int(partitions)).Warning; warning != "" && result.ErrorCode == 0 {
				r.warnf("Warning: topic %s: %s\n", t.Topic, warning)
			}
			return brokerError(kerr.ErrorForCode(result.ErrorCode), *cmp.Or(result.ErrorMessage, new(string)))
		})
	}
	if err := each(r, found.Names(), r.admin.Topics.CheckDelete); err != nil {
		return err
	}
	return each(r, found.Names(), r.admin.Topics.Delete)
}

func matchingTopics(r *run) (kadm.TopicDetails, error) {
	// As in Kafka, a space separates nothing: "old .*" must not match every topic.
	pattern := r.pattern("--topic", strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(r.text("topic")), `"'`))
	if err := r.connect(adminClientID, r.timeout); err != nil {
		return nil, err
	}
	found := kadm.TopicDetails{}
	return found, r.step(func(ctx context.Context) error {
		m, err := r.admin.Metadata(ctx)
		for name, t := range m.Topics {
			if (!r.has("topic") || pattern.MatchString(name)) && (!t.IsInternal || !r.has("exclude-internal")) {
				found[name] = t
			}
		}
		return err
	})
}

func createTopic(r *run, partitions int32) error {
	t := kmsg.CreateTopicsRequestTopic{Topic: r.text("topic"), NumPartitions: partitions,
		ReplicationFactor: int16(r.number("replication-factor", 1, math.MaxInt16))}
	r.atMostOne("replica-assignment", "partitions")
	r.atMostOne("replica-assignment", "replication-factor")
	if r.has("replica-assignment") {
		for i, nodes := range strings.Split(r.text("replica-assignment"), ",") {
			t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
				Partition: int32(i), Replicas: r.ids("--replica-assignment", nodes, ":")})
		}
	}
	for key, value := range r.properties("", "config") {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(strings.TrimSpace(value))})
	}
	if err := r.connect(adminClientID, r.timeout); err != nil {
		return err
	}
	if strings.ContainsAny(t.Topic, "._") {
		r.printf("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could " +
			"collide. To avoid issues it is best to use either, but not both.\n")
	}
	return r.step(func(ctx context.Context) error {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = append(req.Topics, t)
		resp, err := req.RequestWith(ctx, r.kafka)
		if err != nil || len(resp.Topics) != 1 {
			return cmp.Or[error](err, kerr.UnknownServerError)
		}
		switch err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); {
		case err == nil:
			r.printf("Created topic %s.\n", t.Topic)
		case !errors.Is(err, kerr.TopicAlreadyExists) || !r.has("if-not-exists"):
			return brokerError(err, *cmp.Or(resp.Topics[0].ErrorMessage, new("")))
		}
		return nil
	})
}

func describeTopic(ctx context.Context, r *run, t kadm.TopicDetail) error {
	configs, err := r.admin.Configs.OfTopic(ctx, t.Topic)
	if err != nil {
		return err
	}
	var overrides []string
	minISR := 1
	for _, c := range configs {
		value := *cmp.Or(c.Value, new("null"))
		if c.Source != "default" {
			overrides = append(overrides, c.Name+"="+term.Printable(value))
		}
		if n, err := strconv.Atoi(value); err == nil && c.Name == "min.insync.replicas" {
			minISR = n
		}
	}
	unavailable, underReplicated := r.has("unavailable-partitions"), r.has("under-replicated-partitions")
	underMin, atMin := r.has("under-min-isr-partitions"), r.has("at-min-isr-partitions")
	filtered, brief := unavailable || underReplicated || underMin || atMin, r.has("topics-with-overrides")
	if !filtered && (!brief || len(overrides) > 0) {
		r.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n", t.Topic,
			base64.RawURLEncoding.EncodeToString(t.ID[:]), len(t.Partitions), len(t.Partitions[0].Replicas),
			strings.Join(overrides, ","))
	}
	for _, p := range t.Partitions.Sorted() {
		leader := "none"
		if p.Leader >= 0 {
			leader = fmt.Sprint(p.Leader)
		}
		matchesHealth := (unavailable && p.Leader < 0) || (underReplicated && len(p.ISR) < len(p.Replicas))
		matchesMinISR := (underMin && (p.Leader < 0 || len(p.ISR) < minISR)) || (atMin && len(p.ISR) == minISR)
		if (!filtered && !brief) || matchesHealth || matchesMinISR {
			r.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s\tElr: \tLastKnownElr: \n",
				t.Topic, p.Partition, leader, joinIDs(p.Replicas), joinIDs(p.ISR))
		}
	}
	return nil
}

func joinIDs(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")
}
