package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
)

const (
	maxMessageBytes = "max.message.bytes"
	// largestLetter is the most that any node writes. A new dead-letter topic accepts that much, since the group's topics
	// may be unknown yet, and their limits apply after compression.
	largestLetter = 16 << 20
	// letterOverhead covers a letter's own headers, except for the group's name.
	letterOverhead = 1024
)

// status returns the zero value if the nodes lack the call, or the user may only alter the group's configs.
func (svc *DeadLetterService) status(ctx context.Context, group, queue string) (admincall.LetterStatus, error) {
	status, err := onAnyNode(ctx, svc.client, admincall.DeadLetterStatus, admincall.LetterStatusRequest{Group: group, Queue: queue})
	if errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.GroupAuthorizationFailed) {
		return admincall.LetterStatus{}, nil
	}
	return status, err
}

// largestSource returns the highest size limit of the topics that a group has read, with room for a codec's overhead. It
// is at least 1 MiB, the default, which stands in for the topics that are unknown or unreadable.
func (svc *DeadLetterService) largestSource(ctx context.Context, group string) int64 {
	largest := int64(1 << 20)
	offsets, _ := svc.client.Offsets.shareOffsets(ctx, group)
	for topic := range byTopic(offsets[group]) {
		configs, _ := svc.client.Configs.ofTopicIfAllowed(ctx, topic)
		limit, _ := strconv.ParseInt(ValuesOf(configs)[maxMessageBytes], 10, 64)
		largest = max(largest, limit)
	}
	return largest + largest/32
}

// planRepair plans to make an existing topic accept letters of need bytes, or fails if it would accept none.
func (svc *DeadLetterService) planRepair(ctx context.Context, p *RetryPlan, have []Config, need int64) error {
	status, err := svc.status(ctx, p.Group, p.Queue)
	if err != nil {
		return err
	}
	if status.ReadOnly {
		return fail(ErrConflict, "topic %q is a read-only mirror; promote it, or name another dead-letter topic", p.Queue)
	}
	values := ValuesOf(have)
	p.EnablesQueue = !acceptsLetters(values)
	p.TopicSet = map[string]string{}
	usable := !p.EnablesQueue
	for _, name := range []string{maxMessageBytes, "segment.bytes"} {
		if limit, err := strconv.ParseInt(values[name], 10, 64); err == nil && limit < need {
			p.TopicSet[name] = strconv.Itoa(largestLetter)
			usable = usable && limit >= letterOverhead
		}
	}
	if usable && len(p.TopicSet) == 0 {
		return nil
	}
	switch err := svc.client.Configs.CheckAlterTopic(ctx, p.Queue, p.TopicChange()); {
	case err != nil && usable:
		p.TopicSet = nil
		p.Warnings = append(p.Warnings, fmt.Sprintf("letters of the largest records will lack their key and value: %v", topicAlterError(p.Queue, err)))
	case err != nil:
		return topicAlterError(p.Queue, err)
	}
	return nil
}
