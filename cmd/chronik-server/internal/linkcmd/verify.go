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
	resumed  int64
}

func verify(r *command.Run) error {
	link, err := describeSelected(r, true)
	if err != nil {
		return err
	}
	if link.State == admincall.LinkPaused {
		r.Note("warning: the link is paused, so it does not know of new topics at the source")
	}
	checkpoint, err := openCheckpoint(r)
	if err != nil {
		return err
	}
	if checkpoint.path != "" && link.FeatureLevel == 0 {
		r.Note("warning: the cluster's release is too old for --checkpoint, so no progress is saved")
	}
	partitions, err := r.Client.Links.Verify(r.Ctx, link, r.Timeout, checkpoint.progress, func(done, total int) {
		checkpoint.saveIfDue(r)
		r.Progress.Bar(done, total, fmt.Sprintf("verified %d of %s", done, term.Plural(total, "partition")))
	})
	saveErr := checkpoint.save()
	if err := cmp.Or(r.Ctx.Err(), err); err != nil {
		return cmp.Or(saveErr, err)
	}
	result := newVerifyResult(link, partitions)
	if len(result.Partitions)+len(result.Problems) == 0 {
		return fmt.Errorf("link %s has no mirrors to verify here", link.Name)
	}
	if err := r.Show(result, result.print); err != nil || len(result.Problems) == 0 {
		return cmp.Or(err, saveErr)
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
			v.resumed += p.Resumed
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
	if v.resumed > 0 {
		s.Line("")
		s.Line("verified by earlier runs: %s", term.Plural(v.resumed, "offset"))
	}
	if v.Pending > 0 {
		s.Line("")
		s.Line("not compared: %s that the link had yet to copy, or that an open transaction held back", term.Plural(v.Pending, "offset"))
	}
	printSection(s, "problems:", v.Problems)
}
