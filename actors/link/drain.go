package link

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// drainTimeout bounds a drain beyond its quiet period, far below the producers' delivery.timeout.ms.
	drainTimeout = 10 * time.Second
	// forwardingTimeout ends a drain that pauses forwarded writes and has not caught up.
	forwardingTimeout = 4500 * time.Millisecond
	// longDrainTimeout lets a transaction with the default timeout end.
	longDrainTimeout = 75 * time.Second
	// settleTime is how long the source's end offsets may still advance because of in-flight requests and ACL propagation.
	settleTime = 2 * time.Second
)

var errOpenTransaction = errors.New("a transaction is open at the source")

// drain is the Draining phase of a promotion. It verifies that the mirrors contain all of the source's records, and that
// writes to the source have stopped.
type drain struct {
	*promotion
	// sealed is set once no forwarded batch is under way and the fence, if any, is set.
	sealed bool
	// ends holds the source's high watermarks as of readAt. movedAt is when they last changed. If they advance after
	// settledAt, a producer is still writing.
	ends                       map[wal.GroupID]kafka.Offset
	readAt, movedAt, settledAt time.Duration
	reports                    reports
	// transactions is set once a drain that fences the source has seen an open transaction.
	transactions bool
	// finishing is set during the steps that follow a successful comparison.
	finishing bool
	// syncErr is why the latest final pass failed.
	syncErr error
}

func (d *drain) forwards() bool {
	return len(d.topics.where(func(m *cluster.Mirror) bool { return m.Promotion.Resume == cluster.Forwarding })) > 0
}

// quiet returns how long the source's ends must not move.
func (d *drain) quiet() time.Duration {
	switch request := d.request(); {
	case request.QuietMs > 0:
		return time.Duration(request.QuietMs) * time.Millisecond
	case request.Fence && d.r.link.Chronik:
		return 0
	case request.Fence:
		return time.Second
	case d.forwards():
		return 2 * time.Second
	}
	return 5 * time.Second
}

// usesForwardingTimeout reports whether forwardingTimeout applies. An operator who sets a quiet period accepts a longer pause.
func (d *drain) usesForwardingTimeout() bool {
	return d.forwards() && d.request().QuietMs == 0 && !d.finishing
}

func (d *drain) timeout() time.Duration {
	extra := time.Duration(d.topics.partitions()) * time.Millisecond
	switch {
	case d.usesForwardingTimeout():
		return forwardingTimeout + extra
	case !d.forwards() && (!d.request().Fence || d.transactions):
		return d.quiet() + longDrainTimeout
	}
	return d.quiet() + drainTimeout + extra
}

func (d *drain) timedOut(age time.Duration) string {
	why := fmt.Sprintf("the drain timed out after %v: %v", age.Round(time.Second), d.waiting)
	if d.usesForwardingTimeout() {
		why += "; --quiet-period allows a longer pause"
	}
	return why
}

// advance runs all of the drain's checks once, and moves the topics to Promoting if they pass.
func (d *drain) advance(done func(error)) {
	r, ts := d.r, d.topics
	with := func(f func(topics, func(error))) step { return func(next func(error)) { f(ts, next) } }
	var movedAt time.Duration
	finish := func(err error) {
		d.finishing = err == nil
		done(err)
	}
	sequence(finish, with(d.seal), with(d.readEnds), with(d.compare), with(d.compareLogEnds),
		func(next func(error)) {
			d.finishing = true
			movedAt, d.waiting = d.movedAt, cmp.Or(d.syncErr, errors.New("copying group offsets"))
			r.syncs.final(d.reports.ends(ts), func(synced checklist.List, err error) {
				d.syncErr = err
				if open := r.admit(ts, d.request(), synced); err == nil && open != nil {
					err = &fallback{open, true}
				}
				next(err)
			})
		},
		with(d.compareTopics), with(d.readEnds),
		func(next func(error)) {
			if d.movedAt != movedAt {
				next(errors.New("the source has just taken more records"))
				return
			}
			c := ts.edit(func(t *cluster.Topic, m *cluster.Mirror) {
				m.State, m.Cutover = cluster.Promoting, d.reports.cutover(t)
			})
			if ts[0].Mirror.Promotion.All {
				c.Passive = new(true)
			}
			r.commit(c, "promoting mirrors", next)
		})
}

// seal waits for in-flight forwarded batches, which a fence would reject, and then fences the source if requested.
func (d *drain) seal(ts topics, done func(error)) {
	if d.sealed {
		done(nil)
		return
	}
	steps := []step{func(next func(error)) {
		poll(d.r.host, ts, d.index, func(got reports) { next(got.check(ts, forwardsAnswered)) })
	}}
	if d.request().Fence {
		steps = append(steps, d.r.confirm(ts), func(next func(error)) {
			d.waiting = errors.New("fencing the source")
			fenceSource(d.r, ts, next)
		})
	}
	sequence(func(err error) {
		d.sealed, d.settledAt = err == nil, d.r.now()+settleTime
		done(err)
	}, steps...)
}

func forwardsAnswered(r *message.MirrorReport) error {
	if r.Position.State != cluster.Draining || r.Position.Forwarded > 0 {
		return errors.New("forwarded batches are under way")
	}
	return nil
}

func openTransaction(r *message.MirrorReport) error {
	if r.Position.Stable != r.Position.End {
		return fmt.Errorf("%w since offset %d; stop its producer", errOpenTransaction, r.Position.Stable)
	}
	return nil
}

func (d *drain) readEnds(ts topics, done func(error)) {
	if d.request().Fence && d.r.link.Chronik {
		d.readFencedEnds(ts, done)
		return
	}
	d.r.client.ListOffsets(ts.indexes(), kafkaclient.Latest, false, func(got map[kafkaclient.Partition]kafkaclient.Offset) {
		done(d.observe(ts, func(t *cluster.Topic, index int) (kafka.Offset, error) {
			o := got[kafkaclient.Partition{Topic: t.Name, Index: int32(index)}]
			return kafka.Offset(o.Offset), o.Err
		}))
	})
}

func (d *drain) readFencedEnds(ts topics, done func(error)) {
	d.r.roles(func(roles admincall.LinkRolesResponse, err error) {
		if err == nil {
			err = d.observe(ts, func(t *cluster.Topic, index int) (kafka.Offset, error) {
				role := roles.Topics[t.Name]
				if role.ID != t.ID || role.State != cluster.Fenced || role.Attempt != t.Mirror.Attempt || index >= len(role.Ends) {
					return 0, errors.New("the source has not logged the fence, or has an open transaction")
				}
				return role.Ends[index], nil
			})
		}
		if err == nil {
			done(nil)
			return
		}
		poll(d.r.host, ts, d.index, func(got reports) {
			d.noteTransactions(got)
			done(err)
		})
	})
}

// noteTransactions extends the drain's deadlines while a transaction is open at a fenced source, since its marker will still
// advance the end offset.
func (d *drain) noteTransactions(got reports) {
	fences := d.request().Fence
	for _, r := range got {
		if fences && r.Position.Stable != r.Position.End {
			d.transactions, d.settledAt = true, d.r.now()+settleTime
		}
	}
}

// observe notes the source's ends. It fails the attempt if a producer still writes there.
func (d *drain) observe(ts topics, endOf func(*cluster.Topic, int) (kafka.Offset, error)) error {
	now := d.r.now()
	ends := map[wal.GroupID]kafka.Offset{}
	moved := false
	for _, t := range ts {
		for i, p := range t.Partitions {
			end, err := endOf(t, i)
			if err != nil {
				return fmt.Errorf("%s-%d: %w", t.Name, i, err)
			}
			old, known := d.ends[p.Group]
			if known && end > old && d.readAt > d.settledAt {
				advice := "stop or move it, or use --fence-source"
				if d.request().Fence {
					advice = "super users pass the fence, so stop or move it"
				}
				return failf("a producer still writes to %s-%d at the source (offset %d); %s", t.Name, i, old, advice)
			}
			ends[p.Group], moved = end, moved || !known || end != old
		}
	}
	d.ends, d.readAt = ends, now
	if moved {
		d.movedAt = max(now, d.movedAt+1)
	}
	return nil
}

// compare succeeds if the mirrors have reached the source's end offsets, and these have not changed for the quiet period.
func (d *drain) compare(ts topics, done func(error)) {
	poll(d.r.host, ts, d.index, func(got reports) {
		d.reports = got
		d.noteTransactions(got)
		err := got.check(ts, func(r *message.MirrorReport) error { return drained(r, d.ends[r.Group]) })
		err = cmp.Or(err, d.admitKeys(ts, got))
		if quiet := d.quiet(); err == nil && d.r.now()-d.movedAt < quiet {
			err = fmt.Errorf("checking that the source stays quiet for %v", quiet)
		}
		done(err)
	})
}

// compareLogEnds waits for records above the source's high watermarks, which acks=1 may have acknowledged.
func (d *drain) compareLogEnds(ts topics, done func(error)) {
	if d.request().Fence && d.r.link.Chronik { // fencedEnds covers them
		done(nil)
		return
	}
	readLogEnds(d.r.client, ts.names(), func(got logEnds) { done(got.check(ts, d.ends)) })
}

func drained(r *message.MirrorReport, sourceEnd kafka.Offset) error {
	switch at := &r.Position; {
	case at.End != sourceEnd || at.Next != sourceEnd:
		return fmt.Errorf("the mirror ends at offset %d, and the source at %d", at.End, sourceEnd)
	case r.SourceEnd != sourceEnd || r.LagMs != 0: // a new leader has not checked for truncation yet
		return errors.New("the leader has not confirmed the source's end")
	case at.Forwarded > 0:
		return forwardsAnswered(r)
	}
	return openTransaction(r)
}

// compareTopics fails the attempt, with a retry, if topics or partitions at the source have changed during the drain.
func (d *drain) compareTopics(ts topics, done func(error)) {
	r, request := d.r, d.request()
	survey(r.host, r.client, r.link, func(found []*sourceTopic, _ []string, err error) {
		if err != nil {
			done(err)
			return
		}
		others := byName(found)
		for _, t := range ts {
			if s := others[t.Name]; s == nil || s.relation != mirrored || int(s.Partitions) != len(t.Partitions) {
				done(&fallback{fmt.Errorf("topic %s has changed at the source", t.Name), true})
				return
			}
			delete(others, t.Name)
		}
		var created checklist.List
		for _, s := range found {
			local := r.image().Topics[s.Name]
			unmirrored := s.relation == missing || s.relation == conflicting || s.relation == orphaned
			leftBehind := s.relation == mirrored && local != nil && mirrorOf(local).Promotion == nil
			if others[s.Name] != nil && request.All && (unmirrored || leftBehind) {
				created.Add(checklist.Topic.Of(s.Name, "topic %s was created at the source", s.Name))
			}
		}
		if open := created.Open(request.Accepted); len(open) > 0 {
			done(&fallback{&openItems{r.name, open}, true})
			return
		}
		done(nil)
	})
}
