package linkcmd

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

type verifyResult struct {
	Link string `json:"link"`
	// Equal means that there is no problem, and no offset is Pending.
	Equal      bool                      `json:"equal"`
	Pending    int64                     `json:"pending"`
	Problems   []string                  `json:"problems"`
	Partitions []admin.VerifiedPartition `json:"partitions"`

	stranded map[string]bool // by topic
}

func verify(r *command.Run) error {
	link, err := describeSelected(r, true)
	if err != nil {
		return err
	}
	if link.State == admincall.LinkPaused {
		r.Note("warning: the link is paused, so it does not know of new topics at the source")
	}
	result := newVerifyResult(link, r.Client.Links.Verify(r.Ctx, link, r.Timeout, func(done, total int) {
		r.Progress.Bar(done, total, fmt.Sprintf("verified %d of %s", done, term.Plural(total, "partition")))
	}))
	if err := r.Ctx.Err(); err != nil {
		return err
	}
	if len(result.Partitions)+len(result.Problems) == 0 {
		return fmt.Errorf("link %s has no mirrors to verify here", link.Name)
	}
	if err := r.Show(result, result.print); err != nil || len(result.Problems) == 0 {
		return err
	}
	return fmt.Errorf("verification found %s; see chronik-server help cluster-links", term.Plural(len(result.Problems), "problem"))
}

func newVerifyResult(link *admincall.LinkInfo, partitions []admin.VerifiedPartition) verifyResult {
	v := verifyResult{Link: link.Name, Partitions: partitions, stranded: map[string]bool{}}
	// A link with a problem may not know all topics of its source.
	omitted := admincall.LinkInfo{Name: link.Name, Chronik: link.Chronik, Problem: link.Problem, Skipped: link.Skipped}
	for _, t := range link.Topics {
		omitted.Topics = append(omitted.Topics, admincall.LinkTopicInfo{Name: t.Name, Stranded: t.Stranded,
			Drill: t.Drill && t.Stranded > 0})
		v.stranded[t.Name] = t.Stranded > 0
	}
	v.Problems = admin.LinkProblems(&omitted)
	for _, p := range partitions {
		if text := cmp.Or(p.Difference, p.Error); text != "" {
			v.Problems = append(v.Problems, fmt.Sprintf("%s: %s", p.TopicPartition, text))
		} else {
			v.Pending += p.Pending
		}
	}
	v.Equal = len(v.Problems) == 0 && v.Pending == 0
	return v
}

func (v verifyResult) print(s *term.Sheet) {
	s.Row("TOPIC", "PARTITIONS", "OFFSETS VERIFIED", "PENDING", "RESULT")
	for rest := v.Partitions; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(p admin.VerifiedPartition) bool { return p.Topic != rest[0].Topic })
		if n < 0 {
			n = len(rest)
		}
		var compared, pending int64
		var differs, failed, behind, byKey string
		for _, p := range rest[:n] {
			switch {
			case p.Difference != "" || v.stranded[p.Topic]:
				differs = "different"
				continue
			case p.Error != "":
				failed = "not verified"
				continue
			case p.Pending > 0:
				behind = "no difference so far"
			case p.ByKey:
				byKey = "equal apart from compaction"
			}
			compared, pending = compared+p.To-p.From, pending+p.Pending
		}
		s.Row(rest[0].Topic, n, compared, pending, cmp.Or(differs, failed, behind, byKey, "equal"))
		rest = rest[n:]
	}
	if v.Pending > 0 {
		s.Line("")
		s.Line("not compared: %s that the link had yet to copy, or that an open transaction held back", term.Plural(v.Pending, "offset"))
	}
	printSection(s, "problems:", v.Problems)
}
