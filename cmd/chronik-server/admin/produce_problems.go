package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/protocol/extension"
)

// problemsTimeout bounds the time that a node which hangs adds to a topic's description.
const problemsTimeout = 2 * time.Second

// ProduceProblems has a topic's refused and expired records from all nodes, the most recent first.
type ProduceProblems struct {
	admincall.Problems
	// Unanswered are the nodes whose counts are missing.
	Unanswered []int32 `json:"unanswered_nodes"`
}

// ProduceProblems fails if no node answers, as with Apache Kafka and older releases.
func (svc *TopicService) ProduceProblems(ctx context.Context, topic string) (*ProduceProblems, error) {
	answers, unanswered, err := askAboutTopic(ctx, svc.client, topic, problemsTimeout, admincall.ProduceProblems,
		admincall.ProblemsRequest{Topic: topic})
	if err != nil {
		return nil, err
	}
	return &ProduceProblems{mergeProblems(answers), unanswered}, nil
}

func mergeProblems(answers []admincall.Problems) admincall.Problems {
	sum, rows := admincall.Problems{Problems: []admincall.Problem{}}, map[admincall.ProblemKey]admincall.Problem{}
	for _, a := range answers {
		sum.Unlisted += a.Unlisted
		for _, p := range a.Problems {
			if other, known := rows[p.ProblemKey]; known {
				if other.LastMs > p.LastMs {
					p, other = other, p
				}
				p.Records += other.Records
				p.FirstMs = min(p.FirstMs, other.FirstMs)
			}
			rows[p.ProblemKey] = p
		}
	}
	for _, p := range rows {
		sum.Problems = append(sum.Problems, p)
	}
	slices.SortFunc(sum.Problems, func(a, b admincall.Problem) int {
		return cmp.Or(cmp.Compare(b.LastMs, a.LastMs), strings.Compare(a.Cause, b.Cause),
			strings.Compare(a.Principal, b.Principal), strings.Compare(a.ClientID, b.ClientID))
	})
	return sum
}

// askAboutTopic sends a call to all running nodes, since any may have led a partition of the topic, and to the topic's other
// replicas. It fails if none answers.
func askAboutTopic[Req, Resp any](ctx context.Context, c *Client, topic string, timeout time.Duration,
	call *extension.Call[Req, Resp], req Req) (answers []Resp, unanswered []int32, err error) {
	t, err := c.topic(ctx, topic)
	if err != nil {
		return nil, nil, err
	}
	nodes, err := c.Nodes.IDs(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range t.Partitions {
		nodes = append(nodes, p.Replicas...)
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers, errs := make([]Resp, len(nodes)), make([]error, len(nodes))
	parallel(len(nodes), len(nodes), func(i int) { answers[i], errs[i] = extension.Do(ctx, c.toNode(nodes[i]), call, req) })
	unanswered = []int32{}
	for i, err := range errs {
		if err != nil {
			unanswered = append(unanswered, nodes[i])
		}
	}
	if len(unanswered) == len(nodes) {
		return nil, nil, fmt.Errorf("cannot read the %s of topic %q: %w", strings.ReplaceAll(call.Name, "-", " "), topic, cmp.Or(errs...))
	}
	return answers, unanswered, nil
}
