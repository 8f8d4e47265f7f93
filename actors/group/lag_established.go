package group

import (
	"slices"
	"time"

	"chronik/actors/cluster"
)

// A group is established in a topic once it is clearly no test run; only then is its stop worth an alarm. The monitor samples
// the group's use at most once per sampleEvery. The samples are counted in the metadata, so they add up over the runs of a
// scheduled job and over coordinators: a steady consumer is established after an hour, and a nightly job at its fifth run.
// Only the first sample needs an earlier use on the same node.
const (
	sampleEvery = 15 * time.Minute
	// samplesNeeded establish a group in a topic. The same number of consecutive samples without the topic undo that.
	samplesNeeded = 4
)

// noteUse records the present members' subscriptions, at each measurement and before the members change. A job may read its
// topics in turn, so each topic has its own time.
func (w *lagWatch) noteUse(now time.Duration) {
	if !w.hasMembers || w.joining {
		return
	}
	w.used = true
	if w.subscribedAt == nil {
		w.subscribedAt = map[string]time.Duration{}
	}
	for _, topic := range w.topics {
		if _, known := w.subscribedAt[topic]; known || len(w.subscribedAt) < maxUncommittedTopics {
			w.subscribedAt[topic] = now
		}
	}
}

func (w *lagWatch) subscribedLately(topic string, now time.Duration) bool {
	at, known := w.subscribedAt[topic]
	return known && now-at < sampleEvery
}

// expectedTopics returns the present and recent subscriptions, in order.
func (w *lagWatch) expectedTopics(now time.Duration) []string {
	topics := slices.Clone(w.topics)
	for topic := range w.subscribedAt {
		if w.subscribedLately(topic, now) {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// takeUse reports whether the group has had members or commits since the last call.
func (g *lagGroup) takeUse(now time.Duration) bool {
	w := g.watch
	if w == nil || w.joining {
		return false
	}
	used := w.used
	w.used = false
	if used && g.sampleFrom == 0 {
		g.sampleFrom = now + sampleEvery
	}
	return used
}

// sampleUse records that a group is in use, and whether it reads topic t.
func (l *lagMonitor) sampleUse(g *lagGroup, t *cluster.Topic, c cluster.UnreadCount, subscribed bool) {
	update := cluster.UnreadUpdate{Kind: cluster.UnreadSampled, Group: g.id, StoredAs: t.StoredAs()}
	if subscribed == c.Established {
		if c.Established && c.Samples > 0 { // the group has returned to the topic
			l.queue(update)
		}
		return
	}
	firstRun := c.Samples == 0 && l.node.Env.Clock.Monotonic() < g.sampleFrom // most such groups never return
	sinceSample := l.node.Expiry().Now.Sub(time.UnixMilli(int64(c.SampledAt))).Abs()
	switch {
	case firstRun || sinceSample < sampleEvery:
		return
	case c.Samples+1 < samplesNeeded:
		update.To = c.Samples + 1
	case subscribed:
		update.Kind = cluster.UnreadEstablished
	default:
		update.Kind = cluster.UnreadUnsubscribed
	}
	l.queue(update)
}

// noteRemoved ends a group's alarms for each of the topics that has no offset left.
func (l *lagMonitor) noteRemoved(g *lagGroup, topics map[string]bool) {
	if len(topics) == 0 {
		return
	}
	for p := range g.offsets {
		delete(topics, p.topic)
	}
	im := l.node.View.Image()
	for name := range topics {
		if t := im.Topics[name]; t != nil && im.ExpiredUnread.Get(g.id, t.StoredAs()).Established {
			l.queue(cluster.UnreadUpdate{Kind: cluster.UnreadUnsubscribed, Group: g.id, StoredAs: t.StoredAs()})
		}
	}
}

// acknowledgedSinceUse reports whether `group acknowledge` came after the group's last commit and member.
func (g *lagGroup) acknowledgedSinceUse(c cluster.UnreadCount) bool {
	return g.idleSince != inUse && int64(c.AcknowledgedAt) >= g.idleSince
}

// stoppedIn reports whether a group that is not in use is still expected to read the topic of c. It depends only on
// durable facts, so every coordinator gives the same answer.
func (l *lagMonitor) stoppedIn(g *lagGroup, c cluster.UnreadCount) bool {
	return c.Established && !g.acknowledgedSinceUse(c) && idleTime(g.idleSince, l.node.Expiry().Now) < stoppedFor
}

// hasStopped is stoppedIn for any topic.
func (l *lagMonitor) hasStopped(im *cluster.Image, g *lagGroup) bool {
	return slices.ContainsFunc(im.ExpiredUnread.Of(g.id), func(c cluster.UnreadCount) bool { return l.stoppedIn(g, c) })
}
