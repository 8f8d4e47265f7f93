package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/wal"
)

const (
	// watchFor is how long a group is watched after its last member has left, or after a commit without members.
	watchFor = 15 * time.Minute
	// maxJoins is how many joins of a group are remembered, and manyJoins how many show that its consumers keep restarting.
	maxJoins  = 64
	manyJoins = 3
	// maxMemberless bounds the watched groups without members, whose memory is accounted as that of idle groups.
	maxMemberless = 10_000
	// maxUncommitted bounds the partitions without an offset that are watched, over all groups.
	maxUncommitted = 100_000
	// rateWindow is the longest period over which rates are measured. The shortest, after a start, is lagEvery.
	rateWindow = 4 * time.Minute
)

// lagWatch is what the monitor knows about a group that has been used lately, beyond its offsets. All times are monotonic.
type lagWatch struct {
	membership
	active     time.Duration // when the group last had members, or committed
	standalone time.Duration // until when it counts as in use because it has committed without members
	commits    bool          // it has had offsets; some applications never commit
	joins      []time.Duration

	jumps  map[*lagPartition]jump // since the last measurement
	stalls map[*lagPartition]stall
	// uncommitted has the subscribed partitions without an offset. The value is the first offset that the group should
	// have read, or -1 until the partition is measured.
	uncommitted map[*lagPartition]int64
	counted     map[wal.GroupID]int64 // the end of the expired offsets that were passed on for counting

	consumed map[string]int64 // offsets, by topic
	marks    []rateMark       // at most three, oldest first; the last is of the last measurement
	shareLag int64            // as a share group last reported it; -1 if unknown
}

// jump is a partition's largest commit between two measurements. A consumer that resets its position makes one.
type jump struct {
	from, to int64
	at       time.Duration
}

// stall is an offset that has not moved, although it is not at the end of its partition.
type stall struct {
	offset int64
	since  time.Duration
}

type rateMark struct {
	at       time.Duration
	consumed map[string]int64
}

// inUse reports whether somebody relies on the group. Only then do its faults raise alarms.
func (w *lagWatch) inUse(now time.Duration) bool {
	return w.hasMembers || now < w.standalone || w.joinsSince(now-watchFor) >= manyJoins
}

func (w *lagWatch) joinsSince(t time.Duration) int {
	earlier, _ := slices.BinarySearch(w.joins, t)
	return len(w.joins) - earlier
}

func (l *lagMonitor) watch(g *lagGroup) *lagWatch {
	if g.watch == nil {
		g.watch = &lagWatch{shareLag: -1}
	}
	g.watch.active = l.node.Env.Clock.Monotonic()
	return g.watch
}

func (l *lagMonitor) setMembers(m *membersChanged) {
	g := l.group(m.Key)
	g.share = m.Share
	w := l.watch(g)
	w.membership = m.membership
	for range m.Joins {
		w.joins = append(w.joins[max(len(w.joins)+1-maxJoins, 0):], w.active)
	}
}

// noteCommit records that a group has replaced an offset.
func (l *lagMonitor) noteCommit(g *lagGroup, p *lagPartition, from, to int64) {
	w := g.watch
	if w == nil && l.memberless >= maxMemberless {
		return
	}
	if w == nil {
		l.memberless++
	}
	if !g.share { // a share group's offsets are polled, which is no use of the group
		w = l.watch(g)
		if !w.hasMembers {
			w.standalone = w.active + watchFor
		}
	}
	if from == to || from < 0 || w == nil {
		return
	}
	if w.jumps == nil {
		w.jumps = map[*lagPartition]jump{}
	}
	if last, ok := w.jumps[p]; !ok || to-from > last.to-last.from {
		w.jumps[p] = jump{from, to, l.node.Env.Clock.Monotonic()}
	}
	if w.consumed == nil {
		w.consumed = map[string]int64{}
	}
	w.consumed[p.topic] += max(to-int64(p.position(from)), 0)
}

// prepareWatches begins a measurement: it ends the watches of unused groups, and finds the partitions to probe for the others.
func (l *lagMonitor) prepareWatches(im *cluster.Image) {
	now := l.node.Env.Clock.Monotonic()
	var watched []lagKey
	for key, g := range l.groups {
		if g.watch != nil {
			watched = append(watched, key)
		}
	}
	slices.SortFunc(watched, func(a, b lagKey) int { // the last used first
		return cmp.Or(cmp.Compare(l.groups[b].watch.active, l.groups[a].watch.active), cmp.Compare(a.group, b.group), cmp.Compare(a.shard, b.shard))
	})
	l.memberless = 0
	room := maxUncommitted
	for _, key := range watched {
		g := l.groups[key]
		if w := g.watch; !w.hasMembers {
			if now-w.active > watchFor || l.memberless == maxMemberless {
				l.unwatch(g)
				l.removeIfBare(key)
				continue
			}
			l.memberless++
		}
		if g.share {
			l.pollShareGroup(key, g)
		} else {
			l.findUncommitted(im, g, &room)
		}
	}
}

func (l *lagMonitor) unwatch(g *lagGroup) {
	if g.watch != nil {
		for p := range g.watch.uncommitted {
			l.release(p)
		}
	}
	g.watch = nil
	if g.share {
		l.releaseAll(g)
	}
}

// findUncommitted updates the partitions that a group's members subscribe to, and in which it has no offset.
func (l *lagMonitor) findUncommitted(im *cluster.Image, g *lagGroup, room *int) {
	w := g.watch
	w.commits = w.commits || len(g.offsets) > 0 || g.packed != ""
	before := w.uncommitted
	w.uncommitted = nil
	if len(w.topics) > 0 {
		l.unpack(g) // for hasOffset
	}
	for _, name := range w.topics {
		t := im.Topics[name]
		if t == nil {
			continue
		}
		for i := range int32(len(t.Partitions)) {
			at := lagTarget{topicPartition{name, i}, t.StoredAs()}
			expected := w.commits || w.unassigned(at.topicPartition)
			if !expected || *room == 0 || l.hasOffset(g, at) {
				continue
			}
			if w.uncommitted == nil {
				w.uncommitted = map[*lagPartition]int64{}
			}
			p := l.partition(at)
			p.groups++
			*room--
			w.uncommitted[p] = -1
			if first, ok := before[p]; ok {
				w.uncommitted[p] = first
			}
		}
	}
	for p := range before {
		l.release(p)
	}
}

func (l *lagMonitor) hasOffset(g *lagGroup, at lagTarget) bool {
	offset, ok := g.offsets[l.partitions[at]]
	if !ok {
		offset, ok = g.offsets[l.partitions[lagTarget{topicPartition: at.topicPartition}]] // committed without a topic id
	}
	return ok && offset >= 0
}

// pollShareGroup asks a share group for its start offsets. They move on the partitions' leaders, so it cannot report them.
func (l *lagMonitor) pollShareGroup(key lagKey, g *lagGroup) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Version, req.Groups = 1, []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: g.id}}
	build := func(to message.ReplyTo) *message.GroupCall {
		return &message.GroupCall{ReplyTo: to, Group: g.id, Request: req}
	}
	ask.For(l.box, l.node.Groups, ask.NoDeadline, build, func(m *message.GroupReply, err error) {
		if l.groups[key] != g || g.watch == nil {
			return
		}
		g.watch.shareLag = -1
		if err != nil {
			return
		}
		if r := m.Response.(*kmsg.DescribeShareGroupOffsetsResponse); len(r.Groups) == 1 && r.Groups[0].ErrorCode == 0 {
			l.setShareOffsets(key, g, r.Groups[0].Topics)
		}
	})
}

func (l *lagMonitor) setShareOffsets(key lagKey, g *lagGroup, topics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	m := &offsetsChanged{Key: key, IdleSince: g.idleSince, Members: g.members}
	ended := maps.Clone(g.offsets)
	var total int64
	known := true
	for _, t := range topics {
		for _, x := range t.Partitions {
			at := lagTarget{topicPartition: topicPartition{t.Topic, x.Partition}}
			delete(ended, l.partitions[at])
			if x.StartOffset >= 0 {
				m.Changes = append(m.Changes, offsetChange{topicPartition: at.topicPartition, offset: x.StartOffset})
				total += x.Lag - extension.Waiting(&x.UnknownTags)
				known = known && x.Lag >= 0
			}
		}
	}
	for p := range ended {
		m.Changes = append(m.Changes, offsetChange{topicPartition: p.topicPartition, removed: true})
	}
	if known {
		g.watch.shareLag = total
	}
	l.update(m)
}

// endMeasurement updates the stalls, first offsets and rates of a group from the partitions' new ends.
func (l *lagMonitor) endMeasurement(g *lagGroup, now time.Duration) {
	w := g.watch
	for p, first := range w.uncommitted {
		switch {
		case !p.known:
		case w.unassigned(p.topicPartition) && (first < 0 || first > int64(p.start)):
			w.uncommitted[p] = int64(p.start)
		case first < 0: // its consumer may have begun at the end
			w.uncommitted[p] = int64(p.end)
		}
	}
	before := w.stalls
	w.stalls = nil
	for p, offset := range l.positionsOf(g) {
		_, moved := w.jumps[p]
		if moved || offset < 0 || (p.known && offset == int64(p.end)) {
			continue
		}
		s, ok := before[p]
		if !ok || s.offset != offset {
			s = stall{offset, now}
		}
		if w.stalls == nil {
			w.stalls = map[*lagPartition]stall{}
		}
		w.stalls[p] = s
	}
	if len(w.marks) == 3 {
		if w.marks[2].at-w.marks[1].at >= rateWindow/2 {
			w.marks = slices.Delete(w.marks, 0, 1)
		} else {
			w.marks = w.marks[:2]
		}
	}
	w.marks = append(w.marks, rateMark{now, maps.Clone(w.consumed)})
}

// progress returns what `group why` needs from the coordinator.
func (l *lagMonitor) progress(g *lagGroup, now time.Duration) (all []message.PartitionProgress, consumed map[string]float64) {
	w := g.watch
	if w == nil || len(w.marks) == 0 {
		return nil, nil
	}
	first, last := w.marks[0], w.marks[len(w.marks)-1]
	seconds := (last.at - first.at).Seconds()
	consumed = map[string]float64{}
	for p, offset := range l.positionsOf(g) {
		if p.deleted {
			continue
		}
		x := message.PartitionProgress{Topic: p.topic, Partition: p.partition, Offset: offset, Produced: -1}
		if s, ok := w.stalls[p]; ok && s.offset == offset {
			x.StalledMs, x.Joins = (now - s.since).Milliseconds(), w.joinsSince(s.since)
		}
		if earlier, ok := p.history.endAt(first.at); ok && p.known && seconds > 0 {
			x.Produced = float64(p.end-earlier) / seconds
			consumed[p.topic] = float64(last.consumed[p.topic]-first.consumed[p.topic]) / seconds
		}
		all = append(all, x)
	}
	slices.SortFunc(all, func(a, b message.PartitionProgress) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all, consumed
}
