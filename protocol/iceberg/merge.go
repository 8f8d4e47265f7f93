package iceberg

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Merge is a plan to rewrite files as one. They may have been written with different schemas.
type Merge struct {
	Files []DataFile `json:"files"` // oldest first
}

// rule says which files are worth merging. The result must have growth times the rows of the largest input, so a row
// is rewritten a logarithmic number of times. Rows are the measure because they add up, and bytes do not.
type rule struct {
	least, most int // files
	growth      float64
}

var (
	usual = rule{least: 10, most: 10, growth: 5}
	// finishing is for a day that gets no more files.
	finishing = rule{least: 2, most: 10, growth: 1.125}
	// hurried and acrossDays are for more than maxUnsettled files, as with scattered timestamps.
	hurried    = rule{least: 5, most: 10, growth: 2.5}
	acrossDays = rule{least: 10, most: 10, growth: 3}
)

const (
	// cappedGrowth is the growth factor required of a merge that the size limit cuts short.
	cappedGrowth = 1.5
	maxUnsettled = 32
	// quietTime is how long a past day must receive no new file to count as finished.
	quietTime = time.Hour
)

// PlanMerge returns files to merge, of at most limit bytes in all, or nil. After committing a merge, ask again.
// It reads the manifest list, the heads, the fresh manifests, and at most one sealed manifest.
func (t *Table) PlanMerge(limit int64, now time.Time) (*Merge, error) {
	manifests, err := readList(t.files, t.meta.current())
	if err != nil || len(manifests) == 0 {
		return nil, err
	}
	p := planner{limit: limit, today: dayOf(now.UnixMicro()), quiet: t.meta.Snapshots[0].Sequence - 1}
	for _, s := range t.meta.Snapshots {
		if s.Time <= now.Add(-quietTime).UnixMilli() {
			p.quiet = s.Sequence
		}
	}
	var heads []entry
	for _, m := range manifests {
		if !m.sealed() {
			entries, err := readManifest(t.files, m)
			if err != nil {
				return nil, err
			}
			heads = append(heads, entries...)
		}
	}
	chosen := p.plan(heads)
	// Small files get sealed if they arrive faster than they are merged.
	i := slices.IndexFunc(manifests, func(m manifest) bool { return m.mergeLimit > 0 && m.mergeLimit <= limit })
	if chosen == nil && i >= 0 {
		entries, err := readManifest(t.files, manifests[i])
		if err != nil {
			return nil, err
		}
		chosen = p.plan(entries)
	}
	if chosen == nil {
		return nil, nil
	}
	slices.SortFunc(chosen, func(a, b *candidate) int { return a.age - b.age })
	merge := &Merge{}
	for _, c := range chosen {
		merge.Files = append(merge.Files, c.DataFile)
	}
	return merge, nil
}

// mergeOrder sorts manifests by how likely PlanMerge is to have chosen their files.
func mergeOrder(manifests []manifest) []manifest {
	rank := func(m manifest) int64 {
		if !m.sealed() {
			return 0
		}
		return cmp.Or(m.mergeLimit, math.MaxInt64)
	}
	slices.SortStableFunc(manifests, func(a, b manifest) int { return cmp.Compare(rank(a), rank(b)) })
	return manifests
}

// mergeLimit returns a size limit with which the usual rule finds a merge among the entries, or 0.
func mergeLimit(entries []entry) int64 {
	p := planner{limit: math.MaxInt64}
	lowest := int64(math.MaxInt64)
	for _, group := range groupByDays(p.candidates(entries)) {
		size := int64(0)
		for _, c := range p.choose(group, usual) {
			size += c.Size
		}
		if size > 0 {
			lowest = min(lowest, 2*size) // so that no file counts as full
		}
	}
	if lowest == math.MaxInt64 {
		return 0
	}
	return lowest
}

type planner struct {
	limit int64
	today int64
	quiet int64 // rows up to this sequence number have been in the table for quietTime
}

// candidate is a live file that is not full.
type candidate struct {
	*entry
	age  int  // its rank, from the oldest
	days span // one day, two days for a file that spans a midnight, or else anyDay
	// late is set if the table already held rows from two or more days later when the file was added.
	late bool
	// passed is set if the file was not late, and the table has since received such rows.
	passed bool
}

// plan chooses files to merge, or returns nil. It mixes files of different days only if they would otherwise pile up.
func (p planner) plan(entries []entry) []*candidate {
	candidates := p.candidates(entries)
	groups := groupByDays(candidates)
	for _, group := range groups {
		if chosen := p.choose(group, usual); chosen != nil {
			return chosen
		}
	}
	for _, group := range groups {
		active := slices.ContainsFunc(group, func(c *candidate) bool { return c.sequence > p.quiet && !c.passed })
		if group[0].days.last < p.today && !active {
			if chosen := p.choose(group, finishing); chosen != nil {
				return chosen
			}
		}
	}
	// Days that arrived in order and are over may keep their few files for good.
	unsettled := slices.DeleteFunc(candidates, func(c *candidate) bool { return c.passed })
	if len(unsettled) <= maxUnsettled {
		return nil
	}
	for _, group := range groups {
		if chosen := p.choose(group, hurried); chosen != nil {
			return chosen
		}
	}
	return p.choose(unsettled, acrossDays)
}

// candidates returns the live files that are not full, sorted by row count. A file of more than half the limit is full.
func (p planner) candidates(entries []entry) []*candidate {
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, byAge)
	var candidates []*candidate
	latest := anyDay.first
	for i := range entries {
		e := &entries[i]
		days := e.days()
		if days.last-days.first > 1 {
			days = anyDay
		}
		if e.status != deleted && e.Size <= p.limit/2 {
			candidates = append(candidates, &candidate{entry: e, age: i, days: days, late: days.last < latest-1})
		}
		if days.last <= p.today { // one timestamp in the future must not make all others late
			latest = max(latest, days.last)
		}
	}
	for _, c := range candidates {
		c.passed = !c.late && c.days.last < latest-1
	}
	slices.SortStableFunc(candidates, func(a, b *candidate) int { return cmp.Compare(a.Rows, b.Rows) })
	return candidates
}

// groupByDays groups candidates by their span of days, preserving their order.
func groupByDays(candidates []*candidate) [][]*candidate {
	var groups [][]*candidate
	index := map[span]int{}
	for _, c := range candidates {
		i, ok := index[c.days]
		if !ok {
			i = len(groups)
			index[c.days] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], c)
	}
	return groups
}

// choose returns the first run of files that satisfies the rule. Files of similar size are neighbours in time too,
// unless writers differ widely; then a busy writer's files do not keep the small ones between them from merging.
func (p planner) choose(files []*candidate, r rule) []*candidate {
	for start := range files {
		var chosen []*candidate
		var size, rows int64
		run := files[start:min(start+r.most, len(files))]
		for i, c := range run {
			if c.Size > p.limit-size {
				break
			}
			size += c.Size
			rows += c.Rows
			grows := func(factor float64) bool { return float64(rows) >= factor*float64(c.Rows) }
			capped := i+1 < len(run) && run[i+1].Size > p.limit-size
			meetsRule := i+1 >= r.least && grows(r.growth)
			if meetsRule || (i > 0 && capped && grows(cappedGrowth)) {
				chosen = run[:i+1]
			}
		}
		if chosen != nil {
			return chosen
		}
	}
	return nil
}
