package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/api/admincall"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/internal/lagcause"
	"chronik/protocol/acl"
	"chronik/protocol/extension"
	"chronik/protocol/lag"
	"chronik/protocol/must"
)

// Unread counts the records that a group has not read, and that its lag omits. Unknown counts are -1.
type Unread struct {
	// Uncommitted is the number of records in those partitions of the group's topics in which it has no offset.
	Uncommitted int64 `json:"uncommitted"`
	// Expired is the number that retention deleted before the group had committed them, since the last acknowledgement.
	Expired int64 `json:"expired"`
}

// Explanation says why a group is behind.
type Explanation struct {
	Unread
	// Findings has the cause of the lag, and then any losses.
	Findings []lagcause.Finding `json:"findings"`
	// History has the lag in each minute of the last hour, if the coordinator serves a console.
	History []admincall.LagPoint `json:"lag_history"`
}

// nodeLagFacts joins the answers of all nodes to admincall.LagFacts.
type nodeLagFacts struct {
	err        error // nil if all nodes have answered
	measured   bool  // some node has
	counts     bool  // the cluster counts expired records
	partitions map[TopicPartition]admincall.PartitionFacts
	expired    map[string]map[string]admincall.ExpiredCount // by group and topic
	fetchers   map[admincall.LagClient][]admincall.Fetcher
	nodes      int
	// coordinator is the answer of the node that coordinates the group to be explained.
	coordinator admincall.NodeLagFacts
}

func (svc *GroupService) lagFacts(ctx context.Context, req admincall.LagFactsRequest, coordinator int32) *nodeLagFacts {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	out := &nodeLagFacts{partitions: map[TopicPartition]admincall.PartitionFacts{},
		expired: map[string]map[string]admincall.ExpiredCount{}, fetchers: map[admincall.LagClient][]admincall.Fetcher{}}
	parts := splitLagRequest(req)
	answers, err := askNodes(ctx, svc.client, func(node int32) ([]admincall.NodeLagFacts, error) {
		var all admincall.NodeLagFacts
		for _, part := range parts {
			facts, err := extension.Do(ctx, svc.client.toNodeBriefly(node), admincall.LagFacts, part)
			if err != nil {
				return nil, err
			}
			all.Expired = append(all.Expired, facts.Expired...)
			all.Partitions = append(all.Partitions, facts.Partitions...)
			all.Fetchers = append(all.Fetchers, facts.Fetchers...)
			all.Counts, all.Progress = facts.Counts, facts.Progress
			all.Consumed, all.History = facts.Consumed, facts.History
		}
		if node == coordinator {
			out.coordinator = all
		}
		return []admincall.NodeLagFacts{all}, nil
	})
	out.err, out.nodes, out.measured = err, len(answers), len(answers) > 0
	for _, a := range answers {
		out.counts = out.counts || a.Counts
		for _, p := range a.Partitions {
			out.partitions[TopicPartition{p.Topic, p.Partition}] = p
		}
		for _, f := range a.Fetchers {
			out.fetchers[f.LagClient] = append(out.fetchers[f.LagClient], f)
		}
	}
	for _, a := range append(answers, out.coordinator) { // the coordinator has seen the last acknowledgement
		for _, c := range a.Expired {
			if out.expired[c.Group] == nil {
				out.expired[c.Group] = map[string]admincall.ExpiredCount{}
			}
			out.expired[c.Group][c.Topic] = c
		}
	}
	return out
}

// splitLagRequest divides a request into parts that fit the call's limit.
func splitLagRequest(req admincall.LagFactsRequest) []admincall.LagFactsRequest {
	var parts []admincall.LagFactsRequest
	used := 0
	roomFor := func(size int) *admincall.LagFactsRequest {
		if len(parts) == 0 || used+size > admincall.LagFacts.Limit/2 {
			parts, used = append(parts, admincall.LagFactsRequest{Explain: req.Explain, Partitions: map[string][]int32{}}), 0
		}
		used += size
		return &parts[len(parts)-1]
	}
	roomFor(0)
	for _, group := range req.Groups {
		part := roomFor(len(must.JSON(group)) + 1)
		part.Groups = append(part.Groups, group)
	}
	for _, topic := range sortedKeys(req.Partitions) {
		for some := range slices.Chunk(req.Partitions[topic], 1000) {
			part := roomFor(len(topic) + 8*(len(some)+1))
			part.Partitions[topic] = append(part.Partitions[topic], some...)
		}
	}
	for _, client := range req.Clients {
		part := roomFor(len(must.JSON(client)) + 1)
		part.Clients = append(part.Clients, client)
	}
	return parts
}

// expiredOf returns a group's expired records by topic, and their sum or lag.Unknown. They are those that the cluster has
// counted, and those beyond, as for a group without members. deleted has the group's offsets that are below the log start.
func (f *nodeLagFacts) expiredOf(group string, deleted map[TopicPartition]int64) (byTopic map[string]int64, total int64) {
	byTopic = map[string]int64{}
	for topic, c := range f.expired[group] {
		if c.Records > 0 {
			byTopic[topic], total = c.Records, total+c.Records
		}
	}
	known := f.counts
	for p, offset := range deleted {
		facts, answered := f.partitions[p]
		known = known && answered
		if n := facts.Retention.Expired(max(offset, f.expired[group][p.Topic].CountedTo[p.Partition])); n > 0 {
			byTopic[p.Topic], total = byTopic[p.Topic]+n, total+n
		}
	}
	if !known {
		return byTopic, lag.Unknown
	}
	return byTopic, total
}

// member returns what the nodes know about a member's fetches.
func (f *nodeLagFacts) member(m Member) lagcause.Member {
	out := lagcause.Member{ClientID: m.ClientID, Host: m.Host, Assigned: len(m.Assignment), Silent: lagcause.Never}
	seen := f.fetchers[admincall.LagClient{ID: m.ClientID, Host: m.Host}]
	for _, x := range seen {
		out.Throttled, out.ReadCommitted = out.Throttled || x.Throttled, out.ReadCommitted || x.ReadCommitted
		if x.IdleMs >= 0 {
			out.Silent = min(out.Silent, time.Duration(x.IdleMs)*time.Millisecond)
		}
	}
	if f.err != nil || (out.Silent == lagcause.Never && len(seen) < f.nodes) {
		out.Silent = 0
	}
	return out
}

// addSubscribed adds to d the partitions of its topics in which it has neither an offset nor an owner.
func (svc *GroupService) addSubscribed(ctx context.Context, d *GroupDescription) {
	topics, listed := map[string]bool{}, map[TopicPartition]bool{}
	for _, x := range d.Offsets {
		topics[x.Topic], listed[x.TopicPartition] = true, true
	}
	for _, m := range d.Members {
		for _, topic := range m.Topics {
			topics[topic] = true
		}
	}
	if len(topics) == 0 {
		return
	}
	m, _ := svc.client.Metadata(ctx, sortedKeys(topics)...) // without it, the listed partitions are unavailable too
	var missing kadm.TopicsSet
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if !listed[TopicPartition{p.Topic, p.Partition}] {
			missing.Add(p.Topic, p.Partition)
		}
	})
	for p, log := range svc.client.Records.bounds(ctx, m.Topics, partitionsOf(missing)) {
		d.Offsets = append(d.Offsets, PartitionLag{TopicPartition: p, Offset: -1, StartOffset: log.start, EndOffset: log.end,
			Lag: lag.Unknown, LagSeconds: lag.Unknown, Members: []string{}})
	}
	slices.SortFunc(d.Offsets, func(a, b PartitionLag) int { return a.compare(b.TopicPartition) })
}

// Explain completes a description with the partitions that the group overlooks, and with its Explanation. Whatever cannot
// be found out is left unknown.
func (svc *GroupService) Explain(ctx context.Context, d *GroupDescription) {
	svc.addSubscribed(ctx, d)
	req := admincall.LagFactsRequest{Groups: []string{d.Name}, Explain: &d.Name, Partitions: map[string][]int32{}}
	for _, x := range d.Offsets {
		if x.Lag != 0 || x.Offset < x.StartOffset {
			req.Partitions[x.Topic] = append(req.Partitions[x.Topic], x.Partition)
		}
	}
	named := map[admincall.LagClient]bool{}
	for _, m := range d.Members {
		if client := (admincall.LagClient{ID: m.ClientID, Host: m.Host}); !named[client] {
			req.Clients, named[client] = append(req.Clients, client), true
		}
	}
	nodes := svc.lagFacts(ctx, req, d.Coordinator)
	e := &Explanation{History: list(nodes.coordinator.History)}
	facts := d.facts(nodes)
	facts.Expired, e.Expired = nodes.expiredOf(d.Name, d.deletedOffsets())
	svc.nameTransactions(ctx, facts.Partitions)
	for _, x := range d.Offsets {
		if x.Offset < 0 {
			e.addUncommitted(span{start: x.StartOffset, end: x.EndOffset})
		}
	}
	e.Findings = lagcause.Diagnose(facts)
	d.Why = e
}

func (u *Unread) addUncommitted(log span) {
	if u.Uncommitted < 0 || log.end < 0 {
		u.Uncommitted = lag.Unknown
	} else {
		u.Uncommitted += max(log.end-log.start, 0)
	}
}

// deletedOffsets returns the group's offsets that are below the start of their logs.
func (d *GroupDescription) deletedOffsets() map[TopicPartition]int64 {
	deleted := map[TopicPartition]int64{}
	for _, x := range d.Offsets {
		if x.Offset >= 0 && x.Offset < x.StartOffset {
			deleted[x.TopicPartition] = x.Offset
		}
	}
	return deleted
}

func (d *GroupDescription) facts(nodes *nodeLagFacts) lagcause.Facts {
	f := lagcause.Facts{Group: d.Name, Type: d.Type, State: d.State, Measured: nodes.measured, Consumed: nodes.coordinator.Consumed}
	index, subscribed := map[string]int{}, map[string]bool{}
	for i, m := range d.Members {
		f.Members, index[m.ID] = append(f.Members, nodes.member(m)), i
		for _, topic := range m.Topics {
			subscribed[topic] = true
		}
		for _, p := range m.Assignment {
			subscribed[p.Topic] = true
		}
	}
	progress := map[TopicPartition]message.PartitionProgress{}
	for _, p := range nodes.coordinator.Progress {
		progress[TopicPartition{p.Topic, p.Partition}] = p
	}
	for _, x := range d.Offsets {
		log := nodes.partitions[x.TopicPartition]
		p := lagcause.Partition{Topic: x.Topic, Index: x.Partition, Offset: x.Offset, Next: max(x.Offset, x.StartOffset), End: x.EndOffset,
			Unread: x.Lag, Age: time.Duration(x.LagSeconds * float64(time.Second)), Subscribed: subscribed[x.Topic], Produced: -1,
			BeyondEnd: x.Offset > x.EndOffset && x.DelayMs == 0, Expiring: log.Retention.Expiring(x.Offset, x.StartOffset),
			Retention: time.Duration(min(log.RetentionMs, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond}
		if x.Offset < 0 {
			p.Unread = lag.Of(0, x.StartOffset, x.EndOffset)
		} else if x.OnlyMarkers {
			p.Unread = 0
		}
		if seen, ok := progress[x.TopicPartition]; ok {
			p.Produced = seen.Produced
			if seen.Offset == x.Offset || x.Offset < 0 {
				p.Stalled, p.Joins = time.Duration(seen.StalledMs)*time.Millisecond, seen.Joins
			}
		}
		if t := log.Transaction; t != nil {
			p.Transaction = &lagcause.Transaction{ProducerID: t.ProducerID, Offset: t.Offset, Age: time.Duration(t.AgeMs) * time.Millisecond}
		}
		for _, id := range x.Members {
			p.Owners = append(p.Owners, index[id])
		}
		f.Partitions = append(f.Partitions, p)
	}
	return f
}

// nameTransactions adds the ids and true ages of those open transactions that the user may describe.
func (svc *GroupService) nameTransactions(ctx context.Context, partitions []lagcause.Partition) {
	open := map[int64][]*lagcause.Transaction{}
	for _, p := range partitions {
		if t := p.Transaction; t != nil && t.Age >= lagcause.Recent {
			open[t.ProducerID] = append(open[t.ProducerID], t)
		}
	}
	if len(open) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	known, _ := svc.client.Transactions.list(ctx, slices.Sorted(maps.Keys(open)), nil) // the producer's id stands in
	for _, k := range known {
		for _, t := range open[k.ProducerID] {
			if k.Started != nil {
				t.ID, t.Age = k.ID, max(t.Age, time.Since(*k.Started))
			}
		}
	}
}

// LagHistory returns Explanation.History alone.
func (svc *GroupService) LagHistory(ctx context.Context, g Group) ([]admincall.LagPoint, error) {
	facts, err := extension.Do(ctx, svc.client.toNodeBriefly(g.Coordinator), admincall.LagFacts, admincall.LagFactsRequest{Explain: &g.Name})
	if errors.Is(err, kerr.UnsupportedVersion) {
		err = nil
	}
	return list(facts.History), err
}

// AcknowledgeExpired resets a group's counts of expired records, and returns them by topic.
func (svc *GroupService) AcknowledgeExpired(ctx context.Context, name string) (map[string]int64, error) {
	d, err := svc.DescribeOffsets(ctx, name)
	if err != nil {
		return nil, err
	}
	deleted := d.deletedOffsets()
	nodes := svc.lagFacts(ctx, admincall.LagFactsRequest{Groups: []string{name}, Partitions: partitionsByTopic(deleted)}, d.Coordinator)
	counts, total := nodes.expiredOf(name, deleted)
	if nodes.measured && !nodes.counts {
		return nil, fail(kerr.UnsupportedVersion, "expired records are counted from feature level 8 on; run %s", remedy.Upgrade.With())
	}
	if total < 0 {
		return nil, fmt.Errorf("cannot count the expired records of group %q: %w", name, cmp.Or(nodes.err, errors.New("a partition has no leader")))
	}
	partitions := partitionsByTopic(deleted)
	for _, topic := range sortedKeys(counts) {
		// Partition 0 stands for the topic if the group has moved on in all partitions.
		for some := range slices.Chunk(append(partitions[topic], 0), 1000) {
			ends := map[int32]int64{}
			for _, i := range some {
				ends[i] = nodes.partitions[TopicPartition{topic, i}].Retention.To
			}
			req := admincall.AcknowledgeRequest{Group: name, Topics: map[string]map[int32]int64{topic: ends}}
			if _, err := extension.Do(ctx, svc.client.toNode(d.Coordinator), admincall.AcknowledgeExpired, req); err != nil {
				return nil, fmt.Errorf("cannot acknowledge the expired records of topic %q: %w", topic, err)
			}
		}
	}
	return counts, nil
}

func partitionsByTopic(offsets map[TopicPartition]int64) map[string][]int32 {
	out := map[string][]int32{}
	for p := range offsets {
		out[p.Topic] = append(out[p.Topic], p.Partition)
	}
	return out
}

// GroupBacklog is a group with the records that it has not read.
type GroupBacklog struct {
	Group
	// Lag is -1 if it is unknown.
	Lag int64 `json:"lag"`
	Unread
}

// Backlogs is Lags with the records that lag omits. The result is valid even with an error.
func (svc *OffsetService) Backlogs(ctx context.Context, groups []Group) ([]GroupBacklog, error) {
	all, rows := make([]GroupBacklog, len(groups)), map[string]*GroupBacklog{}
	for i, g := range groups {
		all[i] = GroupBacklog{g, lag.Unknown, Unread{lag.Unknown, lag.Unknown}}
		rows[g.Name] = &all[i]
	}
	err := inChunks(svc.client.Groups.permitted(ctx, acl.Describe, groups...), func(chunk []Group) error {
		offsets, err := svc.committedByGroup(ctx, chunk)
		return cmp.Or(err, svc.fillBacklogs(ctx, offsets, rows))
	})
	return all, err
}

func (svc *OffsetService) fillBacklogs(ctx context.Context, offsets groupOffsets, rows map[string]*GroupBacklog) (err error) {
	topics := map[string]bool{}
	for _, own := range offsets {
		for p := range own {
			topics[p.Topic] = true
		}
	}
	var logs logRanges
	if len(topics) > 0 {
		m, _ := svc.client.Metadata(ctx, sortedKeys(topics)...) // without it, the lag is unknown
		logs = logRanges{m.Topics, svc.client.Records.bounds(ctx, m.Topics, partitionsOf(m.Topics.TopicsSet()))}
	}
	deleted, anyDeleted := map[string]map[TopicPartition]int64{}, map[TopicPartition]int64{}
	for name, own := range offsets {
		row, read := rows[name], map[string]bool{}
		var total lag.Total
		row.Uncommitted, deleted[name] = 0, map[TopicPartition]int64{}
		for p, o := range own {
			if logs.deleted(p) {
				continue
			}
			log, ok := logs.bounds[p]
			if !ok || log.end < 0 {
				log, err = span{start: -1, end: -1}, fmt.Errorf("partition %s is unavailable", p)
			}
			read[p.Topic] = true
			total.Add(o.offset, o.lagIn(log))
			if o.offset >= 0 && o.offset < log.start {
				deleted[name][p], anyDeleted[p] = o.offset, o.offset
			}
		}
		for topic := range read {
			for i := range logs.topics[topic].Partitions {
				if o, ok := own[TopicPartition{topic, i}]; !ok || o.offset < 0 {
					row.addUncommitted(logs.bounds[TopicPartition{topic, i}])
				}
			}
		}
		row.Lag = total.Records()
	}
	nodes := svc.client.Groups.lagFacts(ctx, admincall.LagFactsRequest{Groups: sortedKeys(offsets), Partitions: partitionsByTopic(anyDeleted)}, AllNodes)
	for name := range offsets {
		_, rows[name].Expired = nodes.expiredOf(name, deleted[name])
	}
	return err
}
