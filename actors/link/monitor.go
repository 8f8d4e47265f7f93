package link

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"chronik/actors"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/metric"
)

const (
	// maxLag is the lag from which a link counts as lagging.
	maxLag = 5 * time.Minute
	// grace delays the health conditions that a leader election can cause briefly.
	grace = 10 * time.Second
	// maxItemConditions bounds the conditions that a link's checklist raises.
	maxItemConditions = 10
)

// conditionDelays has the kinds of conditions that the monitor owns, and how long each must last to be raised.
var conditionDelays = map[health.Kind]time.Duration{
	health.ClusterLinkFailing: grace, health.ClusterLinkIncomplete: grace, health.PromotionStalled: 3 * grace,
	health.MirrorStopped: 0, health.MirrorLagging: 0, health.MirrorUnlinked: 0, health.SourceWritten: 0,
	health.SourceUnfenced: 0, health.TopicDiverged: 0, health.MirrorOrphaned: 0, health.MirrorRestarted: 0,
}

type findingKey struct {
	kind    health.Kind
	subject string
}

// findings has the first problem of each kind and subject.
type findings map[findingKey]health.Condition

func (f findings) add(kind health.Kind, subject, advice, format string, args ...any) {
	f.advise(kind, subject, remedy.Advice{Text: advice}, format, args...)
}

func (f findings) advise(kind health.Kind, subject string, advice remedy.Advice, format string, args ...any) {
	if key := (findingKey{kind, subject}); f[key].Problem == "" {
		f[key] = health.Condition{Subject: subject, Problem: fmt.Sprintf(format, args...)}.Advise("%s", advice)
	}
}

// monitor publishes the state of the links as conditions and metrics.
type monitor struct {
	node     *actors.Node
	versions map[*runner]uint64
	since    map[findingKey]time.Duration
	series   atomic.Pointer[[]byte]
}

func newMonitor(node *actors.Node) *monitor {
	m := &monitor{node: node}
	node.Metrics.RegisterMetricsWriter(func(w io.Writer) {
		if series := m.series.Load(); series != nil {
			_, _ = w.Write(*series) // the page is a buffer
		}
	})
	return m
}

func (m *monitor) update(runners []*runner) {
	versions := map[*runner]uint64{}
	for _, r := range runners {
		versions[r] = r.version
	}
	if maps.Equal(versions, m.versions) {
		return
	}
	m.versions = versions
	found, series := findings{}, &bytes.Buffer{}
	for _, r := range runners {
		found.ofOrphans(r)
		if !r.finished() {
			info := describe(r, r.all, false)
			info.Orphans = describeOrphans(r.host, r.orphans)
			found.ofLink(r, &info)
			writeSeries(series, &info, r.progress.bytes)
		}
	}
	m.series.Store(new(series.Bytes()))
	m.raise(found)
}

func (m *monitor) raise(found findings) {
	now, conditions := m.node.Env.Clock.Monotonic(), &m.node.Health.Conditions
	for key := range m.since {
		if _, lasts := found[key]; !lasts {
			conditions.Clear(key.kind, key.subject)
		}
	}
	since, logged := map[findingKey]time.Duration{}, map[health.Kind]bool{}
	order := func(a, b findingKey) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.subject, b.subject))
	}
	for _, key := range slices.SortedFunc(maps.Keys(found), order) {
		since[key] = cmp.Or(m.since[key], now)
		if now-since[key] < conditionDelays[key.kind] {
			continue
		}
		isNew := conditions.Raise(key.kind, found[key])
		if isNew && !logged[key.kind] {
			logged[key.kind] = true
			m.node.Env.Log.Warn("cluster link needs attention", "problem", found[key].Problem, "advice", found[key].Advice)
		}
	}
	m.since = since
}

func (f findings) ofLink(r *runner, l *admincall.LinkInfo) {
	see := fmt.Sprintf("see `chronik-server link status %s`", l.Name)
	switch {
	case l.State == admincall.LinkFailing:
		f.advise(health.ClusterLinkFailing, l.Name, remedy.Advise("check the source; %s changes its address, and with "+
			"--source-config its credentials", remedy.UpdateLink.With(l.Name)),
			"link %s cannot use its source: %s", l.Name, l.Problem)
	case l.State == admincall.LinkPaused && !r.link.Passive:
		f.advise(health.MirrorLagging, l.Name,
			remedy.Advise("run %s before the source expires unread records", remedy.ResumeLink.With(l.Name)),
			"link %s is paused", l.Name)
	}
	if r.link != nil {
		f.ofChecklist(r, l.State, see)
		f.ofComparisons(r, see)
		f.ofSplitBrain(r)
		f.ofRestarts(r)
	}
	for i := range l.Topics {
		f.ofCopying(l.Name, &l.Topics[i], r.all[i].Mirror, see)
		f.ofPromotion(r, &l.Topics[i], r.all[i].Mirror, see)
	}
}

// ofChecklist adds findings for checklist items that need Name, and for failed sync passes. Other conditions cover the rest.
func (f findings) ofChecklist(r *runner, state admincall.LinkState, see string) {
	items := r.checklist()
	if state == admincall.LinkPassive { // a standby may have topics of its own
		items = skippedItems(slices.DeleteFunc(r.discovery.skipped(), func(s *sourceTopic) bool {
			return r.link.Chronik && s.relation != recreated
		}))
		items = append(items, r.drillItems()...)
	}
	items = slices.DeleteFunc(items, func(i checklist.Item) bool { return i.Needs != checklist.Name || i.Name == checklist.Wiped.Name })
	for _, item := range items[:min(len(items), maxItemConditions)] {
		if item.Advice.Text == "" {
			item.Advice.Text = see
		}
		f.advise(health.ClusterLinkIncomplete, r.name+"/"+item.Name, item.Advice, "link %s: %s", r.name, item.Text())
	}
	for _, p := range r.syncs.due() {
		if p.err != nil && !errors.Is(p.err, errNotCopiedYet) && state == admincall.LinkActive {
			f.add(health.ClusterLinkIncomplete, r.name+"/"+p.info.Kind, see, "link %s cannot copy %s: %v", r.name, p.info.Kind, p.err)
		}
	}
}

// ofRestarts adds a finding while partitions that restarted their first copy have not caught up.
func (f findings) ofRestarts(r *runner) {
	var names []string
	for _, t := range r.linked {
		if _, behind := r.progress.known.restarts(t); behind {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		f.add(health.MirrorRestarted, r.name, "this ends when they have caught up; if the lag does not shrink, raise the link's rate limit",
			"link %s restarted the first copy of %s, since records expired at the source", r.name, health.SomeOf(names))
	}
}

func (f findings) ofCopying(link string, t *admincall.LinkTopicInfo, m *cluster.Mirror, see string) {
	first := "fix the reported cause,"
	if m.SourceDeleted() {
		first = remedy.CopyBack + ";"
	}
	for _, p := range t.Partitions {
		if p.Stopped {
			keep := remedy.KeepMirror.Losing(uncopied(t), link, regexp.QuoteMeta(t.Name))
			f.advise(health.MirrorStopped, t.Name,
				remedy.Advise("%s keep the mirror as it is with %s, or %s", first, keep, remedy.Recopy(t.Name)),
				"mirror %s-%d has stopped: %s", t.Name, p.Partition, p.Problem)
		} else {
			f.add(health.ClusterLinkFailing, link, see, "link %s does not copy %s-%d: %s", link, t.Name, p.Partition, p.Problem)
		}
	}
	if t.Problem != "" && t.Problem != errOvercompacted.Error() && t.Stopped == 0 {
		f.add(health.ClusterLinkIncomplete, link, see, "link %s does not follow %s: %s", link, t.Name, t.Problem)
	}
	if t.Lag.Ms > maxLag.Milliseconds() {
		f.add(health.MirrorLagging, link, "this is normal during the first copy; otherwise check the rate limit and the network",
			"link %s is %d s behind on %s", link, t.Lag.Ms/1000, t.Name)
	}
}

// uncopied describes the records that a forced promotion of the topic would lose.
func uncopied(t *admincall.LinkTopicInfo) string {
	if t.Lag.Records <= 0 { // a stopped mirror may not know where its source ends
		return remedy.UnknownLag
	}
	return fmt.Sprintf("at least %d offsets that only the source has", t.Lag.Records)
}

func (f findings) ofPromotion(r *runner, t *admincall.LinkTopicInfo, m *cluster.Mirror, see string) {
	p := r.promotions[m.Attempt]
	switch {
	case t.DivergedFrom != "":
		f.advise(health.TopicDiverged, t.Name, remedy.RescueDiverged(r.name, t.Name),
			"topic %s has records of %s that the new primary lacks", t.Name, t.DivergedFrom)
	case m.ReadOnly() && m.Link == "":
		f.advise(health.MirrorUnlinked, r.name, remedy.Advise("follow that cluster with %s, or make the topics writable with %s",
			remedy.CreateLink.With(r.name), remedy.ForcePromotion.Losing(remedy.UnknownLag, r.name)),
			"topics such as %s are read-only, and have no link to cluster %s", t.Name, m.Cluster)
	case m.State == cluster.Fenced:
		f.advise(health.PromotionStalled, r.name, remedy.Advise("see `link status` on that cluster; if it is lost, use %s",
			remedy.ForcePromotion.Losing(remedy.UnknownLag, r.name)),
			"topic %s is fenced by cluster %s, but does not follow it yet", t.Name, m.Cluster)
	case t.FencePending && r.link != nil && r.link.Paused:
		f.advise(health.SourceUnfenced, r.name, remedy.Advise("%s fences it; %s leaves it writable",
			remedy.ResumeLink.With(r.name), remedy.DeleteLink.With(r.name)),
			"the old primary of link %s is not fenced: the link is paused", r.name)
	case t.FencePending:
		f.advise(health.SourceUnfenced, r.name,
			remedy.Advise("keep producers away from it; if it is gone for good, run %s", remedy.DeleteLink.With(r.name)),
			"the old primary of link %s is not fenced: %s", r.name, cmp.Or(textOf(r.finisher.peerErr), "no confirmation yet"))
	case t.Failure != "" && t.Failure != canceled:
		f.advise(health.PromotionStalled, r.name, remedy.Advise("repeat the promotion, or dismiss this with %s",
			remedy.CancelPromotion.With(r.name)),
			"the promotion of %s fell back: %s", t.Name, t.Failure)
	case t.Waiting != "" && (p == nil || !errors.Is(p.waiting, errCatchingUp)):
		f.add(health.PromotionStalled, r.name, see, "the promotion of %s is waiting: %s", t.Name, t.Waiting)
	}
	if t.Stranded > 0 && t.Drill {
		f.advise(health.SourceWritten, t.Name, remedy.AfterDrill(r.name),
			"%s was promoted for a drill, and lacks what the source has taken since (offsets: %d)", t.Name, t.Stranded)
	} else if t.Stranded > 0 {
		f.advise(health.SourceWritten, t.Name, remedy.RescueStranded(r.name, r.link != nil && r.link.Chronik),
			"the source has %d offsets of %s beyond its promotion", t.Stranded, t.Name)
	}
}

func writeSeries(w io.Writer, l *admincall.LinkInfo, copied int64) {
	up := 1
	stopped := 0
	stranded := int64(0)
	states := map[cluster.MirrorState]int{}
	for _, t := range l.Topics {
		stopped, stranded = stopped+t.Stopped, stranded+t.Stranded
		states[t.State] += t.PartitionCount
	}
	for _, t := range l.Orphans {
		states[cluster.Orphaned] += t.PartitionCount
	}
	if l.Problem != "" || l.State == admincall.LinkDeleted {
		up = 0
	}
	metric.Sample(w, up, "chronik_link_up", "link", l.Name)
	metric.Sample(w, copied, "chronik_link_bytes_total", "link", l.Name)
	metric.Sample(w, stopped, "chronik_link_stopped_partitions", "link", l.Name)
	metric.Sample(w, stranded, "chronik_link_stranded_records", "link", l.Name)
	if l.Lag.Records >= 0 {
		metric.Sample(w, l.Lag.Records, "chronik_link_lag_records", "link", l.Name)
	}
	if l.Lag.Ms >= 0 {
		metric.Sample(w, float64(l.Lag.Ms)/1000, "chronik_link_lag_seconds", "link", l.Name)
	}
	for _, state := range slices.Sorted(maps.Keys(states)) {
		metric.Sample(w, states[state], "chronik_link_partitions", "link", l.Name, "state", string(state))
	}
}
