package admin

import (
	"cmp"
	"context"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/protocol/schemaapi"
)

// TopicViolations aggregates a topic's schema violations over all nodes, sorted by descending record count. The counts are
// complete since SinceMs, the most recent start of a node.
type TopicViolations struct {
	Topic string `json:"topic"`
	schemaapi.Violations
	// Unanswered are the nodes whose counts are missing.
	Unanswered []int32 `json:"unanswered_nodes"`
}

// Violations returns the producers whose records have failed schema validation. It fails if no node answers.
func (svc *SchemaService) Violations(ctx context.Context, topic string) (*TopicViolations, error) {
	answers, unanswered, err := askAboutTopic(ctx, svc.client, topic, detailTimeout, admincall.SchemaViolations,
		admincall.ViolationsRequest{Topic: topic})
	if err != nil {
		return nil, err
	}
	return &TopicViolations{Topic: topic, Violations: mergeViolations(answers), Unanswered: unanswered}, nil
}

func mergeViolations(answers []schemaapi.Violations) schemaapi.Violations {
	sum := schemaapi.Violations{Violations: []schemaapi.Violation{}}
	index := map[schemaapi.ViolationKey]int{}
	for _, a := range answers {
		sum.Mode, sum.SinceMs = cmp.Or(sum.Mode, a.Mode), max(sum.SinceMs, a.SinceMs)
		sum.Unlisted += a.Unlisted
		for _, v := range a.Violations {
			i, known := index[v.ViolationKey]
			if !known {
				index[v.ViolationKey] = len(sum.Violations)
				sum.Violations = append(sum.Violations, v)
				continue
			}
			row := &sum.Violations[i]
			row.Records, row.FirstMs = row.Records+v.Records, min(row.FirstMs, v.FirstMs)
			if v.LastMs > row.LastMs {
				row.LastMs = v.LastMs
				row.Host = v.Host
				row.Reason = v.Reason
			}
		}
	}
	slices.SortStableFunc(sum.Violations, func(a, b schemaapi.Violation) int { return cmp.Compare(b.Records, a.Records) })
	return sum
}
