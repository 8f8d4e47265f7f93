package link

import (
	"time"

	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
)

// runner schedules the work for one revision of a link.
type runner struct {
	*host
	name     string
	link     *cluster.ClusterLink // nil if it was deleted
	client   *kafkaclient.Client  // nil without a link
	attempts *attempts
	// all holds the topics whose Link or FormerLink is name, except for orphans. linked holds those that still have the link.
	all, linked, orphans topics
	// moving holds the topics that are fenced or being promoted. An idle tick scans only these.
	moving     topics
	partitions int
	// changed is when the link or its topics last changed. version is incremented whenever the link's status may have changed.
	changed time.Duration
	version uint64

	progress   progress
	discovery  discovery
	syncs      *syncs
	promotions map[int64]*promotion // by attempt
	finisher   finisher
	splitBrain splitBrain

	polling, checkingBrokers job
}

func newRunner(s *service, name string, l *cluster.ClusterLink) *runner {
	h := &host{node: s.node, box: s.box.Scope(), responses: s.responses}
	r := &runner{host: h, name: name, link: l, attempts: &s.attempts}
	r.discovery.r, r.finisher.r = r, r
	if l != nil {
		r.client = r.connect(l)
		r.syncs = newSyncs(r)
	}
	return r
}

func (r *runner) close() {
	r.box.Close()
	r.discovery.close()
	if r.link != nil {
		r.syncs.close()
		r.client.Close()
	}
}

func (r *runner) update(l *cluster.ClusterLink, all topics) {
	r.orphans = all.in(cluster.Orphaned)
	all = all.where(func(m *cluster.Mirror) bool { return !m.IsOrphan() })
	if l != r.link || len(all) != len(r.all) || !r.all.unchanged(r.image()) {
		r.changed = r.now()
		r.version++
	}
	r.link = l
	r.all = all
	r.linked = all.where(hasLink)
	r.partitions = all.partitions()
	r.moving = all.where(func(m *cluster.Mirror) bool {
		return m.Promotion != nil || m.State == cluster.Promoting || (m.State == cluster.Fenced && m.Link != "")
	})
	current := map[int64]*promotion{}
	for _, group := range r.moving.copying().byAttempt() {
		attempt := group[0].Mirror.Attempt
		p := r.promotions[attempt]
		if p == nil {
			p = newPromotion(r)
		}
		p.topics, current[attempt] = group, p
	}
	r.promotions = current
}

// interval stretches the period of work whose cost grows with the partitions, so that idle mirrors take a bounded
// share of a core.
func (r *runner) interval(base time.Duration) time.Duration {
	return base + time.Duration(r.partitions)*3*time.Millisecond
}

// busy reports whether a promotion is in a step that should be short.
func (r *runner) busy() bool {
	return r.now()-r.changed < drainTimeout && len(r.moving.in(cluster.Draining))+len(r.moving.in(cluster.Promoting)) > 0
}

func (r *runner) tick() {
	r.polling.every(r.host, r.interval(2*time.Second), func(done func()) { r.refresh(r.host, done) })
	r.finisher.tick()
	if r.link == nil {
		return
	}
	for _, group := range r.moving.copying().byAttempt() {
		r.promotions[group[0].Mirror.Attempt].tick()
	}
	if !r.link.Paused && !r.busy() {
		r.discovery.tick()
		r.syncs.tick()
		if r.link.Chronik {
			r.splitBrain.tick(r)
		} else { // only Kafka needs this check: an isolated Chronik node closes its connections
			r.checkingBrokers.every(r.host, 10*time.Second, r.client.LeaveStaleBrokers)
		}
	}
}

// refresh polls the progress of all read-only topics.
func (r *runner) refresh(h *host, done func()) {
	ts := r.all.where((*cluster.Mirror).ReadOnly)
	poll(h, ts, 0, func(got reports) {
		if got.failedSince(r.progress.reports) { // the source may have deleted a topic
			r.discovery.periodic.expedite()
		}
		r.progress.observe(h.now(), ts.copying(), got)
		r.version++
		done()
	})
}

// named addresses a command to the link.
func (r *runner) named(c *message.AlterLink) *message.AlterLink {
	c.Name = r.name
	if r.link != nil {
		c.SourceID = r.link.SourceID
	}
	return c
}

// commit proposes a command, and logs event on success. It does nothing if c.Mirrors is empty.
func (r *runner) commit(c *message.AlterLink, event string, done func(error)) {
	if len(c.Mirrors) == 0 {
		done(nil)
		return
	}
	r.alter(r.named(c), func(err error) {
		if err == nil {
			r.node.Env.Log.Info(event, "link", r.name, "topics", len(c.Mirrors), "first", c.Mirrors[0].Topic)
		}
		done(err)
	})
}

// current returns the link's topics in the newest image, which update may not have seen yet.
func (r *runner) current() topics {
	return topics(r.image().Mirrors()).where(func(m *cluster.Mirror) bool { return m.Link == r.name })
}
