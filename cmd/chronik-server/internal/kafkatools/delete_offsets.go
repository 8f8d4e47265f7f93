package kafkatools

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/internal/term"
)

// offsetRefusals has Java's exceptions for the errors with which --delete-offsets still exits with 0.
var offsetRefusals = map[error]struct{ class, text string }{
	kerr.GroupIDNotFound:         {"GroupIdNotFoundException", "The group id does not exist."},
	kerr.NonEmptyGroup:           {"GroupNotEmptyException", "The group is not empty."},
	kerr.UnknownTopicOrPartition: {"UnknownTopicOrPartitionException", "This server does not host this topic-partition."},
	kerr.GroupSubscribedToTopic: {"GroupSubscribedToTopicException",
		"Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it."},
}

func deleteOffsets(r *run) error {
	r.exactlyOne("topic")
	if len(r.values["group"]) != 1 {
		r.reject("--delete-offsets needs exactly one --group")
	}
	topics, group := resetTopics(r.arguments), r.text("group")
	return r.connectAndRun(func(ctx context.Context) error {
		m, err := r.admin.Metadata(ctx, slices.Collect(maps.Keys(topics))...)
		if err != nil {
			return err
		}
		var set kadm.TopicsSet
		outcomes := kadm.DeleteOffsetsResponses{}
		for name, partitions := range topics {
			switch t := m.Topics[name]; {
			case partitions != nil:
				set.Add(name, partitions...)
			case t.Err != nil:
				outcomes[name] = map[int32]error{-1: t.Err}
			default:
				set.Add(name, t.Partitions.Numbers()...)
			}
		}
		results, err := kadm.NewClient(r.kafka).DeleteOffsets(ctx, group, set)
		failed := false
		results.EachError(func(string, int32, error) { failed = true })
		switch refusal, known := offsetRefusals[err]; {
		case known:
			r.printf("\nError: %s\n", refusal.text)
		case err != nil:
			return err
		case failed:
			r.printf("\nError: Encountered some partition-level error, see the follow-up details.\n")
		default:
			r.printf("Request succeeded for deleting offsets from group %s.\n", term.Printable(group))
		}
		for name, partitions := range set {
			outcomes[name] = map[int32]error{}
			for p := range partitions {
				outcomes[name][p] = cmp.Or(err, results[name][p])
			}
		}
		return printDeletedOffsets(r, outcomes)
	})
}

// printDeletedOffsets returns the first error that is not one of offsetRefusals. Partition -1 stands for a whole topic.
func printDeletedOffsets(r *run, outcomes kadm.DeleteOffsetsResponses) (first error) {
	rows := [][]string{{"TOPIC", "PARTITION", "STATUS         "}}
	for _, name := range slices.Sorted(maps.Keys(outcomes)) {
		for _, p := range slices.Sorted(maps.Keys(outcomes[name])) {
			status, err := "Successful     ", outcomes[name][p] // Kafka pads this column, but does not widen it
			if refusal, known := offsetRefusals[err]; known {
				status = "Error: " + exceptions + refusal.class + ": " + refusal.text
			} else if err != nil {
				status = "Error: " + err.Error()
				first = cmp.Or(first, err)
			}
			rows = append(rows, []string{name, numberCell(p, p >= 0), status})
		}
	}
	r.printf("\n")
	r.printTable([]int{15, 10, 0}, rows)
	return first
}
