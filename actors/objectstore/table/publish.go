package table

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/iceberg"
)

// maxPublishing is how many entries of the outside catalog a node changes at a time.
const maxPublishing = 4

var (
	errObsoleteEntry = errors.New("waiting for an obsolete entry to be dropped from the outside catalog")
	errNotRelocated  = errors.New("the table still names the files of its former location")
)

// publication tracks the publishing of one table to the outside catalog. Rounds never wait for it.
type publication struct {
	attempts
	// name and entry are the target of the last attempt. published is the last metadata file that was committed to it.
	name      string
	entry     cluster.CatalogEntry
	published string
	// certain is set if this node knows the catalog's current snapshot: an attempt has succeeded, and no later one has an
	// unknown outcome.
	certain bool
	// overdue is set if publishing fails while snapshots contain rows past the table's retention. Retention takes
	// precedence, so the published snapshot may then expire.
	overdue bool
	// snapshot is the id of the catalog's current snapshot of the table in dir. The next commit records it.
	snapshot int64
	dir      string
}

// holdsSnapshots reports whether the snapshot that the outside catalog points to is protected from expiry. t may be nil.
func (c *coordinator) holdsSnapshots(d *trackedTable, t *cluster.Table) bool {
	return t != nil && c.catalogPlan().names[t.Dir()] != "" && !d.publication.overdue
}

// keptSnapshot returns the id of the snapshot that must not expire because it is published, or 0.
func (c *coordinator) keptSnapshot(d *trackedTable, t *cluster.Table) int64 {
	switch p := &d.publication; {
	case !c.holdsSnapshots(d, t):
		return 0
	case p.snapshot != 0 && p.dir == t.Dir():
		return p.snapshot
	}
	return max(t.Published, 0)
}

// mayExpire reports whether snapshots other than the kept one may expire by their age.
func (c *coordinator) mayExpire(d *trackedTable) bool {
	return d.publication.certain || !c.holdsSnapshots(d, c.image().Tables[d.id])
}

// publishable returns a table and its name in the outside catalog, or nil if it should not be published.
func (plan catalogPlan) publishable(d *trackedTable) (*cluster.Table, string) {
	t := plan.image.Tables[d.id]
	hasCommit := t != nil && t.Version != 0
	if d.ended || len(plan.names) == 0 || !hasCommit || plan.names[t.Dir()] == "" {
		return nil, ""
	}
	return t, plan.names[t.Dir()]
}

// publish brings the outside catalog up to date, if there is one.
func (c *coordinator) publish(d *trackedTable) {
	p, plan := &d.publication, c.catalogPlan()
	if d.ended || p.running {
		return
	}
	t, name := plan.publishable(d)
	if entry := plan.entries[name]; name != p.name || entry != p.entry {
		p.name, p.entry = name, entry
		p.published = ""
		p.timer.Cancel()
	}
	unrecorded := plan.image.AtLeast(cluster.Level6) && p.entry.Dir == ""
	if t == nil || (t.Metadata == p.published && !unrecorded) {
		c.node.Health.Conditions.Clear(health.TableUnpublished, d.subject)
		return
	}
	if p.busy() {
		return
	}
	p.running = true
	c.outside.slots.acquire(c.now(), func() {
		finish := func(err error) {
			c.published(d, t.Name, err)
			c.outside.slots.release()
		}
		if !unrecorded {
			c.commitOutside(d, finish)
			return
		}
		c.recordEntries(message.RecordEntries{}, func(err error) {
			if err != nil {
				finish(err)
				return
			}
			c.commitOutside(d, finish)
		})
	})
}

// commitOutside publishes the newest version.
func (c *coordinator) commitOutside(d *trackedTable, finish func(error)) {
	p, plan := &d.publication, c.catalogPlan()
	t, name := plan.publishable(d)
	if t == nil {
		c.box.Post(func() { finish(nil) })
		return
	}
	entry := plan.entries[name]
	p.name, p.entry = name, entry
	p.published = ""
	blocked := plan.image.AtLeast(cluster.Level6) && entry.Dir != t.Dir()
	entry.Dir = t.Dir()
	var opened *iceberg.Table
	c.entryJob(name, entry, func(dir *directory, e iceberg.Entry) (err error) {
		opened, err = iceberg.Open(dir, t.Metadata)
		switch {
		case err != nil:
			return err
		case blocked:
			return errObsoleteEntry
		case opened.Location() != dir.location():
			return errNotRelocated
		}
		e.Unwanted = func() bool { // the metadata leader may have dropped the entry since this job began
			im := c.image()
			topic, table := im.Stored(d.id), im.Tables[d.id]
			return topic == nil || topic.TableName() != name || table == nil || table.Dir() != t.Dir()
		}
		return opened.Publish(e)
	}, func(wrote bool, err error) {
		if err != nil {
			p.certain = p.certain && !wrote
			if retention := d.inputs.config.Retention; retention > 0 && opened != nil && !p.overdue {
				p.overdue = opened.HoldsRowsBefore(c.node.Expiry().Now.Add(-retention))
				if p.overdue {
					c.expireSoon(d)
				}
			}
			finish(err)
			return
		}
		p.certain, p.overdue = true, false
		p.snapshot, p.dir = opened.Snapshot(), t.Dir()
		c.expireSoon(d)
		if entry.TakeOver {
			c.recordEntries(message.RecordEntries{Published: map[string]cluster.CatalogEntry{name: entry}}, finish)
			return
		}
		p.published = t.Metadata
		finish(nil)
	})
}

// expireSoon schedules a round for a snapshot that is no longer kept.
func (c *coordinator) expireSoon(d *trackedTable) {
	d.checkAt = min(d.checkAt, c.now()+d.inputs.config.SnapshotRetention())
	c.schedule(d)
}

// published handles the result of an attempt to publish, and schedules a retry after a failure.
func (c *coordinator) published(d *trackedTable, topic string, err error) {
	p := &d.publication
	p.running = false
	switch {
	case d.ended:
	case err == nil:
		p.retry.Reset()
		c.node.Health.Conditions.Clear(health.TableUnpublished, d.subject)
	default:
		pause := p.retry.Next(firstRetry, lastRetry)
		p.timer = c.box.After(pause, func() { c.publish(d) })
		c.reportOutside(health.Condition{Subject: d.subject,
			Problem: fmt.Sprintf("the outside catalog lacks the newest version of the table of %s: %v", topic, err)}, topic, pause, err)
	}
	c.publish(d)
}

// reportOutside counts a catalog failure, and raises TableUnpublished if the failure has persisted or is permanent.
func (c *coordinator) reportOutside(condition health.Condition, topic string, pause time.Duration, err error) {
	c.failures.Inc()
	replace := remedy.ReplaceEntry.Losing("that entry and its grants, but no files", topic)
	switch {
	case errors.Is(err, iceberg.ErrForeign):
		condition = condition.Advise("if this table is to have the name, run %s", replace)
	case pause < stalledAfter/2:
		return
	case errors.Is(err, iceberg.ErrUnloadable), errors.Is(err, iceberg.ErrAhead):
		condition = condition.Advise("check the catalog and its access to the store; if its entry is obsolete, run %s", replace)
	case strings.Contains(err.Error(), "Invalid locations"): // from Polaris
		condition.Advice = fmt.Sprintf("let the catalog's namespace have tables in %s/%s; see `chronik-server help table-reference`",
			c.objects.TableURL(), cluster.TablesDir)
	default:
		condition.Advice = "check the catalog, and the settings iceberg.catalog.* of every node"
	}
	if c.node.Health.Conditions.Raise(health.TableUnpublished, condition) {
		c.node.Env.Log.Warn("cannot commit table to the outside catalog; will retry", "topic", topic, "error", err)
	}
}
