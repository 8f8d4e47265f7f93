package link

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health/remedy"
)

// checklist returns the link's promotion checklist, based on the latest discovery round, poll and sync passes.
func (r *runner) checklist() checklist.List {
	if r.link == nil || (r.link.Passive && len(r.linked.where((*cluster.Mirror).ReadOnly)) == 0) {
		return nil
	}
	return slices.Concat(r.sourceItems(), r.topicItems(), r.syncs.checklist()).Sorted()
}

// sourceItems returns an item if the link cannot use its source. admit omits this check, because its callers have just
// contacted the source.
func (r *runner) sourceItems() (items checklist.List) {
	switch d := &r.discovery; {
	case r.link.Paused:
		items.Add(checklist.Source.Because(errors.New("it is paused")).Advise("run %s", remedy.ResumeLink.With(r.name)))
	case d.err != nil:
		items.Add(checklist.Source.Because(d.err))
	case d.found == nil:
		items.Add(checklist.Source.Because(errors.New("it has not answered yet")))
	}
	return items
}

// topicItems returns the items that concern topics and their records.
func (r *runner) topicItems() (items checklist.List) {
	items = append(skippedItems(r.discovery.skipped()), r.drillItems()...)
	items.AddIfAny(checklist.ProviderTopics, r.discovery.leftOut)
	var mirrored []*sourceTopic
	var open, restarted []string
	for _, t := range r.linked.where((*cluster.Mirror).ReadOnly) {
		items = append(items, r.mirrorItems(t)...)
		if s := r.discovery.found[t.Name]; s != nil {
			mirrored = append(mirrored, s)
		}
		if skipped, _ := r.progress.known.restarts(t); skipped > 0 {
			restarted = append(restarted, fmt.Sprintf("%s (offsets: %d)", t.Name, skipped))
		}
		if t.Mirror.Copying() && r.progress.reports.inTransaction(t) {
			open = append(open, t.Name)
		}
	}
	items.AddIfAny(checklist.OmittedConfigs, omittedConfigs(mirrored))
	items.AddIfAny(checklist.Transactions, open)
	items.AddIfAny(checklist.Restarts, restarted)
	return append(items, r.orphanItems()...)
}

func (r *runner) mirrorItems(t *cluster.Topic) (items checklist.List) {
	if t.Mirror.Overcompacted {
		items.Add(itemOf(checklist.Compaction, t.Name, "%s: %s", errOvercompacted))
	}
	items = append(items, r.progress.reports.keyItems(r.name, t)...)
	err := r.discovery.problem(t)
	for _, p := range t.Partitions {
		if report := r.progress.reports[p.Group]; err == nil && report != nil && report.Stopped {
			err = fmt.Errorf("partition %d has stopped: %s", p.Index, report.Problem)
		}
	}
	if err == nil && t.Mirror.State == cluster.Fenced {
		err = errors.New("the topic is fenced, and does not follow the source yet")
	}
	if err != nil {
		items.Add(itemOf(checklist.Mirror, t.Name, "%s: %s", err))
	}
	return items
}

func (rs reports) inTransaction(t *cluster.Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool {
		return rs[p.Group] != nil && openTransaction(rs[p.Group]) != nil
	})
}

// itemOf returns the checklist item for a topic's problem. The operands of format are the topic and the problem.
func itemOf(k checklist.Kind, topic, format string, err error) checklist.Item {
	if advised, ok := errors.AsType[*advisedError](err); ok {
		return k.Of(topic, format, topic, advised.problem).On(topic).Advise("%s", advised.advice)
	}
	return k.Of(topic, format, topic, err).On(topic)
}

func skippedItems(skipped []*sourceTopic) (items checklist.List) {
	for _, s := range skipped {
		kind := checklist.Topic
		if s.queued {
			kind = checklist.Mirror
		}
		items.Add(itemOf(kind, s.Name, "%s is not mirrored: %s", s.err))
	}
	return items
}

func omittedConfigs(found []*sourceTopic) (lines []string) {
	for _, s := range found {
		if len(s.omitted) > 0 {
			lines = append(lines, s.Name+": "+strings.Join(s.omitted, ", "))
		}
	}
	return lines
}

// openItems is the error for unresolved checklist items that block a promotion.
type openItems struct {
	link  string
	items checklist.List
}

func (e *openItems) Error() string {
	first := e.items[0]
	text := fmt.Sprintf("checklist item %s: %.200s", first.Name, first.Text())
	if len(e.items) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(e.items)-1)
	}
	return fmt.Sprintf("%s; see `link status %s`", text, e.link)
}

// needsName reports whether only the operator can resolve one of the items.
func (e *openItems) needsName() bool {
	return slices.ContainsFunc(e.items, func(i checklist.Item) bool { return i.Needs == checklist.Name })
}

// admit returns *openItems if the checklist blocks the promotion of ts. synced holds the items of the sync passes that have
// just finished.
func (r *runner) admit(ts topics, request *cluster.Promotion, synced checklist.List) error {
	open := append(r.topicItems(), synced...).For(r.concerns(ts, request)).Open(request.Accepted)
	if len(open) == 0 {
		return nil
	}
	return &openItems{r.name, open}
}

// concerns returns a filter for the topics whose checklist items apply to a promotion: ts, plus the topics that match the
// request but would be left behind because they are skipped, orphaned or in a drill.
func (r *runner) concerns(ts topics, request *cluster.Promotion) func(topic string) bool {
	promoting, im := ts.indexes(), r.image()
	pattern, err := cluster.TopicPattern(request.Topics)
	if err != nil || (request.Topics == "" && !request.All) {
		pattern = nil
	}
	return func(topic string) bool {
		if _, ok := promoting[topic]; ok {
			return true
		}
		if pattern == nil || !pattern.MatchString(topic) {
			return false
		}
		s := r.discovery.found[topic]
		skipped := s != nil && s.err != nil
		t := im.Topics[topic]
		return skipped || r.inDrill(t) || (t != nil && t.Mirror.IsOrphan())
	}
}
