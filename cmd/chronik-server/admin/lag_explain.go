package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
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

// Unread counts the unread records that a group's lag omits. Unknown counts are -1.
type Unread struct {
	// Uncommitted is the number of records in those partitions of the group's topics in which it has no offset.
	Uncommitted int64 `json:"uncommitted"`
	// Expired is an upper bound on the number that retention deleted before the group had committed them, since the last acknowledgement.
	Expired int64 `json:"expired"`
	// Discarded is likewise the number that a share group gave up at its delivery limit, without dead letters.
	Discarded int64 `json:"discarded"`
	// BeyondEnd is the number of partitions in which the group's offset is beyond the end, so that it will skip records.
	BeyondEnd int64 `json:"beyond_end"`
}

// Summary lists the counts that are above 0. It is empty if there are none.
func (u Unread) Summary() string {
	var parts []string
	if u.Uncommitted > 0 {
		parts = append(parts, fmt.Sprintf("%d without an offset", u.Uncommitted))
	}
	if u.Expired > 0 {
		parts = append(parts, fmt.Sprintf("up to %d expired", u.Expired))
	}
	if u.Discarded > 0 {
		parts = append(parts, fmt.Sprintf("up to %d discarded", u.Discarded))
	}
	if u.BeyondEnd > 0 {
		parts = append(parts, "an offset beyond the end")
	}
	return strings.Join(parts, ", ")
}

// Explanation says why a group is behind.
type Explanation struct {
	Unread
	// Unassigned has the partitions of the group's topics that have neither an offset nor an owner.
	Unassigned []PartitionLag `json:"unassigned"`
	// Findings has the cause of the lag, and then any losses.
	Findings []lagcause.Finding `json:"findings"`
	// History has the lag in each minute of the last hour, if the coordinator serves a console.
	History []admincall.LagPoint `json:"lag_history"`
}

// nodeLagFacts joins the answers of all nodes to admincall.LagFacts.
type nodeLagFacts struct {
	err        error // nil if all nodes have answered
	counts     bool  // the cluster counts expired records
	partitions map[TopicPartition]ledPartition
	expired    map[string]map[string]admincall.ExpiredCount // by group and topic
	fetchers   map[admincall.LagClient][]admincall.Fetcher
	nodes      int // that have answered
	// coordinator is the answer of the node that coordinates the group to be explained.
	coordinator admincall.NodeLagFacts
}

type ledPartition struct {
	admincall.PartitionFacts
	leader int32
}

func (svc *GroupService) lagFacts(ctx context.Context, req admincall.LagFactsRequest, coordinator int32) *nodeLagFacts {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	out := &nodeLagFacts{partitions: map[TopicPartition]ledPartition{},
		expired: map[string]map[string]admincall.ExpiredCount{}, fetchers: map[admincall.LagClient][]admincall.Fetcher{}}
	parts := splitLagRequest(req)
	type answer struct {
		admincall.NodeLagFacts
		node int32
	}
	answers, err := askNodes(ctx, svc.client, func(node int32) ([]answer, error) {
		var all admincall.NodeLagFacts
		for _, part := range parts {
			facts, err := extension.Do(ctx, svc.client.toNodeBriefly(node), admincall.LagFacts, part)
			if err != nil {
				return nil, err
			}
			facts.Expired = append(all.Expired, facts.Expired...)
			facts.Partitions = append(all.Partitions, facts.Partitions...)
			facts.Fetchers = append(all.Fetchers, facts.Fetchers...)
			all = facts
		}
		if node == coordinator {
			out.coordinator = all
		}
		return []answer{{all, node}}, nil
	})
	out.err, out.nodes = err, len(answers)
	for _, a := range answers {
		out.counts = out.counts || a.Counts
		for _, p := range a.Partitions {
			out.partitions[TopicPartition{p.Topic, p.Partition}] = ledPartition{p, a.node}
		}
		for _, f := range a.Fetchers {
			out.fetchers[f.LagClient] = append(out.fetchers[f.LagClient], f)
		}
	}
	for _, a := range append(answers, answer{out.coordinator, coordinator}) { // the coordinator has seen the last acknowledgement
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

// discardedOf is like expiredOf, for a share group's discarded records.
func (f *nodeLagFacts) discardedOf(group string) (counts map[string]int64, total int64) {
	if !f.counts {
		return nil, lag.Unknown
	}
	counts = map[string]int64{}
	for topic, c := range f.expired[group] {
		if c.Discarded > 0 {
			counts[topic] = c.Discarded
			total += c.Discarded
		}
	}
	return counts, total
}

// member returns what the nodes know about a member's fetches.
func (f *nodeLagFacts) member(m Member) lagcause.Member {
	out := lagcause.Member{ClientID: m.ClientID, Host: m.Host, Assigned: len(m.Assignment), Silent: lagcause.Never}
	seen := f.fetchers[admincall.LagClient{ID: m.ClientID, Host: m.Host}]
	for _, x := range seen {
		throttled := slices.ContainsFunc(m.Assignment, func(p TopicPartition) bool { return slices.Contains(x.ThrottledIn, p.Topic) })
		out.Throttled = out.Throttled || throttled
		out.ReadCommitted = out.ReadCommitted || x.ReadCommitted
		if x.IdleMs >= 0 {
			out.Silent = min(out.Silent, time.Duration(x.IdleMs)*time.Millisecond)
		}
	}
	if f.err != nil || !f.coordinator.AllVisible || (out.Silent == lagcause.Never && len(seen) < f.nodes) {
		out.Silent = 0
	}
	return out
}

// findUnassigned returns Explanation.Unassigned, and whether it could list all topics that the user may describe.
func (svc *GroupService) findUnassigned(ctx context.Context, d *GroupDescription) (found []PartitionLag, complete bool) {
	visible, listed := map[string]bool{}, map[TopicPartition]bool{}
	for _, x := range d.Offsets {
		visible[x.Topic], listed[x.TopicPartition] = true, true
	}
	for _, m := range d.Members {
		for _, topic := range m.Topics {
			if _, known := visible[topic]; !known {
				visible[topic] = !svc.client.Access.Denies(ctx, acl.Describe, acl.Topic, topic)
			}
		}
	}
	complete = true
	if len(d.Members) == 0 { // only the coordinator knows a stopped group's topics without offsets
		facts, err := svc.coordinatorFacts(ctx, d.Group)
		complete = err == nil
		for _, p := range facts.Progress {
			visible[p.Topic] = true
		}
	}
	maps.DeleteFunc(visible, func(_ string, ok bool) bool { return !ok })
	if len(visible) == 0 {
		return list(found), complete
	}
	m, err := svc.client.Metadata(ctx, sortedKeys(visible)...)
	complete = complete && err == nil
	for _, t := range m.Topics {
		if len(t.Partitions) == 0 && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			complete = false
		}
	}
	var missing kadm.TopicsSet
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if !listed[TopicPartition{p.Topic, p.Partition}] {
			missing.Add(p.Topic, p.Partition)
		}
	})
	for p, log := range svc.client.Records.bounds(ctx, m.Topics, partitionsOf(missing)) {
		found = append(found, PartitionLag{TopicPartition: p, Offset: -1, StartOffset: log.start, EndOffset: log.end,
			Lag: lag.Unknown, LagSeconds: lag.Unknown, Members: []string{}})
	}
	slices.SortFunc(found, byPartition)
	return list(found), complete
}

func byPartition(a, b PartitionLag) int { return a.compare(b.TopicPartition) }

// AllPartitions returns Offsets and Why.Unassigned together, in order.
func (d *GroupDescription) AllPartitions() []PartitionLag {
	return slices.SortedFunc(slices.Values(slices.Concat(d.Offsets, d.Why.Unassigned)), byPartition)
}

// Explain sets a description's Why. Whatever cannot be found out is left unknown.
func (svc *GroupService) Explain(ctx context.Context, d *GroupDescription) {
	unassigned, complete := svc.findUnassigned(ctx, d)
	e := &Explanation{Unassigned: unassigned}
	d.Why = e
	partitions := d.AllPartitions()
	req := admincall.LagFactsRequest{Groups: []string{d.Name}, Explain: &d.Name, Partitions: map[string][]int32{}}
	for _, x := range partitions {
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
	e.History = list(nodes.coordinator.History)
	facts := d.facts(partitions, nodes)
	if !complete {
		facts.Incomplete, e.Uncommitted = true, lag.Unknown
	}
	facts.Expired, e.Expired = nodes.expiredOf(d.Name, d.deletedOffsets())
	facts.Discarded, e.Discarded = nodes.discardedOf(d.Name)
	svc.nameTransactions(ctx, facts.Partitions)
	for _, x := range partitions {
		if x.Offset < 0 {
			e.addUncommitted(span{start: x.StartOffset, end: x.EndOffset})
		} else if x.beyondEnd() {
			e.BeyondEnd++
		}
	}
	if slices.ContainsFunc(d.Offsets, func(x PartitionLag) bool { return x.EndOffset < 0 }) {
		e.markUnavailable()
	}
	e.Findings = lagcause.Diagnose(facts)
}

func (x PartitionLag) beyondEnd() bool {
	return x.EndOffset >= 0 && x.Offset > max(x.EndOffset, x.UndelayedEnd)
}

// markUnavailable records that a partition with an offset has not answered, so that a count of 0 proves nothing.
func (u *Unread) markUnavailable() {
	u.Expired, u.BeyondEnd = cmp.Or(u.Expired, lag.Unknown), cmp.Or(u.BeyondEnd, lag.Unknown)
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

func (d *GroupDescription) facts(partitions []PartitionLag, nodes *nodeLagFacts) lagcause.Facts {
	f := lagcause.Facts{Group: d.Name, Type: d.Type, State: d.State, Measured: nodes.nodes > 0, Consumed: nodes.coordinator.Consumed,
		KeepsUp: nodes.coordinator.KeepsUp, JoinsWithoutCommit: nodes.coordinator.JoinsWithoutCommit,
		CommitInterval: time.Duration(nodes.coordinator.CommitIntervalMs) * time.Millisecond,
		OffsetsLeft:    time.Duration(nodes.coordinator.OffsetsLeftMs) * time.Millisecond}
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
	for _, x := range partitions {
		log := nodes.partitions[x.TopicPartition]
		p := lagcause.Partition{Topic: x.Topic, Index: x.Partition, Offset: x.Offset, Next: max(x.Offset, x.StartOffset), End: x.EndOffset,
			Unread: x.Lag, Age: time.Duration(x.LagSeconds * float64(time.Second)), Subscribed: subscribed[x.Topic], Produced: -1,
			BeyondEnd: x.beyondEnd(), Expiring: log.Retention.Expiring(x.Offset, x.StartOffset),
			Retention: time.Duration(min(log.RetentionMs, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond}
		if x.Offset < 0 {
			p.Unread = lag.Of(0, x.StartOffset, x.EndOffset)
		} else {
			count := nodes.expired[d.Name][x.Topic]
			resumed := count.Records > 0 && slices.Contains(count.LostIn, x.Partition) && x.Offset > x.StartOffset
			p.Overtaken = (x.Offset < x.StartOffset || resumed) && x.StartOffset < x.EndOffset && d.Type != "share"
			p.Deleted = log.Retention.Unexplained(max(x.Offset, count.CountedTo[x.Partition]), x.StartOffset)
		}
		if p.BeyondEnd {
			p.End = max(p.End, x.UndelayedEnd)
		}
		if x.OnlyMarkers {
			p.Unread = 0
		}
		if seen, ok := progress[x.TopicPartition]; ok {
			p.Produced, p.Consumed = seen.Produced, seen.Consumed
			if x.Offset < 0 {
				p.Expiring = log.Retention.Expiring(seen.Offset, x.StartOffset)
			}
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
		if t := p.Transaction; t != nil && t.Age >= lag.Recent {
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
	facts, err := svc.coordinatorFacts(ctx, g)
	return list(facts.History), err
}

// coordinatorFacts asks only a group's coordinator. Kafka and older releases have no facts.
func (svc *GroupService) coordinatorFacts(ctx context.Context, g Group) (admincall.NodeLagFacts, error) {
	facts, err := extension.Do(ctx, svc.client.toNodeBriefly(g.Coordinator), admincall.LagFacts, admincall.LagFactsRequest{Explain: &g.Name})
	if errors.Is(err, kerr.UnsupportedVersion) {
		err = nil
	}
	return facts, err
}

// AcknowledgeExpired resets a group's counts of expired records, and returns them by topic. A stopped group then raises
// no alarm until it is used again.
func (svc *GroupService) AcknowledgeExpired(ctx context.Context, name string) (map[string]int64, error) {
	d, err := svc.DescribeOffsets(ctx, name)
	if err != nil {
		return nil, err
	}
	deleted := d.deletedOffsets()
	nodes := svc.lagFacts(ctx, admincall.LagFactsRequest{Groups: []string{name}, Partitions: byTopic(deleted)}, d.Coordinator)
	counts, total := nodes.expiredOf(name, deleted)
	if nodes.nodes > 0 && !nodes.counts {
		return nil, fail(kerr.UnsupportedVersion, "expired records are counted from feature level 8 on; run %s", remedy.Upgrade.With())
	}
	if total < 0 {
		return nil, fmt.Errorf("cannot count the expired records of group %q: %w", name, cmp.Or(nodes.err, errors.New("a partition has no leader")))
	}
	type leaderTopic struct {
		node  int32
		topic string
	}
	led := map[leaderTopic][]int32{}
	for p, facts := range nodes.partitions {
		at := leaderTopic{facts.leader, p.Topic}
		led[at] = append(led[at], p.Partition)
	}
	for at, partitions := range led {
		for some := range slices.Chunk(partitions, 1000) {
			starts := map[int32]int64{}
			for _, i := range some {
				starts[i] = nodes.partitions[TopicPartition{at.topic, i}].LogStart
			}
			if err := svc.acknowledge(ctx, at.node, name, at.topic, starts); err != nil {
				return nil, err
			}
		}
	}
	// The coordinator comes last, so that its next answer has the result.
	topics := map[string]bool{}
	for topic := range nodes.expired[name] {
		topics[topic] = true
	}
	for _, x := range d.Offsets {
		topics[x.Topic] = true
	}
	for _, topic := range sortedKeys(topics) {
		if err := svc.acknowledge(ctx, d.Coordinator, name, topic, nil); err != nil {
			return nil, err
		}
	}
	return counts, nil
}

func (svc *GroupService) acknowledge(ctx context.Context, node int32, group, topic string, starts map[int32]int64) error {
	req := admincall.AcknowledgeRequest{Group: group, Topics: map[string]map[int32]int64{topic: starts}}
	if _, err := extension.Do(ctx, svc.client.toNode(node), admincall.AcknowledgeExpired, req); err != nil {
		return fmt.Errorf("cannot acknowledge the expired records of topic %q: %w", topic, err)
	}
	return nil
}
