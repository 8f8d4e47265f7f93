package linkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kafka"
)

const (
	pollInterval = 200 * time.Millisecond
	unknown      = "unknown"
)

var errStillWaiting = errors.New("timed out")

func describe(r *command.Run, req admincall.LinkStatusRequest) (*admincall.LinkInfo, error) {
	return command.Query(r, func(ctx context.Context) (*admincall.LinkInfo, error) { return r.Client.Links.Describe(ctx, req) })
}

// describeSelected describes the link and topics that the command line names.
func describeSelected(r *command.Run, partitions bool) (*admincall.LinkInfo, error) {
	name, pattern, err := selection(r)
	if err != nil {
		return nil, err
	}
	link, err := describe(r, admincall.LinkStatusRequest{Name: name, Topics: pattern, Partitions: partitions})
	if err == nil && pattern != "" && len(link.Topics)+len(link.Skipped) == 0 {
		err = fmt.Errorf("no topic of link %s matches %q; --topics takes a regular expression for whole names", name, pattern)
	}
	return link, err
}

// watch calls poll until it returns "" or a permanent error, or until limit has passed. It retries through cluster outages.
func watch(r *command.Run, limit time.Duration, poll func() (waiting string, err error)) error {
	ctx, cancel := context.WithTimeout(r.Ctx, limit)
	defer cancel()
	return admin.Retry(ctx, pollInterval, func() (bool, error) {
		waiting, err := poll()
		if admin.Transient(err) {
			waiting = "no status from the cluster: " + err.Error()
		} else if err != nil || waiting == "" {
			return false, err
		}
		r.Progress.Report("%s", waiting)
		return true, fmt.Errorf("%w after %v: %s", errStillWaiting, limit, waiting)
	})
}

func allLinks(r *command.Run) ([]admincall.LinkInfo, error) {
	_, pattern, err := selection(r)
	if err != nil {
		return nil, err
	}
	return command.Query(r, func(ctx context.Context) ([]admincall.LinkInfo, error) {
		return r.Client.Links.List(ctx, admincall.LinkStatusRequest{Topics: pattern, Partitions: r.CLI.Bool("partitions")})
	})
}

func list(r *command.Run) error {
	links, err := allLinks(r)
	if err != nil {
		return err
	}
	return r.Show(links, func(s *term.Sheet) {
		s.Row("LINK", "STATE", "SOURCE", "TOPICS", "PROMOTED", "LAG", "LAG TIME", "TIME LEFT", "PROBLEMS")
		for _, l := range links {
			s.Row(l.Name, l.State, strings.Join(l.Servers, ","), len(l.Topics), countPromoted(&l),
				countText(l.Lag.Records), millisText(l.Lag.Ms), millisText(l.RemainingMs), len(admin.LinkProblems(&l)))
		}
	})
}

func status(r *command.Run) error {
	wait, partitions := r.CLI.Duration("wait"), r.CLI.Bool("partitions")
	if r.CLI.IsSet("wait") && (wait <= 0 || !r.CLI.Args().Present()) {
		return term.Usage("--wait needs a positive duration, and the link's name")
	}
	if !r.CLI.Args().Present() {
		return statusOfAll(r, partitions)
	}
	link, err := describeSelected(r, partitions)
	if err != nil {
		return err
	}
	if wait > 0 {
		err = awaitCatchUp(r, link.Name, wait)
		if last, lastErr := describeSelected(r, partitions); lastErr == nil {
			link = last
		}
	}
	return cmp.Or(r.Show(link, func(s *term.Sheet) { printLink(r, s, link, partitions) }), err)
}

func statusOfAll(r *command.Run, partitions bool) error {
	links, err := allLinks(r)
	if err != nil {
		return err
	}
	return r.Show(links, func(s *term.Sheet) {
		if len(links) == 0 {
			s.Line("this cluster has no links")
		}
		for i := range links {
			if i > 0 {
				s.Line("")
			}
			printLink(r, s, &links[i], partitions)
		}
	})
}

func awaitCatchUp(r *command.Run, name string, limit time.Duration) error {
	var goal catchUp
	var stuck error
	err := watch(r, limit, func() (waiting string, err error) {
		link, err := describe(r, admincall.LinkStatusRequest{Name: name, Topics: r.CLI.String("topics"), Partitions: true})
		if err == nil {
			waiting, stuck = goal.observe(link)
		}
		return waiting, err
	})
	return cmp.Or(err, stuck)
}

func printLink(r *command.Run, s *term.Sheet, l *admincall.LinkInfo, partitions bool) {
	s.Line("link %s: %s", l.Name, l.State)
	if l.State != admincall.LinkDeleted {
		s.Row("source:", sourceText(l.Chronik, l.SourceID)+" at "+strings.Join(l.Servers, ","))
		s.Row("topics:", cmp.Or(l.Pattern, "all"))
	}
	if l.Exclude != "" {
		s.Row("excludes:", l.Exclude)
	}
	if l.AcceptGaps != "" {
		s.Row("accepts gaps in:", l.AcceptGaps)
	}
	if l.PruneAfterMs > 0 {
		s.Row("prunes orphans after:", millisText(l.PruneAfterMs))
	}
	if l.Registry != "" {
		s.Row("registry:", l.Registry)
	}
	if len(unpromoted(l)) > 0 {
		s.Row("lag:", lagText(l))
		s.Row("rate:", term.SizeText(l.BytesPerSecond)+"/s")
	}
	if l.RateLimit > 0 {
		s.Row("rate limit:", term.SizeText(l.RateLimit)+"/s for each node")
	}
	for _, x := range l.Syncs {
		s.Row(x.Kind+":", fmt.Sprintf("%d, last copied: %s", x.Count, timeText(x.Last)))
	}
	s.Line("")
	s.Row("TOPIC", "STATE", "PARTITIONS", "STOPPED", "LAG", "LAG TIME")
	var waiting []string
	for _, t := range l.Topics {
		records, age := countText(t.Lag.Records), millisText(t.Lag.Ms)
		if t.State == cluster.Promoted || t.State == cluster.Fenced || t.State == cluster.Orphaned {
			records, age = "", ""
		}
		s.Row(t.Name, t.State, t.PartitionCount, t.Stopped, records, age)
		if t.Waiting != "" {
			waiting = append(waiting, t.Name+": "+t.Waiting)
		}
	}
	if partitions {
		printPartitions(s, l.Topics, "LAG")
	}
	printSection(s, "promotions under way:", waiting)
	for _, line := range checklistLines(r, l.Checklist) {
		s.Line("%s", line)
	}
	printSection(s, "problems:", otherProblems(l))
}

// printPartitions prints the partitions' end offsets here and at the source. gap is the heading of their difference.
func printPartitions(s *term.Sheet, topics []admincall.LinkTopicInfo, gap string) {
	s.Line("")
	s.Row("TOPIC", "PARTITION", "END", "SOURCE END", gap, "LAST CONTACT")
	var aborted []string
	for _, t := range topics {
		for _, p := range t.Partitions {
			missing := unknown
			if p.End >= 0 && p.SourceEnd >= 0 {
				missing = countText(max(p.SourceEnd-p.End, 0))
			}
			s.Row(t.Name, p.Partition, countText(p.End), countText(p.SourceEnd), missing, timeText(p.Contact))
			for _, a := range p.Aborted {
				aborted = append(aborted, fmt.Sprintf("%s-%d: producer %d, from offset %d", t.Name, p.Partition, a.Producer, a.First))
			}
		}
	}
	printSection(s, "transactions that the promotion aborted, which may be committed in other partitions:", aborted)
}

func printSection(s *term.Sheet, title string, items []string) {
	if len(items) > 0 {
		s.Line("")
		s.Line("%s", title)
		printItems(s, items)
	}
}

func printItems(s *term.Sheet, items []string) {
	const most = 20
	for _, item := range items[:min(len(items), most)] {
		s.Line("  %s", item)
	}
	if len(items) > most {
		s.Line("  and %d more; -o json lists all", len(items)-most)
	}
}

// unpromoted returns the topics that a promotion would make writable.
func unpromoted(l *admincall.LinkInfo) (names []string) {
	for _, t := range l.Topics {
		if t.State != cluster.Promoted && t.State != cluster.Orphaned && t.DivergedFrom == "" {
			names = append(names, t.Name)
		}
	}
	return names
}

func countPromoted(l *admincall.LinkInfo) (n int) {
	for _, t := range l.Topics {
		if t.State == cluster.Promoted {
			n++
		}
	}
	return n
}

func sourceText(chronik bool, id string) string {
	if chronik {
		return "Chronik cluster " + id
	}
	return "Kafka cluster " + id
}

func lagText(l *admincall.LinkInfo) string {
	switch {
	case l.Lag.Records < 0:
		return unknown
	case l.Lag.Records == 0:
		return "0 records"
	}
	return fmt.Sprintf("%s; age: %s; time left: %s", term.Plural(l.Lag.Records, "record"), millisText(l.Lag.Ms),
		millisText(l.RemainingMs))
}

func countText[N ~int64](n N) string {
	if n < 0 {
		return unknown
	}
	return term.CountText(int64(n))
}

func millisText(ms int64) string {
	if ms < 0 {
		return unknown
	}
	return term.Roughly(time.Duration(ms) * time.Millisecond)
}

func timeText(t kafka.Timestamp) string {
	if t <= 0 {
		return unknown
	}
	return time.UnixMilli(int64(t)).Format(time.DateTime)
}
