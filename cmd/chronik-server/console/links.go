package console

import (
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/admin"
)

type linkRow struct {
	Name           string              `json:"name"`
	State          admincall.LinkState `json:"state"`
	Servers        []string            `json:"servers"`
	SourceID       string              `json:"source_id"`
	Chronik        bool                `json:"chronik"`
	Pattern        string              `json:"pattern"`
	TopicCount     int                 `json:"topic_count"`
	PromotedCount  int                 `json:"promoted_count"`
	ProblemCount   int                 `json:"problem_count"`
	Lag            int64               `json:"lag"`
	LagMs          int64               `json:"lag_ms"`
	RemainingMs    int64               `json:"remaining_ms"`
	BytesPerSecond int64               `json:"bytes_per_second"`
}

type mirrorRow struct {
	Name           string              `json:"name"`
	State          cluster.MirrorState `json:"state"`
	PartitionCount int                 `json:"partition_count"`
	Stopped        int                 `json:"stopped"`
	Lag            int64               `json:"lag"`
	LagMs          int64               `json:"lag_ms"`
	Waiting        string              `json:"waiting"`
	OmittedConfigs []string            `json:"omitted_configs,omitempty"`
}

type checklistRow struct {
	Name    string `json:"name"`
	Needs   string `json:"needs"`
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
}

// linkDetail has the first problems and checklist items, and a page of topics.
type linkDetail struct {
	linkRow
	Problems  []string                 `json:"problems"`
	Syncs     []admincall.LinkSyncInfo `json:"syncs,omitempty"`
	Checklist []checklistRow           `json:"checklist,omitempty"`
	Topics    list[mirrorRow]          `json:"topics"`
}

func linkRowOf(l *admincall.LinkInfo) linkRow {
	row := linkRow{Name: l.Name, State: l.State, Servers: l.Servers, SourceID: l.SourceID, Chronik: l.Chronik,
		Pattern: l.Pattern, TopicCount: len(l.Topics), ProblemCount: len(admin.LinkProblems(l)), Lag: l.Lag.Records,
		LagMs: l.Lag.Ms, RemainingMs: l.RemainingMs, BytesPerSecond: l.BytesPerSecond}
	for _, t := range l.Topics {
		if t.State == cluster.Promoted {
			row.PromotedCount++
		}
	}
	return row
}

func (c *call) listLinks() (list[linkRow], error) {
	links, err := c.admin.Links.List(c.ctx, admincall.LinkStatusRequest{})
	if err != nil {
		return list[linkRow]{}, err
	}
	var rows []linkRow
	for _, l := range links {
		rows = append(rows, linkRowOf(&l))
	}
	return listOf(c, rows, func(l linkRow) string { return l.Name })
}

func (c *call) describeLink() (out linkDetail, err error) {
	const maxProblems, maxItems = 10, 100
	l, err := c.admin.Links.Describe(c.ctx, admincall.LinkStatusRequest{Name: c.query("name")})
	if err != nil {
		return out, err
	}
	var rows []mirrorRow
	for _, t := range l.Topics {
		rows = append(rows, mirrorRow{t.Name, t.State, t.PartitionCount, t.Stopped, t.Lag.Records, t.Lag.Ms, t.Waiting,
			t.OmittedConfigs})
	}
	problems := admin.LinkProblems(l)
	out = linkDetail{linkRow: linkRowOf(l), Problems: problems[:min(len(problems), maxProblems)], Syncs: l.Syncs}
	for _, item := range l.Checklist[:min(len(l.Checklist), maxItems)] {
		out.Checklist = append(out.Checklist, checklistRow{item.Name, string(item.Needs), item.Text(), item.Advice.Text})
	}
	out.Topics, err = listOf(c, rows, func(t mirrorRow) string { return t.Name })
	return out, err
}
