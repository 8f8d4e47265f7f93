package lagcause

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/config"
	"chronik/protocol/lag"
)

// Cause names a finding.
type Cause string

// Causes of lag. Diagnose returns one of them first. NoOffset may follow it, and CaughtUp is omitted if there is a loss.
const (
	CaughtUp        Cause = "caught_up"
	KeepingUp       Cause = "keeping_up"
	CatchingUp      Cause = "catching_up"
	Unavailable     Cause = "unavailable"
	BeyondEnd       Cause = "beyond_end"
	Restarting      Cause = "restarting"
	NoMembers       Cause = "no_members"
	Rebalancing     Cause = "rebalancing"
	Unassigned      Cause = "unassigned"
	OpenTransaction Cause = "open_transaction"
	Quota           Cause = "quota"
	NotFetching     Cause = "not_fetching"
	NoOffset        Cause = "no_offset"
	Stalled         Cause = "stalled"
	HotPartition    Cause = "hot_partition"
	IdleMembers     Cause = "idle_members"
	Slow            Cause = "slow"
	Unknown         Cause = "unknown"
)

// Losses, which Diagnose returns besides the cause.
const (
	Expired   Cause = "expired"
	Discarded Cause = "discarded"
	Expiring  Cause = "expiring"
	Deleted   Cause = "deleted"
)

const (
	// silentFor is how long a member may go without a fetch, and stalledFor without a commit.
	silentFor  = 30 * time.Second
	stalledFor = time.Minute
)

// Finding is one line about a group, with the next step.
type Finding struct {
	Cause Cause  `json:"cause"`
	Text  string `json:"text"`
	// Next is empty if nothing needs to be done.
	Next     string          `json:"next,omitempty"`
	Remedies []remedy.Remedy `json:"remedies,omitempty"`
}

func found(cause Cause, format string, args ...any) *Finding {
	return &Finding{Cause: cause, Text: fmt.Sprintf(format, args...)}
}

func (f *Finding) advise(format string, args ...any) *Finding {
	advice := remedy.Advise(format, args...)
	f.Next, f.Remedies = advice.Text, advice.Remedies
	return f
}

// Diagnose returns the cause of a group's lag, followed by any records that it has lost or is about to lose.
func Diagnose(f Facts) []Finding {
	d := diagnosis{Facts: f}
	for i := range f.Partitions {
		if p := &f.Partitions[i]; p.Unread > 0 {
			d.behind = append(d.behind, p)
		}
	}
	slices.SortStableFunc(d.behind, func(a, b *Partition) int { return cmp.Compare(b.Unread, a.Unread) })
	var all []Finding
	for _, rule := range []func() *Finding{d.unavailable, d.beyondEnd, d.restarting, d.caughtUp, d.noMembers, d.rebalancing,
		d.unassigned, d.openTransaction, d.quota, d.notFetching, d.stalled, d.pace, d.noOffset, d.unknown} {
		if cause := rule(); cause != nil {
			all = append(all, *cause)
			break
		}
	}
	var skippedAtRestart *Finding
	if slices.Contains([]Cause{Restarting, Rebalancing, Unassigned, NotFetching, Stalled, CatchingUp, HotPartition, IdleMembers, Slow}, all[0].Cause) {
		skippedAtRestart = d.noOffset() // these causes, or their next steps, restart or rebalance consumers
	}
	for _, loss := range []*Finding{skippedAtRestart, d.expired(), d.discarded(), d.deleted(), d.expiring()} {
		if loss != nil {
			all = append(all, *loss)
		}
	}
	if all[0].Cause == CaughtUp && len(all) > 1 {
		return all[1:]
	}
	return all
}

// diagnosis has the rules. Each returns nil if it does not apply, and may assume that the earlier ones did not.
type diagnosis struct {
	Facts
	behind []*Partition // most unread records first
}

func where(all []*Partition, match func(*Partition) bool) []*Partition {
	return slices.DeleteFunc(slices.Clone(all), func(p *Partition) bool { return !match(p) })
}

func (d *diagnosis) all(match func(*Partition) bool) (out []*Partition) {
	for i := range d.Partitions {
		if p := &d.Partitions[i]; match(p) {
			out = append(out, p)
		}
	}
	return out
}

func names(all []*Partition) string {
	var names []string
	for _, p := range all {
		names = append(names, p.String())
	}
	return health.FirstOf(names, 3)
}

// indexes lists those of the partitions that belong to a topic, as `group reset --topic` takes them.
func indexes(all []*Partition, topic string) string {
	own := where(all, func(p *Partition) bool { return p.Topic == topic })
	slices.SortFunc(own, func(a, b *Partition) int { return cmp.Compare(a.Index, b.Index) })
	var list []string
	for _, p := range own {
		list = append(list, fmt.Sprint(p.Index))
	}
	return strings.Join(list, ",")
}

func unread(all []*Partition) string {
	var n int64
	for _, p := range all {
		n += p.Unread
	}
	return term.Plural(n, "unread record")
}

// owner returns a member of the partition that matches, or nil.
func (d *diagnosis) owner(p *Partition, match func(*Member) bool) *Member {
	for _, i := range p.Owners {
		if match(&d.Members[i]) {
			return &d.Members[i]
		}
	}
	return nil
}

func (m *Member) String() string {
	return fmt.Sprintf("client %q on %s", m.ClientID, strings.TrimPrefix(m.Host, "/"))
}

// position returns the committed offset. Without one, it returns the offset of the first unread record.
func (p *Partition) position() int64 {
	if p.Offset < 0 {
		return p.Next
	}
	return p.Offset
}

func roughly(d time.Duration) string {
	const day = 24 * time.Hour
	if d < 2*day {
		return term.Roughly(d)
	}
	return term.Plural(int64(d.Round(day)/day), "day")
}

// showRecord returns the command that prints a partition's first unread record.
func showRecord(p *Partition) string {
	options := fmt.Sprintf("--partition %d --offset %d --max 1", p.Index, p.Next)
	if strings.HasPrefix(p.Topic, "-") {
		return fmt.Sprintf("`chronik-server topic consume %s -- %s`", options, p.Topic)
	}
	return fmt.Sprintf("`chronik-server topic consume %s %s`", config.Quote(p.Topic), options)
}

func (d *diagnosis) unavailable() *Finding {
	if down := d.all(func(p *Partition) bool { return p.End < 0 }); len(down) > 0 {
		return found(Unavailable, "the lag is unknown: no answer from %s", names(down)).
			advise("see whether the partitions have leaders: `chronik-server topic describe %s`", config.Quote(down[0].Topic))
	}
	return nil
}

func (d *diagnosis) beyondEnd() *Finding {
	beyond := d.all(func(p *Partition) bool { return p.BeyondEnd })
	if len(beyond) == 0 {
		return nil
	}
	p := beyond[0]
	reset := remedy.ResetGroup.With(d.Group, p.Topic, indexes(beyond, p.Topic))
	return found(BeyondEnd, "the group will skip new records: its offset is beyond the end of %s (%d, but the end is %d)",
		names(beyond), p.Offset, p.End).
		advise("stop the consumers, then run %s with the time from which they are to read", reset)
}

func (d *diagnosis) caughtUp() *Finding {
	switch {
	case len(d.behind) > 0:
		return nil
	case d.Incomplete:
		return found(Unknown, "unknown: the partitions of the group's topics cannot be listed").advise("ask again")
	case len(d.Partitions) == 0:
		return found(Unknown, "unknown: the group has no offsets or subscriptions in topics that you may describe").
			advise("if its consumers stopped before their first commit, auto.offset.reset=latest makes them skip what has arrived since")
	}
	f := found(CaughtUp, "the group has nothing left to read")
	emptied := d.all(func(p *Partition) bool { return d.lacksOffset(p) && p.End > 0 })
	if len(emptied) == 0 {
		return f
	}
	f.Text += fmt.Sprintf("; it has no offset in %s, so it is unknown whether it read the deleted records there", names(emptied))
	if slices.ContainsFunc(d.Partitions, func(p Partition) bool { return p.Offset >= 0 }) { // the records may predate its subscription
		return f
	}
	f.Cause = Unknown
	return f.advise("see whether its consumers commit")
}

// nothingToRead reports whether the group's partitions are known, and have no unread records.
func (d *diagnosis) nothingToRead() bool { return len(d.Partitions) > 0 && len(d.behind) == 0 }

func (d *diagnosis) restarting() *Finding {
	if n := d.JoinsWithoutCommit; n >= lag.ManyJoins && n > len(d.Members) && !d.nothingToRead() {
		return found(Restarting, "consumers have started %d times without a first commit", n).advise("read their logs")
	}
	stuck := where(d.behind, func(p *Partition) bool { return p.Joins >= lag.ManyJoins && p.Joins > len(d.Members) })
	if len(stuck) == 0 {
		return nil
	}
	p := stuck[0]
	return found(Restarting, "consumers have started %d times in %s without passing offset %d of %s", p.Joins,
		roughly(p.Stalled), p.position(), names(stuck)).
		advise("read their logs; a record from that offset on may crash them, or take longer than max.poll.interval.ms: %s", showRecord(p))
}

func (d *diagnosis) noMembers() *Finding {
	if len(d.Members) > 0 || d.CommitInterval > 0 {
		return nil
	}
	f := found(NoMembers, "the group has no members, and has %s", unread(d.behind))
	if d.OffsetsLeft > 0 {
		f.Text += "; its offsets expire in about " + roughly(d.OffsetsLeft)
	}
	needsReset := func(p *Partition) bool { return d.lacksOffset(p) || (p.Overtaken && p.Offset < p.Next) }
	if passed := where(d.behind, needsReset); len(passed) > 0 {
		return f.advise("run %s before you start its consumers; with auto.offset.reset=latest they would skip these records",
			d.resetToStart(passed))
	}
	return f.advise("start its consumers")
}

// lacksOffset reports whether auto.offset.reset decides where a consumer starts in a partition.
func (d *diagnosis) lacksOffset(p *Partition) bool { return p.Offset < 0 && d.Type != "share" }

// resetToStart returns the commands that move the group to the start of some partitions, one for each topic.
func (d *diagnosis) resetToStart(partitions []*Partition) remedy.Advice {
	topics := map[string]bool{}
	for _, p := range partitions {
		topics[p.Topic] = true
	}
	var all remedy.Advice
	for i, topic := range slices.Sorted(maps.Keys(topics)) {
		reset := remedy.ResetToStart.With(d.Group, topic, indexes(partitions, topic))
		if i == 0 {
			all = remedy.Advise("%s", reset)
		} else {
			all = remedy.Advise("%s and %s", all, reset)
		}
	}
	if slices.ContainsFunc(partitions, func(p *Partition) bool { return p.Expiring > 0 }) {
		return remedy.Advise("%s (first raise the topic's retention, or the records may expire before the group reads them)", all)
	}
	if slices.ContainsFunc(partitions, d.lacksOffset) {
		return remedy.Advise("%s (this includes any records from before the group began)", all)
	}
	return all
}

// recovery returns the next step after a loss. A consumer that resets its position may skip the retained records too, and
// its commit does not tell whether it did.
func (d *diagnosis) recovery() remedy.Advice {
	const restore = "recover the deleted records from their source or a backup, if they matter"
	overtaken := d.all(func(p *Partition) bool { return p.Overtaken })
	if len(overtaken) == 0 {
		return remedy.Advise(restore)
	}
	return remedy.Advise("consumers with auto.offset.reset=latest also skip the retained records: to read those records, stop the consumers and run %s; %s",
		d.resetToStart(overtaken), restore)
}

func (d *diagnosis) rebalancing() *Finding {
	if d.State == "NotReady" {
		return found(Rebalancing, "the group's topology is not ready").
			advise("read the application's log; a topic may be missing, or have the wrong number of partitions")
	}
	if !slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}, d.State) {
		return nil
	}
	return found(Rebalancing, "the group is rebalancing (%s)", d.State).
		advise("if that lasts, look for a consumer that exceeds max.poll.interval.ms")
}

func (d *diagnosis) unassigned() *Finding {
	ownerless := where(d.behind, func(p *Partition) bool { return len(p.Owners) == 0 })
	if len(d.Members) == 0 || len(ownerless) == 0 {
		return nil
	}
	if subscribed := where(ownerless, func(p *Partition) bool { return p.Subscribed }); len(subscribed) > 0 {
		f := found(Unassigned, "no member is assigned to %s (%s)", names(subscribed), unread(subscribed))
		grown := map[string]bool{}
		for _, p := range d.all(func(p *Partition) bool { return p.Subscribed && len(p.Owners) == 0 && p.Offset < 0 }) {
			grown[p.Topic] = true
		}
		if unstarted := d.all(func(p *Partition) bool { return grown[p.Topic] && p.Offset < 0 }); len(unstarted) > 0 {
			d.behind = where(d.behind, func(p *Partition) bool { return !grown[p.Topic] }) // noOffset names only the others
			return f.advise("stop the consumers, run %s, and start them; after a restart alone, auto.offset.reset=latest would skip the records",
				d.resetToStart(unstarted))
		}
		return f.advise("restart one consumer, so that the group rebalances; some clients do not notice new partitions")
	}
	if len(ownerless) < len(d.behind) { // an old topic must not hide why the others are behind
		d.behind = where(d.behind, func(p *Partition) bool { return len(p.Owners) > 0 })
		return nil
	}
	return found(Unassigned, "no member reads topic %s, in which the group has offsets", ownerless[0].Topic).
		advise("subscribe to it again, or ignore its lag")
}

func (d *diagnosis) openTransaction() *Finding {
	for _, p := range d.behind {
		t := p.Transaction
		if t == nil || t.Age < lag.Recent {
			continue
		}
		// The offset before the transaction may be a marker, which consumers need not commit.
		waits := d.owner(p, func(m *Member) bool { return m.ReadCommitted }) != nil && (p.Next == t.Offset || p.Next == t.Offset-1)
		if d.Type == "share" { // its isolation level is a config of the group
			waits = p.Next == t.Offset && p.Stalled >= lag.Recent && d.owner(p, func(m *Member) bool { return m.Silent < silentFor }) != nil
		}
		if !waits {
			continue
		}
		name := fmt.Sprintf("of producer %d", t.ProducerID)
		if t.ID != "" {
			name = fmt.Sprintf("%q", t.ID)
		}
		f := found(OpenTransaction, "transaction %s has been open for %s, and holds up %s at offset %d", name, roughly(t.Age), p, t.Offset)
		if t.ID == "" {
			return f.advise("have its producer commit; `chronik-server transaction list` names it to those who may describe it")
		}
		return f.advise("have its producer commit, or run %s", remedy.AbortTransaction.Losing("its uncommitted records", t.ID))
	}
	return nil
}

func (d *diagnosis) quota() *Finding {
	for _, p := range d.behind {
		if m := d.owner(p, func(m *Member) bool { return m.Throttled }); m != nil {
			return found(Quota, "a quota throttles %s", m).
				advise("ask an administrator for a higher quota; `chronik-server user whoami` shows a login's quotas")
		}
	}
	return nil
}

func (d *diagnosis) notFetching() *Finding {
	for _, p := range d.behind {
		fetching := d.owner(p, func(m *Member) bool { return m.Silent < silentFor })
		if len(p.Owners) == 0 || fetching != nil || p.Stalled < silentFor {
			continue
		}
		m, silent := &d.Members[p.Owners[0]], p.Stalled
		if m.Silent != Never {
			silent = m.Silent
		}
		return found(NotFetching, "%s sends heartbeats, but has not fetched for %s; %s stays at offset %d", m, roughly(silent), p, p.position()).
			advise("if it is still processing a large batch, lower max.poll.records; if it hangs or has paused the partition, restart it. "+
				"%s shows its next record", showRecord(p))
	}
	return nil
}

func (d *diagnosis) stalled() *Finding {
	limit := stalledFor + d.CommitInterval
	stuck := where(d.behind, func(p *Partition) bool {
		hasRecord := p.Unread > 1 || p.Age > 0 // a single offset of unknown age may be a transaction marker
		return p.Stalled >= limit && p.Offset >= 0 && hasRecord
	})
	if len(stuck) == 0 {
		return nil
	}
	p := stuck[0]
	return found(Stalled, "%s has stayed at offset %d for %s; the reason is unknown", p, p.position(), roughly(p.Stalled)).
		advise("see whether its consumer commits, or fails on this record: %s", showRecord(p))
}

func (d *diagnosis) noOffset() *Finding {
	missing := where(d.behind, func(p *Partition) bool { return p.Offset < 0 })
	if len(missing) == 0 {
		return nil
	}
	f := found(NoOffset, "the group has no offset in %s, so it may have %s", names(missing), unread(missing))
	if !d.lacksOffset(missing[0]) {
		return f.advise("see whether its consumers fetch; share.auto.offset.reset says where they start")
	}
	return f.advise("see whether its consumers commit; with auto.offset.reset=latest, each start skips these records. "+
		"To read them, stop the consumers and run %s",
		d.resetToStart(missing))
}

func (d *diagnosis) unknown() *Finding {
	switch {
	case !slices.ContainsFunc(d.behind, func(p *Partition) bool { return p.Age < 0 || p.Age > lag.Recent }):
		return found(KeepingUp, "the group keeps up: its oldest unread record is under %v old", lag.Recent)
	case !slices.ContainsFunc(d.behind, d.late):
		return found(KeepingUp, "the group keeps up: its commits reach the recent records")
	case d.Measured:
		return found(Unknown, "unknown: the group has not been measured for long enough").advise("ask again in a minute")
	}
	return found(Unknown, "unknown: the cluster reports neither rates nor fetches").advise("compare the offsets again in a minute")
}

// lost describes counts of records by topic.
func lost(counts map[string]int64) string {
	var total int64
	for _, n := range counts {
		total += n
	}
	return fmt.Sprintf("up to %s of %s", term.Plural(total, "record"), health.FirstOf(slices.Sorted(maps.Keys(counts)), 3))
}

func (d *diagnosis) discarded() *Finding {
	if len(d.Discarded) == 0 {
		return nil
	}
	return found(Discarded, "the group discarded %s after share.delivery.count.limit deliveries", lost(d.Discarded)).
		advise("the records stay in the topic, and the nodes have logged their offset ranges. Run %s to keep later ones as dead letters; then run %s",
			remedy.SetUpRetries.With(d.Group), remedy.AcknowledgeExpired.With(d.Group))
}

func (d *diagnosis) expired() *Finding {
	if len(d.Expired) == 0 {
		return nil
	}
	return found(Expired, "%s expired before the group read them", lost(d.Expired)).
		advise("%s; then run %s", d.recovery(), remedy.AcknowledgeExpired.With(d.Group))
}

func (d *diagnosis) deleted() *Finding {
	passed := d.all(func(p *Partition) bool { return p.Deleted > 0 })
	if len(passed) == 0 {
		return nil
	}
	var total int64
	for _, p := range passed {
		total += p.Deleted
	}
	return found(Deleted, "retention or a trim (it is unknown which) deleted %s of %s before the group committed them",
		term.Plural(total, "offset"), names(passed)).
		advise("%s", d.recovery())
}

func (d *diagnosis) expiring() *Finding {
	due := d.all(func(p *Partition) bool { return p.Expiring > 0 })
	if len(due) == 0 {
		return nil
	}
	var total int64
	for _, p := range due {
		total += p.Expiring
	}
	f := found(Expiring, "retention will soon delete up to %s of %s", term.Plural(total, "unread record"), names(due))
	const raise = "raise the topic's retention.ms or retention.bytes until the group has caught up"
	if len(d.Members) == 0 && d.CommitInterval == 0 {
		return f.advise("%s; if it has stopped for good, delete it or run %s", raise, remedy.AcknowledgeExpired.With(d.Group))
	}
	return f.advise(raise)
}
