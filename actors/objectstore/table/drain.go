package table

import (
	"maps"
	"slices"
	"time"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// flushEvery is how often a drain looks at its tables, and reminds their coordinators.
	flushEvery = 100 * time.Millisecond
	// boundsTimeout is how long a drain waits for the bounds of all logs. It asks for maxBoundsCalls at a time.
	boundsTimeout  = time.Second
	maxBoundsCalls = 64
)

// drain makes tables commit the remaining records of their topics, before the topics are deleted.
type drain struct {
	*host
	topics   []*cluster.Topic
	pause    bool // stops the producers, so that no record follows the bounds
	deadline time.Duration
	reply    func([]message.TopicLogs, error)
}

// drain serves the call DrainTables.
func (h *host) drain(req peerlink.TableDrain, reply func([]message.TopicLogs, error)) {
	d := &drain{host: h, pause: true, deadline: h.now() + req.Wait, reply: reply}
	im := h.image()
	for _, id := range req.Topics {
		if t := im.Stored(id); t != nil {
			d.topics = append(d.topics, t)
		}
	}
	d.readBounds(d.check)
}

// check ends the drain if the tables have reached the bounds that were just read, or the time is up.
func (d *drain) check(logs []message.TopicLogs) {
	if behind, _ := d.behind(logs); len(behind) == 0 || d.now() >= d.deadline {
		d.reply(logs, nil)
		return
	}
	d.flush(logs)
}

// behind returns the tables that may lack records, by coordinator, and whether all their bounds are known.
func (d *drain) behind(logs []message.TopicLogs) (tables map[wal.ReplicaID][]kafka.TopicID, known bool) {
	im := d.image()
	tables, known = map[wal.ReplicaID][]kafka.TopicID{}, true
	for _, l := range logs {
		topic := im.Stored(l.Topic)
		if offsets, unknown := im.Tables[l.Topic].Unread(l.Logs); (offsets > 0 || unknown > 0) && im.FillsTable(topic) {
			to := peerlink.TableCoordinator(d.node, topic)
			tables[to] = append(tables[to], l.Topic)
			known = known && unknown == 0
		}
	}
	return tables, known
}

// flush requests commits until the tables have reached the wanted log ends. It then reads the bounds again, which renews the
// write pause and extends it to new leaders.
func (d *drain) flush(wanted []message.TopicLogs) {
	behind, known := d.behind(wanted)
	for _, to := range slices.Sorted(maps.Keys(behind)) {
		peerlink.FlushTables.Ask(d.box, d.node, to, replyTimeout, behind[to], func(extension.None, error) {})
	}
	switch {
	case len(behind) == 0, d.now() >= d.deadline:
		d.readBounds(d.check)
	case known:
		d.box.After(flushEvery, func() { d.flush(wanted) })
	default:
		d.box.After(flushEvery, func() { d.readBounds(d.check) })
	}
}

// readBounds asks the leaders of all partitions for their log start and end offsets. If writes are to pause, it also asks
// the followers, since they may be elected.
func (d *drain) readBounds(done func([]message.TopicLogs)) {
	scope, calls := d.box.Scope(), &semaphore{free: maxBoundsCalls}
	var all []message.TopicLogs
	until := kafka.Timestamp(d.node.Stamp().Add(peerlink.DrainPause).UnixMilli())
	answers := map[wal.GroupID]int{}
	// A majority is not enough, since it can elect the replica that was not paused.
	unpaused := func(p *cluster.Partition) bool { return answers[p.Group] < len(p.All()) }
	finish := func() {
		scope.Close()
		for i, t := range d.topics {
			if d.pause && !slices.ContainsFunc(t.Partitions, unpaused) {
				all[i].PausedUntil = until
			}
		}
		done(all)
	}
	scope.After(boundsTimeout, finish)
	open := 0
	call := func(to wal.ReplicaID, group wal.GroupID, result *cluster.LogBounds) {
		described := func(bounds cluster.LogBounds, err error) {
			if err == nil {
				answers[group]++
			}
			if err == nil && bounds.End > result.End { // a deposed leader may answer too
				*result = bounds
			}
			calls.release()
			open--
			if open == 0 {
				finish()
			}
		}
		open++
		calls.acquire(d.now(), func() {
			peerlink.LogBounds.Ask(scope, d.node, to, replyTimeout, peerlink.BoundsRequest{Group: group, Pause: d.pause}, described)
		})
	}
	for i, t := range d.topics {
		all = append(all, message.UnknownLogs(t))
		for j, p := range t.Partitions {
			call(d.leaderOf(p.Group), p.Group, &all[i].Logs[j])
		}
	}
	if !d.pause {
		return
	}
	for i, t := range d.topics { // last, so that a slow follower holds up no leader's answer
		for j, p := range t.Partitions {
			for _, to := range d.followersOf(p) {
				call(to, p.Group, &all[i].Logs[j])
			}
		}
	}
}

// followersOf returns the nodes of a partition's followers that are online.
func (h *host) followersOf(p *cluster.Partition) (followers []wal.ReplicaID) {
	for _, id := range p.All() {
		if n := h.image().Nodes[id]; n != nil && h.node.View.Online(id) && n.Replica != h.leaderOf(p.Group) {
			followers = append(followers, n.Replica)
		}
	}
	return followers
}

// logBounds serves the call LogBounds.
func (h *host) logBounds(req peerlink.BoundsRequest, reply func(cluster.LogBounds, error)) {
	ask.For(h.box, h.node.View.Replica(req.Group), replyTimeout, func(to message.ReplyTo) *message.DescribeReplica {
		m := &message.DescribeReplica{ReplyTo: to}
		if req.Pause {
			m.PauseWrites = peerlink.DrainPause
		}
		return m
	}, func(m *message.DescribeReplicaReply, err error) {
		switch {
		case err != nil:
			reply(cluster.LogBounds{}, err)
		case !m.Leader:
			reply(cluster.LogBounds{End: kafka.NoOffset}, nil)
		case req.Pause:
			reply(cluster.LogBounds{Start: m.LogStart, End: m.LogEnd}, nil)
		default:
			reply(cluster.LogBounds{Start: m.LogStart, End: m.HighWatermark}, nil)
		}
	})
}

// flush serves the call FlushTables.
func (c *coordinator) flush(ids []kafka.TopicID, reply func(extension.None, error)) {
	for _, id := range ids {
		c.standIn(id)
		if d := c.tables[id]; d != nil && !d.running {
			d.appendWanted, d.appendAt = true, 0
			d.retryAt = min(d.retryAt, c.now()+firstRetry)
			c.schedule(d)
		}
	}
	reply(extension.None{}, nil)
}

// recordUnread commits a gap for the records that the table had not read when its topic was deleted.
func (r *round) recordUnread() {
	next := *r.state
	next.Progress = r.state.FinalProgress(kafka.Timestamp(r.node.Stamp().UnixMilli()))
	former := *next.Former
	former.Logs, former.PausedUntil = nil, 0
	next.Former = &former
	r.committer.commit(r.state, &next, r.then(r.again))
}

// warnUnread logs the unread records of a topic that was deleted before its table's first commit. Such a table is removed,
// so it cannot record a gap.
func (r *round) warnUnread() {
	if r.state.Former == nil {
		return
	}
	if offsets, unknown := r.state.Unread(r.state.Former.Logs); offsets > 0 || unknown > 0 {
		r.node.Env.Log.Warn("topic deleted before its table's first commit; no table is kept", "topic", r.state.Name,
			"directory", r.state.Root(), "unread_offsets", offsets, "unreachable_partitions", unknown)
	}
}
