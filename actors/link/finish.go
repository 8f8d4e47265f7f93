package link

import (
	"cmp"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kafka"
)

// maxAborted is how many aborted transactions the metadata keep for a partition.
const maxAborted = 100

// finisher completes promotions from Promoting on: it marks topics as promoted, fences the old primary, and watches the source
// for late writes.
type finisher struct {
	r                             *runner
	recording, settling, watching job

	raised  int64 // the latest forced attempt for which the schema ids were raised
	err     error // why topics are stuck in Promoting; nil if they only wait for their partition leaders
	peerErr error // why the old primary is not fenced, or not following
	// stranded counts the offsets that the source has beyond the promotion, by topic.
	stranded map[string]int64
}

func (f *finisher) tick() {
	r := f.r
	f.recording.every(r.host, r.interval(0)/100, f.record)
	if r.link != nil && !r.link.Paused {
		f.settling.every(r.host, idleTick+r.interval(0)/10, f.settle)
		f.watching.every(r.host, r.interval(3*time.Second), f.watch)
	}
}

// record moves topics to Promoted once all their partitions have logged the promotion.
func (f *finisher) record(done func()) {
	r, ts := f.r, f.r.moving.in(cluster.Promoting)
	finish := func(err error) {
		f.err = err
		done()
	}
	sequence(finish, func(next func(error)) { f.raiseSchemaIDs(ts, next) }, func(next func(error)) {
		poll(r.host, ts, 0, func(got reports) {
			logged := slices.DeleteFunc(ts, func(t *cluster.Topic) bool {
				return slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool {
					return got[p.Group] == nil || got[p.Group].Position.Promoted < t.Mirror.Generation
				})
			})
			r.commit(logged.edit(got.markPromoted), "topics are writable", next)
		})
	})
}

// raiseSchemaIDs advances the next schema id after a forced promotion, past any that the lost source may have assigned.
func (f *finisher) raiseSchemaIDs(ts topics, done func(error)) {
	var newest int64
	for _, t := range ts.where(hasLink) {
		if t.Mirror.Forced {
			newest = max(newest, t.Mirror.Attempt)
		}
	}
	if newest <= f.raised {
		done(nil)
		return
	}
	f.r.syncs.raiseSchemaIDs(func(err error) {
		if err == nil {
			f.raised = newest
		}
		done(err)
	})
}

func (rs reports) markPromoted(t *cluster.Topic, m *cluster.Mirror) {
	m.State = cluster.Promoted
	if p := m.Promotion; p != nil && !p.Switchover && (!m.Forced || !p.Fence) {
		m.Promotion = nil
	}
	if m.Cutover == nil {
		return
	}
	m.Cutover = &cluster.Cutover{Partitions: slices.Clone(m.Cutover.Partitions)}
	for i := range m.Cutover.Partitions {
		at, logged := &m.Cutover.Partitions[i], &rs[t.Partitions[i].Group].Position
		at.End = logged.PromotedAt
		for _, a := range logged.Aborted {
			at.Aborted = append(at.Aborted, cluster.AbortedTransaction{Producer: a.Producer, First: a.First})
		}
		if len(at.Aborted) > maxAborted { // keep the oldest, from which a table resumes after a drill
			slices.SortStableFunc(at.Aborted, func(a, b cluster.AbortedTransaction) int { return cmp.Compare(a.First, b.First) })
			at.Aborted = at.Aborted[:maxAborted]
		}
	}
}

// settle fences the old primary after a forced promotion, and waits for it to follow after a switchover.
func (f *finisher) settle(done func()) {
	r := f.r
	pending := r.moving.where(hasLink).where(func(m *cluster.Mirror) bool {
		return m.Promotion != nil && (m.State == cluster.Promoted || (m.State == cluster.Promoting && m.Forced && m.Promotion.Fence))
	})
	if len(pending) == 0 {
		done()
		return
	}
	r.roles(func(roles admincall.LinkRolesResponse, err error) {
		if err != nil {
			f.peerErr = err
			done()
			return
		}
		var settled, unfenced topics
		for _, t := range pending {
			role := roles.Topics[t.Name]
			fenced := role.State == cluster.Fenced && role.Attempt >= t.Mirror.Attempt
			switch {
			case role.State == cluster.Mirroring || role.State == cluster.Forwarding, t.Mirror.Forced && fenced && len(role.Ends) > 0:
				settled = append(settled, t)
			case !fenced:
				unfenced = append(unfenced, t)
			}
		}
		f.fence(unfenced, func(gone topics, fenceErr error) {
			c := slices.Concat(settled, gone).in(cluster.Promoted).edit(func(_ *cluster.Topic, m *cluster.Mirror) { m.Promotion = nil })
			r.commit(c, "the old primary is read-only", func(err error) {
				f.peerErr = cmp.Or(fenceErr, err)
				if fenceErr != nil { // each try is an event in the source's audit log
					r.box.After(retryDelay, done)
					return
				}
				done()
			})
		})
	})
}

// fence fences topics at the source. gone lists the topics that no longer exist there.
func (f *finisher) fence(ts topics, done func(gone topics, err error)) {
	var steps []step
	var gone topics
	var first error
	for _, group := range ts.byAttempt() {
		steps = append(steps, func(next func(error)) {
			fenceSource(f.r, group, func(fenceErr error) {
				f.r.roles(func(roles admincall.LinkRolesResponse, err error) {
					first = cmp.Or(first, fenceErr, err)
					for _, t := range group {
						if fenceErr == nil && err == nil && roles.Topics[t.Name].ID != t.ID {
							gone = append(gone, t)
						}
					}
					next(nil)
				})
			})
		})
	}
	sequence(func(error) { done(gone, first) }, steps...)
}

// watch counts stranded offsets: those written to the source after the promotion. The last counts are kept while the source is
// unreachable.
func (f *finisher) watch(done func()) {
	r, indexes := f.r, map[string][]int32{}
	if r.discovery.found == nil {
		done()
		return
	}
	ts := r.linked.where(func(m *cluster.Mirror) bool { return m.State == cluster.Promoted && m.Cutover != nil })
	for _, t := range ts {
		if s := r.discovery.found[t.Name]; s != nil && s.relation != recreated {
			for i := range s.Partitions {
				indexes[t.Name] = append(indexes[t.Name], i)
			}
		}
	}
	if len(indexes) == 0 {
		f.storeStranded(ts, nil, done)
		return
	}
	r.client.ListOffsets(indexes, kafkaclient.Latest, false, func(ends map[kafkaclient.Partition]kafkaclient.Offset) {
		stranded := map[string]int64{}
		for _, t := range ts {
			if count := strandedIn(t, indexes[t.Name], ends, f.strandedOf(t)); count > 0 {
				stranded[t.Name] = count
			}
		}
		drilled := ts.where(isDrill)
		if !r.link.Chronik || len(stranded)+len(drilled) == 0 {
			f.storeStranded(ts, stranded, done)
			return
		}
		// Roles are read after the offsets, so that records mirrored by a source that has just become the standby do not
		// count.
		r.roles(func(roles admincall.LinkRolesResponse, err error) {
			for name, role := range roles.Topics {
				if copies(role) || role.Drill {
					delete(stranded, name)
				}
			}
			if err != nil {
				done()
				return
			}
			over := slices.DeleteFunc(drilled, func(t *cluster.Topic) bool { return !follows(roles.Topics[t.Name], t) })
			if len(over) == 0 {
				f.storeStranded(ts, stranded, done)
				return
			}
			c := over.edit(func(_ *cluster.Topic, m *cluster.Mirror) { m.Drill, m.Discardable = false, false })
			r.commit(c, "the source of a drill has become the standby", func(error) { done() }) // the next run retries
		})
	})
}

func (f *finisher) strandedOf(t *cluster.Topic) int64 {
	return cmp.Or(f.stranded[t.Name], t.Mirror.Stranded)
}

// storeStranded persists the counts for the next metadata leader. A growing count is written only once it has more than
// doubled.
func (f *finisher) storeStranded(ts topics, stranded map[string]int64, done func()) {
	f.stranded = stranded
	ts = slices.DeleteFunc(ts, func(t *cluster.Topic) bool {
		return stranded[t.Name] >= t.Mirror.Stranded && stranded[t.Name] <= 2*t.Mirror.Stranded
	})
	c := ts.edit(func(t *cluster.Topic, m *cluster.Mirror) { m.Stranded = stranded[t.Name] })
	f.r.commit(c, "the source's offsets beyond the promotion have changed", func(error) { done() }) // the next run retries
}

func strandedIn(t *cluster.Topic, indexes []int32, ends map[kafkaclient.Partition]kafkaclient.Offset, before int64) int64 {
	var count, least int64
	for _, i := range indexes {
		var promotedAt kafka.Offset
		if at := t.Mirror.Cutover.Partitions; int(i) < len(at) {
			promotedAt = at[i].End
		}
		end := ends[kafkaclient.Partition{Topic: t.Name, Index: i}]
		if end.Err != nil {
			least = before
		}
		count += max(0, end.Offset-int64(promotedAt))
	}
	return max(count, least)
}
