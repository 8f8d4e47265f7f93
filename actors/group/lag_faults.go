package group

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/metric"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// uncommittedFor is how long a consumer may take for its first commit in a partition.
	uncommittedFor = 5 * time.Minute
	// unknownFor is how many measurements in a row a partition may miss, as during an election.
	unknownFor = 4
	// maxUncounted bounds the expired ranges that wait for the metadata leader, and maxCountedAtOnce those of one command.
	maxUncounted     = 20_000
	maxCountedAtOnce = 1000
)

// faultKind is a way in which a group misses records without its lag showing it.
type faultKind int

const (
	faultExpired faultKind = iota
	faultExpiring
	faultUnassigned
	faultUncommitted
	faultBeyondEnd
	faultUnknown
)

// faultKinds has a row for each faultKind. problem takes the group, the topic and the metric's value.
var faultKinds = [...]struct {
	condition       health.Kind
	metric, problem string
}{
	faultExpired: {health.GroupRecordsExpired, "chronik_group_topic_expired_records",
		"records of topic %[2]s expired before group %[1]q read them (%[3]d in all)"},
	faultExpiring: {health.GroupNearRetention, "chronik_group_topic_expiring_records",
		"retention will soon delete records of topic %[2]s that group %[1]q has not read (%[3]d in all)"},
	faultUnassigned: {health.GroupUnassigned, "chronik_group_topic_unassigned_partitions",
		"no member of group %q is assigned some partitions of topic %s that have unread records (%d in all)"},
	faultUncommitted: {health.GroupUncommitted, "chronik_group_topic_uncommitted_partitions",
		"group %q has no offset in some partitions of topic %s that have new records (%d in all)"},
	faultBeyondEnd: {health.GroupBeyondEnd, "chronik_group_topic_beyond_end_partitions",
		"group %q has offsets beyond the end of topic %s (%d in all), and will skip new records"},
	faultUnknown: {health.GroupLagUnknown, "chronik_group_topic_unknown_partitions",
		"the lag of group %q is unknown, because partitions of topic %s do not answer (%d in all)"},
}

type faultKey struct {
	kind         faultKind
	group, topic string
}

type fault struct {
	faultKey
	value int64
}

// faultReport is immutable.
type faultReport struct {
	faults  []fault
	omitted int // because of the limit on metric series
}

// judge finds the faults of the groups that are in use, and the records that have expired unread.
func (l *lagMonitor) judge() {
	now, im := l.node.Env.Clock.Monotonic(), l.node.View.Image()
	l.found = map[faultKey]int64{}
	for _, g := range l.groups {
		if g.watch == nil {
			continue
		}
		l.endMeasurement(g, now)
		own := map[faultKey]int64{}
		for p, offset := range l.positionsOf(g) {
			t := im.ByGroup[p.log].Topic
			if p.deleted || t == nil || t.Deletion != nil || t.Mirror.IsCopy() { // the source has a mirror's consumers
				continue
			}
			if g.watch.abandons(p.topic) {
				continue
			}
			l.findExpired(im, g, p, t, offset)
			if g.watch.inUse(now) {
				g.watch.judge(p, offset, now, func(k faultKind, n int64) { own[faultKey{k, g.id, p.topic}] += n })
			}
		}
		maps.Copy(l.found, own) // an old and a new shard may both have the group
		maps.DeleteFunc(g.watch.jumps, func(p *lagPartition, _ jump) bool { return p.known || p.deleted })
	}
	l.storeExpired()
	l.announceFaults()
}

// judge reports the faults of a group in one partition. offset is from positionsOf.
func (w *lagWatch) judge(p *lagPartition, offset int64, now time.Duration, report func(faultKind, int64)) {
	if !p.known {
		if p.missed >= unknownFor {
			report(faultUnknown, 1)
		}
		return
	}
	if offset < 0 {
		return
	}
	if n := p.retention.Expiring(offset, int64(p.start)); n > 0 {
		report(faultExpiring, n)
	}
	s, stalled := w.stalls[p]
	lasting := stalled && s.since < now // the replica that was asked may trail the leader
	_, uncommitted := w.uncommitted[p]
	switch unread := p.position(offset) < p.end; {
	case unread && w.unassigned(p.topicPartition):
		report(faultUnassigned, 1)
	case unread && uncommitted && stalled && now-s.since >= uncommittedFor:
		report(faultUncommitted, 1)
	case offset > int64(p.high) && (lasting || w.jumps[p].from > int64(p.high)):
		report(faultBeyondEnd, 1)
	}
}

// findExpired queues the offsets that retention has deleted ahead of a group. If the group has moved past them since the
// last measurement, the time of its commit tells whether it has read them or skipped them.
func (l *lagMonitor) findExpired(im *cluster.Image, g *lagGroup, p *lagPartition, t *cluster.Topic, offset int64) {
	w, now := g.watch, l.node.Env.Clock.Monotonic()
	j, jumped := w.jumps[p]
	if !p.known || (!jumped && !w.inUse(now)) {
		return
	}
	if jumped && !g.share { // share-partitions count their own skips
		committedAt := l.node.Expiry().Now.Add(j.at - now)
		if committedAt.UnixMilli() >= p.retention.AtMs {
			offset = min(offset, j.from)
		}
	}
	if p.retention.Expired(offset) == 0 {
		return
	}
	r := cluster.UnreadRange{Group: g.id, StoredAs: t.StoredAs(), Partition: p.partition,
		From: max(offset, p.retention.From), To: p.retention.To}
	if w.counted[p.log] >= r.To || im.ExpiredUnread.Covers(r) || len(l.uncounted) == maxUncounted {
		return
	}
	if w.counted == nil {
		w.counted = map[wal.GroupID]int64{}
	}
	w.counted[p.log] = r.To
	l.uncounted = append(l.uncounted, r)
}

// storeExpired passes the queued ranges to the metadata leader. After a failure, the next measurement tries again.
func (l *lagMonitor) storeExpired() {
	if len(l.uncounted) == 0 || l.storing.Pending() {
		return
	}
	slices.SortStableFunc(l.uncounted, func(a, b cluster.UnreadRange) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), slices.Compare(a.StoredAs[:], b.StoredAs[:]), cmp.Compare(a.Partition, b.Partition))
	})
	n := min(len(l.uncounted), maxCountedAtOnce)
	change := cluster.UnreadChange{Ranges: l.uncounted[:n]}
	l.storing = ask.Propose(l.box, message.CmdCountUnread, change, lagEvery, func(_ json.RawMessage, err error) {
		if err == nil {
			l.uncounted = slices.Clone(l.uncounted[n:])
			l.announceFaults()
			l.storeExpired()
		}
	})
}

// announceFaults publishes the faults of the last measurement, and the stored counts of expired records.
func (l *lagMonitor) announceFaults() {
	all := map[faultKey]int64{}
	maps.Copy(all, l.found)
	if im := l.node.View.Image(); len(im.ExpiredUnread) > 0 {
		now := kafka.Timestamp(l.node.Expiry().Now.UnixMilli())
		for _, g := range l.groups {
			for _, c := range im.ExpiredUnread.Of(g.id) {
				if t := im.Stored(c.StoredAs); t != nil && c.Shown(now) > 0 {
					all[faultKey{faultExpired, g.id, t.Name}] = c.Records
				}
			}
		}
	}
	r, room := &faultReport{}, metric.MaxGroups
	for key, value := range all {
		r.faults = append(r.faults, fault{key, value})
	}
	slices.SortFunc(r.faults, func(a, b fault) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.group, b.group), cmp.Compare(a.topic, b.topic))
	})
	r.faults = admit(r.faults, &room, &r.omitted)
	var conditions [len(faultKinds)][]health.Condition
	for _, f := range r.faults {
		conditions[f.kind] = append(conditions[f.kind], f.condition())
	}
	for k, row := range faultKinds {
		l.node.Health.Conditions.Replace(row.condition, conditions[k]...)
	}
	l.faults.Store(r)
}

func (f fault) condition() health.Condition {
	c := health.Condition{Subject: f.topic + " " + f.group, Problem: fmt.Sprintf(faultKinds[f.kind].problem, f.group, f.topic, f.value)}
	why := "`chronik-server group why " + config.Quote(f.group) + "` shows the cause and the next step"
	if f.kind == faultExpired {
		return c.Advise("%s; when the loss is handled, run %s", why, remedy.AcknowledgeExpired.With(f.group))
	}
	return c.Advise("%s", why)
}

// writeFaults runs on the goroutine of an HTTP request.
func (l *lagMonitor) writeFaults(w io.Writer) {
	r := l.faults.Load()
	for _, f := range r.faults {
		metric.Sample(w, f.value, faultKinds[f.kind].metric, "group", f.group, "topic", f.topic)
	}
	metric.Omitted(w, "group_fault", r.omitted)
}
