package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/api/admincall"
	"chronik/protocol/acl"
	"chronik/protocol/lag"
)

// groupOffsets maps group names to committed offsets.
type groupOffsets map[string]map[TopicPartition]committed

// committedByGroup returns the groups whose offsets it could read, and the first error.
func (svc *OffsetService) committedByGroup(ctx context.Context, groups []Group) (groupOffsets, error) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	var shares, others []string
	for _, g := range groups {
		if g.Type == "share" {
			shares = append(shares, g.Name)
		} else {
			others = append(others, g.Name)
		}
	}
	out := groupOffsets{}
	var first error
	if len(others) > 0 {
		for name, g := range svc.client.adm.FetchManyOffsets(ctx, others...) {
			if err := cmp.Or(g.Err, g.Fetched.Error()); err != nil {
				first = cmp.Or(first, err)
				continue
			}
			out[name] = map[TopicPartition]committed{}
			g.Fetched.Each(func(o kadm.OffsetResponse) {
				out[name][TopicPartition{o.Topic, o.Partition}] = committed{o.At, lag.Unknown, 0}
			})
		}
	}
	if len(shares) > 0 {
		described, err := svc.shareOffsets(ctx, shares...)
		first = cmp.Or(first, err)
		maps.Copy(out, described)
	}
	return out, first
}

// logsOf returns the ranges of all partitions of the topics in which the groups have offsets.
func (svc *OffsetService) logsOf(ctx context.Context, offsets groupOffsets) logRanges {
	topics := map[string]bool{}
	for _, own := range offsets {
		for p := range own {
			topics[p.Topic] = true
		}
	}
	if len(topics) == 0 {
		return logRanges{}
	}
	m, _ := svc.client.Metadata(ctx, sortedKeys(topics)...) // without it, the lag is unknown
	return logRanges{m.Topics, svc.client.Records.bounds(ctx, m.Topics, partitionsOf(m.Topics.TopicsSet()))}
}

// totalLag returns a group's lag. The error names an unavailable partition, which makes the lag unknown.
func (l logRanges) totalLag(offsets map[TopicPartition]committed) (records int64, err error) {
	var total lag.Total
	for p, o := range offsets {
		if l.deleted(p) {
			continue
		}
		log, ok := l.bounds[p]
		if !ok || log.end < 0 {
			log, err = span{start: -1, end: -1}, fmt.Errorf("partition %s is unavailable", p)
		}
		total.Add(o.offset, o.lagIn(log))
	}
	return total.Records(), err
}

// uncommitted returns Unread.Uncommitted for a group's offsets.
func (l logRanges) uncommitted(offsets map[TopicPartition]committed) int64 {
	var u Unread
	seen := map[string]bool{}
	for p := range offsets {
		if seen[p.Topic] || l.deleted(p) {
			continue
		}
		seen[p.Topic] = true
		if len(l.topics[p.Topic].Partitions) == 0 {
			return lag.Unknown
		}
		for i := range l.topics[p.Topic].Partitions {
			if o, ok := offsets[TopicPartition{p.Topic, i}]; !ok || o.offset < 0 {
				u.addUncommitted(l.bounds[TopicPartition{p.Topic, i}])
			}
		}
	}
	return u.Uncommitted
}

// groupsAtOnce is the number of groups whose offsets are in memory at a time.
const groupsAtOnce = 1000

// inChunks passes groups to read, those with members first, until detailTimeout has passed. A cluster may have more idle
// groups than can be read in that time.
func inChunks(groups []Group, read func([]Group) error) (err error) {
	var running, empty []Group
	for _, g := range groups {
		if g.State == "Empty" {
			empty = append(empty, g)
		} else {
			running = append(running, g)
		}
	}
	began, left := time.Now(), len(groups)
	for chunk := range slices.Chunk(append(running, empty...), groupsAtOnce) {
		if time.Since(began) > detailTimeout {
			return cmp.Or(err, fmt.Errorf("%d of %d groups were not read in time", left, len(groups)))
		}
		err = cmp.Or(err, read(chunk))
		left -= len(chunk)
	}
	return err
}

// GroupBacklog is a group with its unread records, in the topics that the user may describe.
type GroupBacklog struct {
	Group
	// Lag is -1 if it is unknown.
	Lag int64 `json:"lag"`
	Unread
}

// UnknownBacklog returns a group without its figures.
func UnknownBacklog(g Group) GroupBacklog {
	return GroupBacklog{g, lag.Unknown, Unread{lag.Unknown, lag.Unknown, lag.Unknown, lag.Unknown}}
}

// Backlogs returns a row for each group, in order. The result is valid even with an error. It sends a few requests for
// many groups, whereas describing them would need several per group.
func (svc *OffsetService) Backlogs(ctx context.Context, groups []Group) ([]GroupBacklog, error) {
	all, rows := make([]GroupBacklog, len(groups)), map[string]*GroupBacklog{}
	for i, g := range groups {
		all[i] = UnknownBacklog(g)
		rows[g.Name] = &all[i]
	}
	err := inChunks(svc.client.Groups.permitted(ctx, acl.Describe, groups...), func(chunk []Group) error {
		offsets, err := svc.committedByGroup(ctx, chunk)
		return cmp.Or(err, svc.fillBacklogs(ctx, offsets, rows, ""))
	})
	return all, err
}

// fillBacklogs fills in the rows of the groups in offsets. Unless topic is empty, only its expired records count.
func (svc *OffsetService) fillBacklogs(ctx context.Context, offsets groupOffsets, rows map[string]*GroupBacklog, topic string) (err error) {
	logs := svc.logsOf(ctx, offsets)
	deleted, anyDeleted := map[string]map[TopicPartition]int64{}, map[TopicPartition]int64{}
	incomplete := map[string]bool{}
	var ahead []PartitionLag // beyond the visible end; a delayed topic has more records
	var aheadGroups []string
	for name, own := range offsets {
		total, unavailable := logs.totalLag(own)
		err = cmp.Or(err, unavailable)
		incomplete[name] = unavailable != nil
		rows[name].Lag, rows[name].Uncommitted = total, logs.uncommitted(own)
		if len(own) == 0 && rows[name].State != "Empty" { // its topics are unknown here
			rows[name].Uncommitted = lag.Unknown
		}
		deleted[name] = map[TopicPartition]int64{}
		rows[name].BeyondEnd = 0
		for p, o := range own {
			switch log, ok := logs.bounds[p]; {
			case !ok || log.end < 0 || o.offset < 0:
			case o.offset < log.start:
				deleted[name][p], anyDeleted[p] = o.offset, o.offset
			case o.offset > log.end:
				ahead = append(ahead, PartitionLag{TopicPartition: p, Offset: o.offset, EndOffset: log.end})
				aheadGroups = append(aheadGroups, name)
			}
		}
	}
	svc.addDelays(ctx, ahead)
	for i, x := range ahead {
		if x.beyondEnd() {
			rows[aheadGroups[i]].BeyondEnd++
		}
	}
	req := admincall.LagFactsRequest{Groups: sortedKeys(offsets), Partitions: byTopic(anyDeleted)}
	nodes := svc.client.Groups.lagFacts(ctx, req, AllNodes)
	inTopic := func(counts map[string]int64, total int64) int64 {
		if topic == "" || total < 0 {
			return total
		}
		return counts[topic]
	}
	for name := range offsets {
		rows[name].Expired = inTopic(nodes.expiredOf(name, deleted[name]))
		rows[name].Discarded = inTopic(nodes.discardedOf(name))
		if incomplete[name] {
			rows[name].markUnavailable()
		}
	}
	return err
}

// TopicConsumer is a group's use of one topic. Unknown numbers are -1.
type TopicConsumer struct {
	GroupBacklog
	// MemberCount counts the members to which partitions of the topic are assigned.
	MemberCount int `json:"member_count"`
}

// TopicConsumers returns those of the groups that have offsets or assignments in a topic. With an error, it returns
// those that it found.
func (svc *OffsetService) TopicConsumers(ctx context.Context, topic string, groups []Group) ([]TopicConsumer, error) {
	all := []TopicConsumer{}
	err := inChunks(groups, func(chunk []Group) error {
		found, err := svc.topicConsumers(ctx, topic, chunk)
		all = append(all, found...)
		return err
	})
	slices.SortFunc(all, func(a, b TopicConsumer) int { return cmp.Compare(a.Name, b.Name) })
	return all, err
}

func (svc *OffsetService) topicConsumers(ctx context.Context, topic string, groups []Group) ([]TopicConsumer, error) {
	offsets, err := svc.committedByGroup(ctx, groups)
	for _, own := range offsets {
		maps.DeleteFunc(own, func(p TopicPartition, _ committed) bool { return p.Topic != topic })
	}
	all, rows := make([]TopicConsumer, len(groups)), map[string]*GroupBacklog{}
	for i, g := range groups {
		all[i].GroupBacklog = UnknownBacklog(g)
		rows[g.Name] = &all[i].GroupBacklog
	}
	unavailable := svc.fillBacklogs(ctx, offsets, rows, topic)
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	errs := make([]error, len(groups))
	parallel(len(groups), concurrency, func(i int) {
		if groups[i].State == "Empty" {
			return
		}
		members, err := svc.client.Groups.members(ctx, groups[i])
		if err != nil {
			all[i].MemberCount, errs[i] = -1, err
		}
		for _, m := range members {
			if slices.ContainsFunc(m.Assignment, func(p TopicPartition) bool { return p.Topic == topic }) {
				all[i].MemberCount++
			}
		}
	})
	all = slices.DeleteFunc(all, func(g TopicConsumer) bool { return g.MemberCount <= 0 && len(offsets[g.Name]) == 0 })
	return all, cmp.Or(err, unavailable, cmp.Or(errs...))
}
