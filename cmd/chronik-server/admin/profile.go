package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
)

const (
	// profileRows bounds the topics, groups and dead-letter topics that are listed for a user.
	profileRows = 50
	// rateInterval is the time between the two readings of a rate.
	rateInterval = time.Second
)

// Profile has the rights and limits of the client's user, and the dead letters of the user's groups.
type Profile struct {
	admincall.Access
	// DeadLetters begins with the missing or unreadable topics, then the fullest. Queues has all of them.
	DeadLetters []GroupLetters `json:"dead_letters"`
	// StuckUnknown says why any of the groups may have more stuck letters.
	StuckUnknown string `json:"stuck_letters_unknown,omitempty"`
}

// GroupLetters is the state of a group's dead-letter topic.
type GroupLetters struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	// Records includes resent letters, and those of other groups that share the topic. It is -1 if unknown.
	Records int64         `json:"records"`
	Stuck   *StuckLetters `json:"stuck_letters,omitempty"`
}

// Profile needs no permission, and causes no denial. For older releases, the error wraps kerr.UnsupportedVersion.
func (svc *UserService) Profile(ctx context.Context) (Profile, error) {
	access, err := onAnyNode(ctx, svc.client, admincall.OwnAccess, extension.None{})
	out := Profile{Access: access, DeadLetters: []GroupLetters{}}
	if err != nil || len(access.Queues) == 0 {
		return out, err
	}
	m, err := svc.client.Metadata(ctx) // naming a hidden topic would be a denial
	if err != nil {
		return out, err
	}
	queues := kadm.TopicDetails{}
	for _, name := range access.Queues {
		if t, visible := m.Topics[name]; visible {
			queues[name] = t
		}
	}
	counts := svc.client.Topics.RecordCounts(ctx, queues)
	for _, group := range sortedKeys(access.Queues) {
		row := GroupLetters{Group: group, Topic: access.Queues[group], Records: -1}
		if n, known := counts[row.Topic]; known {
			row.Records = n.Records
		}
		out.DeadLetters = append(out.DeadLetters, row)
	}
	slices.SortStableFunc(out.DeadLetters, func(a, b GroupLetters) int { return WorstFirst(a.Records, b.Records, true) })
	out.DeadLetters = firstRows(out.DeadLetters)
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	parallel(len(out.DeadLetters), concurrency, func(i int) {
		out.DeadLetters[i].Stuck = svc.client.DeadLetters.Stuck(ctx, out.DeadLetters[i].Group)
	})
	out.mergeUnknown()
	return out, nil
}

// mergeUnknown keeps one warning, since a node that does not answer causes the same one for every group.
func (p *Profile) mergeUnknown() {
	for i, l := range p.DeadLetters {
		if l.Stuck == nil {
			continue
		}
		p.StuckUnknown = cmp.Or(p.StuckUnknown, l.Stuck.Unknown)
		l.Stuck.Unknown = ""
		if l.Stuck.Total == 0 {
			p.DeadLetters[i].Stuck = nil
		}
	}
}

// WorstFirst orders counts from the highest. Unknown counts come first if they may stand for a failure, otherwise last.
func WorstFirst(a, b int64, failed bool) int {
	if failed && min(a, b) < 0 {
		return cmp.Compare(a, b)
	}
	return cmp.Compare(b, a)
}

func firstRows[T any](rows []T) []T { return list(rows[:min(len(rows), profileRows)]) }

// Workload has the first topics that a user may describe, and the groups with the most lag. Unknown figures are -1.
type Workload struct {
	Topics     []TopicLoad    `json:"topics"`
	TopicCount int            `json:"topic_count"`
	Consumers  []GroupBacklog `json:"consumer_groups"`
	GroupCount int            `json:"consumer_group_count"`
}

// TopicLoad is a topic's size and the rate at which it is produced to.
type TopicLoad struct {
	Name           string `json:"name"`
	PartitionCount int    `json:"partition_count"`
	SizeBytes      int64  `json:"size_bytes"`
	BytesPerSecond int64  `json:"bytes_per_second"`
}

// Workload takes a second to measure rates. The result is valid even with an error, which says what is missing.
func (svc *UserService) Workload(ctx context.Context) (Workload, error) {
	var w Workload
	errTopics := svc.addTopics(ctx, &w)
	groups, errGroups := svc.client.Groups.List(ctx)
	groups = svc.client.Groups.permitted(ctx, acl.Describe, groups...) // Describe on the cluster lists them all
	backlogs, errLags := svc.client.Offsets.Backlogs(ctx, groups)
	w.Consumers = backlogs
	slices.SortStableFunc(w.Consumers, func(a, b GroupBacklog) int { return WorstFirst(a.Lag, b.Lag, errLags != nil) })
	w.Consumers, w.GroupCount = firstRows(w.Consumers), len(groups)
	if errGroups != nil {
		w.GroupCount = -1
	}
	return w, errors.Join(errTopics, errGroups, errLags)
}

func (svc *UserService) addTopics(ctx context.Context, w *Workload) error {
	w.Topics, w.TopicCount = []TopicLoad{}, -1
	m, err := svc.client.Metadata(ctx)
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(m.Topics.Names(), func(name string) bool { return m.Topics[name].IsInternal })
	w.TopicCount = len(names)
	if len(names) == 0 {
		return nil
	}
	names = firstRows(names)
	before, errBefore := svc.client.Topics.Usage(ctx, names)
	select {
	case <-ctx.Done():
	case <-time.After(rateInterval):
	}
	now, errNow := svc.client.Topics.Usage(ctx, names)
	sizes := now.Sizes()
	for _, name := range names {
		t := m.Topics[name]
		w.Topics = append(w.Topics, TopicLoad{name, len(t.Partitions), Summarize(t, sizes).SizeBytes, now.rateSince(before, t)})
	}
	if err := cmp.Or(errBefore, errNow); err != nil {
		return fmt.Errorf("cannot measure all topics: %w", err)
	}
	return nil
}
