package table

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
	"chronik/wal"
)

// pausedSubject is the subject of the health condition for paused publishing. It is not a valid topic name.
const pausedSubject = "all tables"

// outsideState is a node's work on the outside catalog, apart from each table's publication.
type outsideState struct {
	slots semaphore
	token string
	plan  catalogPlan
	drops map[string]*attempts // by the name of an obsolete entry
}

// catalogPlan is the desired state of the outside catalog according to an image. It is empty if no catalog is configured.
type catalogPlan struct {
	image    *cluster.Image
	paused   bool
	names    map[string]string // of the tables to publish, by directory
	entries  map[string]cluster.CatalogEntry
	obsolete map[string]cluster.CatalogEntry
}

// attempts is the retry state of an operation on a catalog entry.
type attempts struct {
	running bool
	retry   ask.Backoff
	timer   ask.Handle
}

func (a *attempts) busy() bool { return a.running || a.timer.Pending() }

func (c *coordinator) catalogPlan() catalogPlan {
	im := c.image()
	if c.node.Config().TableCatalog.URI == "" || c.objects == nil || im.Fence().Detached {
		return catalogPlan{image: im}
	}
	if c.outside.plan.image == im {
		return c.outside.plan
	}
	plan := catalogPlan{image: im, paused: im.PublishingPaused(c.objects.URL()), names: map[string]string{}}
	if !plan.paused {
		for name, e := range im.WantedEntries() {
			plan.names[e.Dir] = name
		}
		plan.entries = im.RecordedEntries()
		plan.obsolete = maps.Clone(im.Outside.Entries)
		maps.DeleteFunc(plan.obsolete, func(name string, e cluster.CatalogEntry) bool { return plan.names[e.Dir] == name })
	}
	c.outside.plan = plan
	return plan
}

// reconcileOutside has the metadata leader report a pause, and drop obsolete entries. Their tables may no longer exist.
func (c *coordinator) reconcileOutside() {
	var plan catalogPlan
	if c.leads(wal.MetaGroup) {
		plan = c.catalogPlan()
	}
	if plan.paused {
		c.node.Health.Conditions.Raise(health.TableUnpublished, health.Condition{Subject: pausedSubject,
			Problem: "publishing to the outside catalog is paused, since this cluster was restored or its tables have moved",
		}.Advise("if this cluster replaces the original, run %s; in a drill, remove iceberg.catalog.uri", remedy.PublishTables.With()))
	} else {
		c.node.Health.Conditions.Clear(health.TableUnpublished, pausedSubject)
	}
	for _, name := range slices.Sorted(maps.Keys(c.outside.drops)) {
		if _, due := plan.obsolete[name]; !due && !c.outside.drops[name].running {
			c.outside.drops[name].timer.Cancel()
			delete(c.outside.drops, name)
			c.node.Health.Conditions.Clear(health.TableUnpublished, entrySubject(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(plan.obsolete)) {
		if c.outside.drops[name] == nil {
			c.outside.drops[name] = &attempts{}
		}
		if a := c.outside.drops[name]; !a.busy() {
			c.dropEntry(name, a)
		}
	}
}

func entrySubject(name string) string { return "entry " + name }

// dropEntry removes an obsolete entry from the catalog. A new table with the same name is not published until then.
func (c *coordinator) dropEntry(name string, a *attempts) {
	var entry cluster.CatalogEntry
	finish := func(err error) {
		a.running = false
		pause := a.retry.Next(firstRetry, lastRetry)
		a.timer = c.box.After(pause, c.reconcileOutside)
		if err != nil {
			c.reportOutside(health.Condition{Subject: entrySubject(name),
				Problem: fmt.Sprintf("the outside catalog still has the obsolete table %s: %v", name, err)}, entry.Topic, pause, err)
		}
		c.outside.slots.release()
	}
	a.running = true
	c.outside.slots.acquire(c.now(), func() {
		c.box.CatchUp(replyTimeout, func(current bool) {
			entry = c.catalogPlan().obsolete[name]
			if !current || entry.Dir == "" {
				finish(nil)
				return
			}
			c.entryJob(name, entry, func(dir *directory, e iceberg.Entry) error { return e.Drop(dir.location()) }, func(_ bool, err error) {
				if err != nil {
					finish(err)
					return
				}
				c.recordEntries(message.RecordEntries{Dropped: map[string]cluster.CatalogEntry{name: entry}}, finish)
			})
		})
	})
}

// entryJob runs work on a catalog entry in a job. wrote is true if a request may have changed the entry.
func (c *coordinator) entryJob(name string, e cluster.CatalogEntry, work func(*directory, iceberg.Entry) error,
	then func(wrote bool, err error)) {
	catalog := &outsideCatalog{env: c.node.Env, settings: c.node.Config().TableCatalog, token: c.outside.token}
	c.job(func(ctx context.Context) error {
		catalog.ctx = ctx
		catalog.admit = func() error { return c.objects.Admit(ctx, objectstore.OpPut, e.Dir) }
		if err := catalog.admit(); err != nil {
			return err
		}
		entry := catalog.entry(name)
		entry.TakeOver, entry.Replace = e.TakeOver, e.Replace
		return work(&directory{host: c.host, ctx: ctx, path: e.Dir}, entry)
	}, func(err error) {
		c.outside.token = catalog.token
		then(catalog.wrote, err)
	})
}

func (c *coordinator) recordEntries(r message.RecordEntries, then func(error)) {
	r.Store = c.objects.URL()
	ask.Propose(c.box, message.CmdRecordEntries, r, replyTimeout, func(_ json.RawMessage, err error) { then(err) })
}
