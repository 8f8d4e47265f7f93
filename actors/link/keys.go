package link

import (
	"fmt"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// keyItems returns an item for each compacted mirror whose leaders have not found its keys equal to the source's.
func (rs reports) keyItems(link string, ts ...*cluster.Topic) (items checklist.List) {
	for _, t := range ts {
		var differences, pending []string
		for _, p := range t.Partitions {
			switch r := rs[p.Group]; {
			case r == nil || r.Keys == nil:
			case r.Keys.Difference != "":
				differences = append(differences, fmt.Sprintf("partition %d (%s)", p.Index, r.Keys.Difference))
			case r.Keys.Error != "":
				pending = append(pending, fmt.Sprintf("partition %d (%s)", p.Index, r.Keys.Error))
			default:
				pending = append(pending, fmt.Sprint("partition ", p.Index))
			}
		}
		switch {
		case len(differences) > 0:
			items.Add(checklist.Compaction.Of(t.Name, "%s differs from its source, which compacted it during the copy: %s",
				t.Name, health.SomeOf(differences)).On(t.Name).Advise("%s; or write or delete those keys again at the source, "+
				"and compare them with %s", remedy.Recopy(t.Name), remedy.ResumeLink.With(link)))
		case len(pending) > 0:
			item := checklist.Compaction.Of(t.Name, "%s may still have keys that the source deleted, so the link compares them: %s",
				t.Name, health.SomeOf(pending)).On(t.Name)
			item.Needs = checklist.Wait
			if rs.failedComparison(topics{t}) != nil {
				item = item.Advise("remove the cause, and retry at once with %s; or skip the comparison with --accept %s",
					remedy.ResumeLink.With(link), item.Name)
			}
			items.Add(item)
		}
	}
	return items
}

// failedComparison returns why the latest comparison of some partition's keys was not completed, or nil.
func (rs reports) failedComparison(ts topics) error {
	for _, t := range ts {
		for _, p := range t.Partitions {
			if r := rs[p.Group]; r != nil && r.Keys != nil && r.Keys.Error != "" {
				return fmt.Errorf("cannot compare the keys of %s-%d: %s", t.Name, p.Index, r.Keys.Error)
			}
		}
	}
	return nil
}

func (f findings) ofComparisons(r *runner, see string) {
	if err := r.progress.reports.failedComparison(r.linked); err != nil {
		f.add(health.ClusterLinkIncomplete, r.name+"/keys", see, "link %s %v", r.name, err)
	}
}

// admitKeys blocks a promotion while the key comparison of a compacted mirror is pending or has found a difference. Unlike
// admit, which uses cached reports, it expects fresh and complete ones.
func (p *promotion) admitKeys(ts topics, got reports) error {
	open := got.keyItems(p.r.name, ts...).Open(p.request().Accepted)
	switch {
	case len(open) == 0:
		return nil
	case slices.ContainsFunc(open, func(i checklist.Item) bool { return i.Needs != checklist.Wait }):
		return &fallback{error: &openItems{p.r.name, open}}
	case p.draining(): // writes must not wait for a comparison
		return &fallback{&openItems{p.r.name, open}, true}
	}
	return fmt.Errorf("%w: %s", errCatchingUp, open[0].Text())
}
