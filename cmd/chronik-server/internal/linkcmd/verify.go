package linkcmd

import (
	"cmp"
	"fmt"
	"slices"

	"chronik/actors/admincall"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

type verifyResult struct {
	Link       string                    `json:"link"`
	Equal      bool                      `json:"equal"`
	Problems   []string                  `json:"problems"`
	Partitions []admin.VerifiedPartition `json:"partitions"`
}

func verify(r *command.Run) error {
	link, err := describeSelected(r, true)
	if err != nil {
		return err
	}
	result := verifyResult{Link: link.Name, Partitions: r.Client.VerifyLink(r.Ctx, link, r.Timeout, func(done, total int) {
		r.Progress.Bar(done, total, fmt.Sprintf("verified %d of %s", done, term.Plural(total, "partition")))
	})}
	if err := r.Ctx.Err(); err != nil {
		return err
	}
	omitted := admincall.LinkInfo{Skipped: link.Skipped}
	for _, t := range link.Topics {
		omitted.Topics = append(omitted.Topics, admincall.LinkTopicInfo{Name: t.Name, Stranded: t.Stranded})
	}
	result.Problems = admin.LinkProblems(&omitted)
	for _, p := range result.Partitions {
		if text := cmp.Or(p.Difference, p.Error); text != "" {
			result.Problems = append(result.Problems, fmt.Sprintf("%s: %s", p.TopicPartition, text))
		}
	}
	if len(result.Partitions)+len(result.Problems) == 0 {
		return fmt.Errorf("link %s has no mirrors to verify here", link.Name)
	}
	result.Equal = len(result.Problems) == 0
	if err := r.Show(result, result.print); err != nil || result.Equal {
		return err
	}
	return fmt.Errorf("verification found %s; see chronik-server help cluster-links", term.Plural(len(result.Problems), "problem"))
}

func (v verifyResult) print(s *term.Sheet) {
	s.Row("TOPIC", "PARTITIONS", "OFFSETS VERIFIED", "PENDING", "RESULT")
	var allPending int64
	for rest := v.Partitions; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(p admin.VerifiedPartition) bool { return p.Topic != rest[0].Topic })
		if n < 0 {
			n = len(rest)
		}
		var compared, pending int64
		var differs, failed, byKey string
		for _, p := range rest[:n] {
			switch {
			case p.Difference != "":
				differs = "different"
				continue
			case p.Error != "":
				failed = "not verified"
				continue
			case p.ByKey:
				byKey = "equal apart from compaction"
			}
			compared, pending = compared+p.To-p.From, pending+p.Pending
		}
		s.Row(rest[0].Topic, n, compared, pending, cmp.Or(differs, failed, byKey, "equal"))
		rest, allPending = rest[n:], allPending+pending
	}
	if allPending > 0 {
		s.Line("")
		s.Line("not compared: %s that the link had yet to copy, or that an open transaction held back", term.Plural(allPending, "offset"))
	}
	printSection(s, "problems:", v.Problems)
}
