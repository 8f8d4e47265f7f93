package group

import (
	"cmp"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"chronik/actors/node/metric"
	"chronik/protocol/kafka"
	"chronik/protocol/lag"
)

// lagReport is the immutable result of a measurement.
type lagReport struct {
	groups []groupLag // by rank
	// How many of each were omitted because of the limits on metric series.
	omittedGroups, omittedTopics, omittedPartitions int
}

type groupLag struct {
	group   *lagGroup // only id and gone may be read
	share   bool      // it has a trend, but no series of lag
	empty   bool      // it has neither members nor committed offsets
	members int
	known   bool // whether records is valid
	records int64
	topics  []topicLag
}

type topicLag struct {
	topic string
	total lag.Total
	age   time.Duration // of the oldest unconsumed record
	// expired counts the offsets ahead of the group that retention has deleted.
	expired int64

	// kafka_exporter's figures, which include records that retention has deleted.
	offsetSum, lagSum int64
	partitions        []partitionLag
}

type partitionLag struct {
	partition   int32
	offset, lag int64
}

// position returns the offset of the next record that a group will read.
func (p *lagPartition) position(committed int64) kafka.Offset {
	return max(kafka.Offset(committed), p.start)
}

// addTo counts a group's lag in the partition.
func (p *lagPartition) addTo(total *lag.Total, committed int64) {
	if p.known {
		total.Add(committed, lag.Of(committed, int64(p.start), int64(p.end)))
	} else if !p.deleted {
		total.Add(committed, lag.Unknown)
	}
}

// byRank orders groups by their claim to series: first those in use, by lag, then idle ones by their last use. Abandoned
// groups have the largest lag, and must not hide one that is stuck.
func byRank(a, b groupLag) int {
	lastUse := func(g groupLag) int64 { return cmp.Or(g.group.idleSince, math.MaxInt64) }
	return cmp.Or(cmp.Compare(lastUse(b), lastUse(a)), cmp.Compare(b.records, a.records), cmp.Compare(a.group.id, b.group.id))
}

// publish ends a measurement. If there are too many series, groups get them by rank.
func (l *lagMonitor) publish() {
	groups := make([]groupLag, 0, len(l.groups))
	for _, g := range l.groups {
		empty := g.members == 0 && (g.share || !g.hasOffsets())
		groups = append(groups, groupLag{group: g, share: g.share, empty: empty, members: g.members})
	}
	slices.SortFunc(groups, func(a, b groupLag) int { return cmp.Compare(a.group.id, b.group.id) })
	groups = slices.CompactFunc(groups, func(a, b groupLag) bool { return a.group.id == b.group.id })
	slices.SortFunc(groups, byRank)
	measured := groups
	for i := range groups {
		g := &groups[i]
		if i >= metric.MaxGroups && g.group.idleSince != inUse { // no lag would earn it a series
			measured = groups[:i]
			break
		}
		var total lag.Total
		for p, offset := range l.offsetsOf(g.group) {
			p.addTo(&total, offset)
		}
		g.records = total.Records()
		if w := g.group.watch; g.share && w != nil {
			g.records = w.shareLag
		}
		g.known = g.records >= 0
	}
	slices.SortFunc(measured, byRank)
	l.remember(groups)

	r := &lagReport{}
	groupRoom := metric.MaxGroups
	reserved := min(len(groups), metric.MaxGroups/2) // so many groups are sure of a series for their worst topic
	topicRoom := metric.MaxGroups - reserved
	partitionRoom := metric.MaxPartitions
	r.groups = admit(groups, &groupRoom, &r.omittedGroups)
	now := l.node.Env.Clock.Monotonic()
	for i := range r.groups {
		g := &r.groups[i]
		if i < reserved {
			topicRoom++
		}
		if g.share {
			continue
		}
		g.topics = admit(l.byTopic(g.group, now, l.node.Config().ExporterMetrics), &topicRoom, &r.omittedTopics)
		for j := range g.topics {
			g.topics[j].partitions = admit(g.topics[j].partitions, &partitionRoom, &r.omittedPartitions)
		}
	}
	l.published.Store(r)
}

// admit returns as many items as there is room for, and counts the others.
func admit[T any](items []T, room, omitted *int) []T {
	n := min(len(items), *room)
	*room -= n
	if n == len(items) {
		return items
	}
	*omitted += len(items) - n
	return append([]T(nil), items[:n]...)
}

// byTopic returns a group's lag in each topic, largest first.
func (l *lagMonitor) byTopic(g *lagGroup, now time.Duration, withPartitions bool) []topicLag {
	var topics []topicLag
	index := map[string]int{}
	for p, offset := range l.offsetsOf(g) {
		if p.deleted {
			continue
		}
		i, ok := index[p.topic]
		if !ok {
			i, index[p.topic] = len(topics), len(topics)
			topics = append(topics, topicLag{topic: p.topic})
		}
		t := &topics[i]
		p.addTo(&t.total, offset)
		if !p.known {
			continue
		}
		t.expired += p.retention.Expired(offset)
		if next := p.position(offset); offset >= 0 && next < p.end {
			t.age = max(t.age, p.history.age(next, now))
		}
		if withPartitions {
			lag := int64(-1) // kafka_exporter's value for "no offset"
			if offset >= 0 {
				lag = max(int64(p.end)-offset, 0)
				t.offsetSum, t.lagSum = t.offsetSum+offset, t.lagSum+lag
			}
			t.partitions = append(t.partitions, partitionLag{p.partition, offset, lag})
		}
	}
	slices.SortFunc(topics, func(a, b topicLag) int {
		return cmp.Or(cmp.Compare(b.total.Records(), a.total.Records()), cmp.Compare(a.topic, b.topic))
	})
	for _, t := range topics {
		slices.SortFunc(t.partitions, func(a, b partitionLag) int { return cmp.Compare(a.partition, b.partition) })
	}
	return topics
}

// writeMetrics writes the last published report. It runs on the goroutine of an HTTP request.
func (l *lagMonitor) writeMetrics(w io.Writer) {
	r := l.published.Load()
	for _, g := range r.groups {
		if g.group.gone.Load() {
			continue
		}
		id := g.group.id
		if g.known && !g.share {
			metric.Sample(w, g.records, "chronik_group_lag_records", "group", id)
		}
		for _, t := range g.topics {
			if t.expired > 0 {
				metric.Sample(w, t.expired, "chronik_group_topic_behind_log_start_records", "group", id, "topic", t.topic)
			}
			if t.total.Records() == lag.Unknown {
				continue
			}
			metric.Sample(w, t.total.Records(), "chronik_group_topic_lag_records", "group", id, "topic", t.topic)
			metric.Sample(w, int64(t.age.Round(time.Second)/time.Second), "chronik_group_topic_lag_seconds",
				"group", id, "topic", t.topic)
		}
		if l.node.Config().ExporterMetrics && !g.empty {
			g.writeExporterMetrics(w)
		}
	}
	metric.Omitted(w, "group", r.omittedGroups)
	metric.Omitted(w, "group_topic", r.omittedTopics)
	metric.Omitted(w, "group_partition", r.omittedPartitions)
}

func (g *groupLag) writeExporterMetrics(w io.Writer) {
	metric.Sample(w, g.members, "kafka_consumergroup_members", "consumergroup", g.group.id)
	for _, t := range g.topics {
		labels := []string{"consumergroup", g.group.id, "topic", t.topic, "partition", ""}
		if t.total.Records() != lag.Unknown {
			metric.Sample(w, t.offsetSum, "kafka_consumergroup_current_offset_sum", labels[:4]...)
			metric.Sample(w, t.lagSum, "kafka_consumergroup_lag_sum", labels[:4]...)
		}
		for _, p := range t.partitions {
			labels[5] = strconv.Itoa(int(p.partition))
			metric.Sample(w, p.offset, "kafka_consumergroup_current_offset", labels...)
			metric.Sample(w, p.lag, "kafka_consumergroup_lag", labels...)
		}
	}
}
