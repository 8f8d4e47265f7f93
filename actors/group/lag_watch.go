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
	"chronik/protocol/kafka"
	"chronik/protocol/lag"
	"chronik/wal"
)

const (
	// watchFor is how long a group is watched after its last member has left, or after a commit without members.
	watchFor = 15 * time.Minute
	// maxJoins is how many joins of a group are remembered.
	maxJoins = 64
	// maxJumps is how many commits in a partition are told apart between two measurements.
	maxJumps = 16
	// maxMemberless bounds the watched groups without members, whose memory is accounted as that of idle groups.
	maxMemberless = 10_000
	// maxUncommitted bounds the partitions without an offset that are watched, over all groups.
	maxUncommitted = 100_000
)

// lagWatch is what the monitor knows about a group that has been used lately, beyond its offsets. All times are monotonic.
type lagWatch struct {
	membership
	active         time.Duration            // when the group last had members, or committed
	inUseUntil     time.Duration            // set by repeated commits without members
	lastMemberless time.Duration            // the last such commit; 0 if none
	commitInterval time.Duration            // the longest time between its commits without members; 0 until it advances that way
	commits        bool                     // it has had offsets; some applications never commit
	used           bool                     // it has had stable members or commits since the last measurement
	subscribedAt   map[string]time.Duration // by topic: the last time that a member was subscribed
	joins          []time.Duration
	stops          []time.Duration // the last times at which the group became empty, at most lag.ManyJoins

	jumps  map[*lagPartition][]jump // since the last measurement, oldest first
	stalls map[*lagPartition]stall
	// uncommitted has the subscribed partitions without an offset. The value is the first offset that the group should
	// have read, or -1 until the partition is measured.
	uncommitted map[*lagPartition]int64
	nextGroup   wal.GroupID // Image.NextGroup at the last measurement; 0 before the first

	consumed map[string]*consumption        // by topic
	late     map[*lagPartition]*consumption // from a late commit until the partition keeps up
	shareLag int64                          // as a share group last reported it; -1 if unknown
}

// offsetMove is a commit in one partition. from is lag.Unknown for the first.
type offsetMove struct {
	partition *lagPartition
	from, to  int64
}

// jump is a run of commits in a partition. at is the time of the first, so that a record that was deleted later never
// counts as skipped.
type jump struct {
	from, to int64
	at       time.Duration
}

// consumption counts the offsets that a group has passed in a topic or partition.
type consumption struct {
	total int64
	at    time.Duration // of the last commit
	meter rateMeter
	// The last commits that did and did not reach the recent records; 0 if none.
	promptAt, lateAt time.Duration
}

// stall is an offset that has not moved, although it is not at the end of its partition.
type stall struct {
	offset int64
	since  time.Duration
}

// inUse reports whether the group has consumers, even if they do not join or keep restarting.
func (w *lagWatch) inUse(now time.Duration) bool {
	restarting := len(w.stops) == lag.ManyJoins && now-w.stops[0] <= watchFor
	return w.hasMembers || now < w.inUseUntil || restarting
}

// unsubscribedFrom reports whether the group's present or last members are known not to subscribe to a topic. Its offsets stay
// until they expire. Consumers that commit without joining may read any topic.
func (w *lagWatch) unsubscribedFrom(topic string, now time.Duration) bool {
	_, subscribed := slices.BinarySearch(w.topics, topic)
	return len(w.topics) > 0 && !subscribed && now >= w.inUseUntil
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
	if w.hasMembers && !m.hasMembers {
		w.stops = append(w.stops[max(len(w.stops)+1-lag.ManyJoins, 0):], w.active)
	}
	w.noteUse(w.active)
	last := w.topics
	w.membership = m.membership
	if m.topics == nil && (m.joining || !m.hasMembers) { // a group that was idle has forgotten its subscriptions
		w.topics = last
	}
	w.inUseUntil, w.lastMemberless, w.commitInterval = 0, 0, 0
	for range m.Joins {
		w.joins = append(w.joins[max(len(w.joins)+1-maxJoins, 0):], w.active)
	}
}

// noteCommit records that a group has replaced offsets.
func (l *lagMonitor) noteCommit(g *lagGroup, moves []offsetMove) {
	if len(moves) == 0 {
		return
	}
	now := l.node.Env.Clock.Monotonic()
	if g.watch == nil {
		if g.share || l.memberless >= maxMemberless {
			return
		}
		l.memberless++
		l.watch(g)
	}
	w := g.watch
	if !g.share { // a share group's offsets are polled, which is no use of the group
		w.active, w.used = now, true
		if !w.hasMembers && !w.noteMemberlessCommit(moves, now) {
			return
		}
	}
	for _, m := range moves {
		if m.from != m.to && m.from >= 0 {
			w.addJump(m, now)
			w.addConsumed(m, now)
		}
	}
}

// noteMemberlessCommit reports whether a commit without members comes from a consumer. A single one may be a reset.
func (w *lagWatch) noteMemberlessCommit(moves []offsetMove, now time.Duration) (consuming bool) {
	last := w.lastMemberless
	w.lastMemberless = now
	if last == 0 || now-last > watchFor {
		w.consumed, w.late, w.commitInterval = nil, nil, 0
		return false
	}
	w.inUseUntil = now + watchFor
	if slices.ContainsFunc(moves, func(m offsetMove) bool { return m.to > m.from }) {
		w.commitInterval = max(w.commitInterval, now-last)
	}
	return true
}

// addJump joins commits that are less than a second apart, and those beyond maxJumps.
func (w *lagWatch) addJump(m offsetMove, now time.Duration) {
	if w.jumps == nil {
		w.jumps = map[*lagPartition][]jump{}
	}
	all := w.jumps[m.partition]
	if n := len(all); n == maxJumps || (n > 0 && now-all[n-1].at < time.Second) {
		all[n-1].to = m.to
		return
	}
	w.jumps[m.partition] = append(all, jump{m.from, m.to, now})
}

func (w *lagWatch) addConsumed(m offsetMove, now time.Duration) {
	if w.consumed == nil {
		w.consumed = map[string]*consumption{}
	}
	c := w.consumed[m.partition.topic]
	if c == nil {
		c = &consumption{}
		w.consumed[m.partition.topic] = c
	}
	c.add(m, now)
	if w.late[m.partition] == nil && m.partition.history.age(kafka.Offset(m.to), now) > lag.Recent {
		if w.late == nil {
			w.late = map[*lagPartition]*consumption{}
		}
		w.late[m.partition] = &consumption{}
	}
	if own := w.late[m.partition]; own != nil {
		own.add(m, now)
	}
}

// sample updates the rate at the end of a measurement.
func (c *consumption) sample(now time.Duration) {
	if now-c.at < rateWindow/2 {
		c.meter.add(c.total, c.at) // from commit to commit, so that a long commit interval does not distort the rate
	} else {
		c.meter.add(c.total, now)
	}
}

func (c *consumption) add(m offsetMove, now time.Duration) {
	c.total += max(m.to-int64(m.partition.position(m.from)), 0)
	c.at = now
	switch h := m.partition.history; {
	case h.age(kafka.Offset(m.to), now) > lag.Recent:
		c.lateAt = now
	case len(h) > 0 && now-h[0].at > lag.Recent: // a shorter history takes all records for recent
		c.promptAt = now
	}
}

// keepsUp reports whether the latest commits have all reached the recent records. Unlike the present lag, that does not
// depend on the commit interval.
func (c *consumption) keepsUp(now time.Duration) bool {
	return c.promptAt > c.lateAt && (c.lateAt == 0 || now-c.lateAt > rateWindow/2)
}

// prepareWatches begins a measurement: it ends the watches of unused groups, and finds the partitions to probe for the others.
func (l *lagMonitor) prepareWatches(im *cluster.Image) {
	now := l.node.Env.Clock.Monotonic()
	var watched []lagKey
	for key, g := range l.groups {
		if g.watch == nil && l.stoppedWithoutOffset(im, g) {
			g.watch = &lagWatch{shareLag: -1, active: now - watchFor}
		}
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
		g.watch.noteUse(now)
		maps.DeleteFunc(g.watch.subscribedAt, func(topic string, _ time.Duration) bool { return im.Topics[topic] == nil })
		if w := g.watch; !w.hasMembers {
			// Only a watch gives a share group's offsets, and the positions in partitions without one.
			needed := now-w.active <= watchFor || (g.share && l.hasStopped(im, g)) || l.stoppedWithoutOffset(im, g)
			if !needed || l.memberless == maxMemberless {
				l.unwatch(g)
				l.removeIfEmpty(key)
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
	topics := l.node.View.Image().Topics
	maps.DeleteFunc(w.consumed, func(topic string, _ *consumption) bool { return topics[topic] == nil })
	for _, c := range w.consumed {
		c.sample(now)
	}
	maps.DeleteFunc(w.late, func(p *lagPartition, c *consumption) bool { return p.deleted || p.groups == 0 || c.keepsUp(now) })
	for _, c := range w.late {
		c.sample(now)
	}
}

// describeProgress fills in what `group why` needs from the coordinator.
func (l *lagMonitor) describeProgress(g *lagGroup, now time.Duration, reply *message.DescribeLagReply) {
	w := g.watch
	if w == nil {
		return
	}
	if overdue := now-w.active > 2*w.commitInterval+lagEvery; !overdue {
		reply.CommitInterval = w.commitInterval
	}
	reply.Consumed = map[string]float64{}
	for topic, c := range w.consumed {
		if rate := c.meter.rate(); rate >= 0 {
			reply.Consumed[topic] = rate
		}
		if c.keepsUp(now) {
			reply.KeepsUp = append(reply.KeepsUp, topic)
		}
	}
	slices.Sort(reply.KeepsUp)
	joinsSince := func(t time.Duration) int {
		if !w.inUse(now) { // its consumers have stopped, however many they were
			return 0
		}
		return w.joinsSince(t)
	}
	if !g.hasOffsets() && !g.share {
		reply.JoinsWithoutCommit = joinsSince(now - watchFor)
	}
	var all []message.PartitionProgress
	for p, offset := range l.positionsOf(g) {
		if p.deleted {
			continue
		}
		x := message.PartitionProgress{Topic: p.topic, Partition: p.partition, Offset: offset, Produced: lag.Unknown}
		if s, ok := w.stalls[p]; ok && s.offset == offset {
			x.StalledMs, x.Joins = (now - s.since).Milliseconds(), joinsSince(s.since)
		}
		if p.known {
			x.Produced = p.produced.rate()
		}
		if c := w.late[p]; c != nil {
			x.Consumed = max(c.meter.rate(), 0)
		}
		all = append(all, x)
	}
	slices.SortFunc(all, func(a, b message.PartitionProgress) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	reply.Partitions = all
}
