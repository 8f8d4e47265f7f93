package table

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	never = time.Duration(math.MaxInt64)
	// firstRetry and lastRetry bound the pause after a round that has failed.
	firstRetry, lastRetry = 250 * time.Millisecond, time.Minute
	// stalledAfter is how long rounds must keep failing before TableStalled is raised.
	stalledAfter = 30 * time.Second
	// gapReported is how long TableGap stays raised after a gap. `table list` still shows the counts afterwards.
	gapReported = 24 * time.Hour
)

// coordinator schedules the rounds of the tables that its node is in charge of.
type coordinator struct {
	*host
	tables    map[kafka.TopicID]*trackedTable
	outages   map[kafka.TopicID]outage // only on the metadata leader
	committer committer
	sweeping  semaphore
	pins      pins
	outside   outsideState
}

// trackedTable is the coordinator's state for one table. Times are monotonic.
type trackedTable struct {
	id      kafka.TopicID
	subject string // identifies the table in health conditions
	inputs  inputs
	changed bool // inputs have changed since the schedule was set
	ended   bool

	running bool
	timer   ask.Handle
	// appendWanted is set when a worker has reported new records. They are appended no earlier than appendAt.
	appendWanted bool
	appendAt     time.Duration
	// checkAt is when a round is due without new records.
	checkAt time.Duration

	copy       *tableCopy // between the rounds of a restore
	sweep      *sweep
	sweptBelow int64 // table generations below this one have no files left

	task   *task
	refill *refill

	retry        ask.Backoff
	retryAt      time.Duration
	failing      bool
	failingSince time.Duration
	badRowsTimer ask.Handle
	gapTimer     ask.Handle
	publication  publication
}

// inputs holds the metadata on which an idle table's schedule depends. Any change triggers a round.
type inputs struct {
	config     config.TopicTable
	home       kafka.TopicID
	generation int64
	era        uint64
	hasTopic   bool
}

func newCoordinator(h *host) *coordinator {
	return &coordinator{host: h, tables: map[kafka.TopicID]*trackedTable{}, outages: map[kafka.TopicID]outage{},
		committer: committer{box: h.box}, sweeping: semaphore{free: 1},
		outside: outsideState{slots: semaphore{free: maxPublishing}, drops: map[string]*attempts{}}}
}

// inCharge reports whether this node coordinates a table.
func (c *coordinator) inCharge(im *cluster.Image, id kafka.TopicID) bool {
	switch topic, table := im.Stored(id), im.Tables[id]; {
	case im.Fence().Detached:
		return false
	case topic != nil:
		return (table != nil || im.FillsTable(topic)) && c.coordinates(topic)
	default:
		return table != nil && c.leads(wal.MetaGroup)
	}
}

func (c *coordinator) reconcileAll(im *cluster.Image) {
	c.reconcileOutside()
	for _, id := range sortedIDs(c.tables) {
		c.reconcile(im, id)
	}
	for _, id := range sortedIDs(im.Tables) {
		if c.tables[id] == nil {
			c.reconcile(im, id)
		}
	}
}

// reconcile starts, updates or ends the coordination of a table to match the image.
func (c *coordinator) reconcile(im *cluster.Image, id kafka.TopicID) {
	d := c.tables[id]
	topic, table := im.Stored(id), im.Tables[id]
	if !c.inCharge(im, id) {
		if d != nil {
			c.end(d)
		}
		return
	}
	now := inputs{config: im.TableConfig(id), era: im.Fence().Era(), hasTopic: topic != nil}
	var subject string
	if topic != nil {
		subject = topic.Name
	} else {
		subject = table.ID().String()
	}
	if table != nil {
		now.home, now.generation = table.Home, table.Generation
	}
	if d != nil && (d.subject != subject || d.inputs.home != now.home) {
		c.end(d)
		d = nil
	}
	if d == nil {
		d = &trackedTable{id: id, subject: subject, inputs: now}
		d.sweep = c.newSweep(d)
		c.tables[id] = d
	}
	if now != d.inputs {
		d.inputs, d.changed = now, true
	}
	c.reportGap(d, table)
	c.reportRestore(d, table)
	c.reportBadRows(d, table)
	c.schedule(d)
	if !d.running { // a round publishes at its end
		c.publish(d)
	}
}

// end stops coordinating a table, and clears its health conditions.
func (c *coordinator) end(d *trackedTable) {
	d.ended = true
	d.forgetTask()
	d.timer.Cancel()
	d.gapTimer.Cancel()
	d.sweep.timer.Cancel()
	c.reportRestore(d, nil)
	c.reportBadRows(d, nil)
	d.publication.timer.Cancel()
	delete(c.tables, d.id)
	for _, kind := range []health.Kind{health.TableStalled, health.TableGap, health.TableFilesMissing, health.TableUnpublished} {
		c.node.Health.Conditions.Clear(kind, d.subject)
	}
	c.node.Health.Conditions.Clear(health.SweepBlocked, cluster.TablesDir+d.subject)
}

// due serves the call TablesDue.
func (c *coordinator) due(ids []kafka.TopicID, reply func(extension.None, error)) {
	for _, id := range ids {
		if d := c.tables[id]; d != nil && !d.appendWanted {
			d.appendWanted = true
			c.schedule(d)
		}
	}
	reply(extension.None{}, nil)
}

// schedule sets the timer of the next round, if any is needed.
func (c *coordinator) schedule(d *trackedTable) {
	d.timer.Cancel()
	if d.running || d.ended {
		return
	}
	if d.changed { // deferred until the round ends, since a round overwrites these times
		d.changed = false
		d.checkAt = 0
		d.appendAt = 0
		d.retryAt = 0
	}
	at := d.checkAt
	if d.appendWanted {
		at = min(at, d.appendAt)
	}
	if at == never {
		return
	}
	d.timer = c.box.After(max(at, d.retryAt, c.now())-c.now(), func() {
		d.running = true
		c.rounds.acquire(c.now(), func() { (&round{coordinator: c, tracked: d}).start() })
	})
}

// finished records the outcome of a round and schedules the next. A round may have committed and then failed.
func (c *coordinator) finished(d *trackedTable, err error, committed bool) {
	d.running = false
	if err == nil || committed {
		d.retry.Reset()
	}
	switch {
	case d.ended:
	case err == nil:
		d.failing = false
		if c.node.Health.Conditions.Clear(health.TableStalled, d.subject) {
			c.node.Env.Log.Info("table resumed", "topic", d.subject)
		}
	default:
		c.failures.Inc()
		d.task.roundFailed(err, c.now())
		if !d.failing {
			d.failing, d.failingSince = true, c.now()
		}
		d.retryAt = c.now() + d.retry.Next(firstRetry, lastRetry)
		if c.now()-d.failingSince >= stalledAfter && c.node.Health.Conditions.Raise(health.TableStalled, c.stalled(d, err)) {
			c.node.Env.Log.Warn("table stalled; will retry", "topic", d.subject, "error", err)
		}
	}
	c.schedule(d)
	c.publish(d)
	c.rounds.release()
}

func (c *coordinator) stalled(d *trackedTable, err error) health.Condition {
	problem, advice := objectstore.SplitAdvice(err, "see the other findings")
	condition := health.Condition{Subject: d.subject, Problem: fmt.Sprintf("the table of %s is stalled: %s", d.subject, problem)}
	table := c.image().Tables[d.id]
	successor, _ := errors.AsType[*successorError](err)
	switch {
	case table != nil && errors.Is(err, errNotCopied):
		return c.adviseRestore(condition, table)
	case table != nil && errors.Is(err, errForeign):
		return c.adviseForeign(condition, table)
	case table != nil && successor != nil:
		condition.Advice = fmt.Sprintf("copy the missing or corrupt file to %s/%s, or move %s out of that directory, which "+
			"discards an uncommitted version: its rows are read again if the topic still has them",
			c.objects.URL(), table.Dir(), strings.Join(successor.metadata, " and "))
		return condition
	case table != nil && errors.Is(err, errIncomplete):
		return condition.Advise("copy the table's files to %s/%s, or run %s", c.objects.URL(), table.Root(), dropRemedy(table))
	case table != nil && isLoss(err):
		return c.adviseRepair(condition, table)
	case d.inputs.config.Enabled:
		return condition.Advise("%s; retention waits for the table until the disk is full, unless you run %s", advice,
			remedy.FreezeTable.Losing("the records that expire while the table is frozen", d.subject))
	}
	condition.Advice = advice
	return condition
}

func (c *coordinator) adviseRepair(condition health.Condition, t *cluster.Table) health.Condition {
	const putBack = "copy the table's files to %s/%s, or run %s"
	if !c.image().AtLeast(cluster.Level6) {
		return condition.Advise(putBack+" and then %s", c.objects.URL(), t.Root(), remedy.Upgrade.With(), repairRemedy(t))
	}
	return condition.Advise(putBack, c.objects.URL(), t.Root(), repairRemedy(t))
}

func (c *coordinator) reportGap(d *trackedTable, t *cluster.Table) {
	d.gapTimer.Cancel()
	var left time.Duration
	if t != nil && t.Progress.Gap != "" {
		left = time.UnixMilli(int64(t.Progress.GapAt)).Add(gapReported).Sub(c.node.Stamp())
	}
	if left <= 0 {
		c.node.Health.Conditions.Clear(health.TableGap, d.subject)
		return
	}
	name := d.subject
	if name == t.ID().String() {
		name = fmt.Sprintf("%s (deleted topic %s)", name, t.Name)
	}
	if c.node.Health.Conditions.Raise(health.TableGap, health.Condition{Subject: d.subject,
		Problem: fmt.Sprintf("the table of %s differs from its topic: %s", name, t.Progress.Gap),
		Advice:  "tell the table's readers; `table list` has the totals, and this finding ends after a day"}) {
		c.node.Env.Log.Warn("table differs from its topic", "topic", d.subject, "detail", t.Progress.Gap)
	}
	d.gapTimer = c.box.After(left, func() { c.requeue(d.id) })
}
