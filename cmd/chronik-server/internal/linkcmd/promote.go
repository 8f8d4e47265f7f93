package linkcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func readPromotion(r *command.Run) (admincall.LinkPromoteRequest, error) {
	name, pattern, err := selection(r)
	line := r.CLI
	req := admincall.LinkPromoteRequest{Name: name, Topics: pattern, FenceSource: line.Bool("fence-source"),
		KeepReadable: line.Bool("keep-source-readable"), QuietMs: line.Duration("quiet-period").Milliseconds(),
		Force: line.Bool("force"), NoFence: line.Bool("no-fence"), Cancel: line.Bool("cancel"), Accept: r.Values("accept")}
	switch {
	case line.IsSet("quiet-period") && line.Duration("quiet-period") < time.Millisecond:
		err = term.Usage("--quiet-period must be positive, for example 2s")
	case req.KeepReadable && !req.FenceSource:
		err = term.Usage("--keep-source-readable needs --fence-source")
	case req.NoFence && !req.Force:
		err = term.Usage("--no-fence needs --force")
	case req.Force && (req.FenceSource || req.QuietMs > 0):
		err = term.Usage("--force does not wait for the source, so it takes neither --fence-source nor --quiet-period")
	case req.Cancel && (req.Force || req.FenceSource || req.QuietMs > 0 || len(req.Accept) > 0):
		err = term.Usage("--cancel takes only --topics")
	}
	return req, err
}

func promote(r *command.Run) error {
	req, err := readPromotion(r)
	if err != nil {
		return err
	}
	link, err := describeSelected(r, false)
	if err != nil {
		return err
	}
	if req.Cancel {
		return cancelPromotion(r, req)
	}
	topics := toPromote(link, &req)
	question := "promote " + topicsText(topics)
	switch {
	case len(topics) == 0:
	case req.Force:
		r.Note("warning: records that were not copied will be missing, and open transactions are aborted; lag: %s",
			lagText(link))
		if link.State == admincall.LinkActive && link.Lag.Records >= 0 && len(unpromoted(link)) > 0 {
			r.Note("warning: the source answered recently; without --force, nothing is lost")
		}
		noteOrphans(r, link, &req)
		question += " by force"
		if link.Chronik && !req.NoFence {
			question += ", and fence the source when it answers,"
		}
	case req.FenceSource:
		question += ", and make the source refuse their writes,"
		if req.KeepReadable && !link.Chronik {
			r.Note("warning: every user of the source may then read those that had no ACL, even if it denies access by default")
		}
	default:
		r.Note("the source stays writable, and what is written there later is not copied; --fence-source prevents that")
	}
	return runPromotion(r, link, req, question)
}

// toPromote returns the topics that a request may make writable.
func toPromote(link *admincall.LinkInfo, req *admincall.LinkPromoteRequest) []string {
	if req.Force {
		return append(unpromoted(link), orphanNames(link.Orphans)...)
	}
	return unpromoted(link)
}

// noteOrphans says what a forced promotion does with orphans.
func noteOrphans(r *command.Run, link *admincall.LinkInfo, req *admincall.LinkPromoteRequest) {
	names := orphanNames(link.Orphans)
	for _, t := range link.Topics {
		if t.SourceDeleted && !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	r.Note("promoted orphans get unlimited retention, so that their old records stay: %s", topicsText(names))
	if req.NoFence && req.Topics == "" {
		r.Note("if the source answers, this is a drill, and the orphans stay read-only")
	}
}

func switchover(r *command.Run) error {
	link, err := describeSelected(r, false)
	if err != nil {
		return err
	}
	if !link.Chronik && link.State != admincall.LinkDeleted {
		return fmt.Errorf("the source of link %s is not a Chronik cluster, and cannot be a standby; use %s, "+
			"or for an older Chronik, upgrade it and run %s", link.Name,
			r.Remedy(remedy.Promote.With(link.Name)), r.Remedy(remedy.UpdateLink.With(link.Name)))
	}
	req := admincall.LinkPromoteRequest{Name: link.Name, Switchover: true, Accept: r.Values("accept")}
	if namesCluster(r, "reverse") {
		reverse, err := readCluster(r, "reverse", nil)
		if err != nil {
			return err
		}
		reverse.warnOfExposure(r)
		req.Reverse = &reverse.LinkSource
	}
	return runPromotion(r, link, req, fmt.Sprintf("make %s read-only in cluster %s, and writable",
		topicsText(unpromoted(link)), link.SourceID))
}

// promotionResult is the output of promote and switchover: the affected topics with their partitions.
type promotionResult struct {
	Link   string                    `json:"link"`
	Topics []admincall.LinkTopicInfo `json:"topics"`
}

func runPromotion(r *command.Run, before *admincall.LinkInfo, req admincall.LinkPromoteRequest, question string) error {
	if err := checklist.CheckNames(req.Accept); err != nil {
		return term.Usage("--accept: %v", err)
	}
	for _, line := range checklistLines(r, before.Checklist) {
		r.Note("%s", line)
	}
	if len(toPromote(before, &req)) == 0 {
		question = "complete the promotion of link " + req.Name
	}
	drilled := slices.ContainsFunc(before.Topics, func(t admincall.LinkTopicInfo) bool { return t.Drill })
	if drilled && req.Force && !req.NoFence {
		r.Note("warning: this turns the drill into a failover: its records stay, and the source's newer ones are missing")
		question += ", give up the source as the primary,"
		if before.Chronik {
			question += " and fence it when it answers,"
		}
	}
	if err := r.Confirm(question); err != nil {
		return err
	}
	after, err := awaitPromotion(r, req)
	if err != nil {
		return err
	}
	earlier := map[string]bool{}
	for _, t := range before.Topics {
		earlier[t.Name] = t.State == cluster.Promoted
	}
	var done, already []string
	for _, t := range after.Topics {
		if t.State == cluster.Promoted && earlier[t.Name] {
			already = append(already, t.Name)
		} else if t.State == cluster.Promoted {
			done = append(done, t.Name)
		}
	}
	return cmp.Or(r.Show(promotionResult{req.Name, after.Topics}, func(s *term.Sheet) {
		if len(already) > 0 {
			s.Line("already writable here: %s", topicsText(already))
		}
		if len(done) > 0 && req.Switchover {
			s.Line("this cluster is now the primary of %s, and cluster %s the standby", topicsText(done), before.SourceID)
		} else if len(done) > 0 {
			s.Line("promoted %s", topicsText(done))
		}
		if len(done)+len(already) > 0 {
			printLosses(s, slices.DeleteFunc(slices.Clone(after.Topics), func(t admincall.LinkTopicInfo) bool {
				return earlier[t.Name] && !req.Force
			}))
			printSection(s, "problems:", admin.LinkProblems(&admincall.LinkInfo{Name: after.Name, Chronik: after.Chronik, Topics: after.Topics}))
		}
	}), promotionError(after, req.Accept))
}

func promotionError(after *admincall.LinkInfo, accepted []string) (err error) {
	for _, t := range after.Topics {
		if t.State != cluster.Promoted {
			return fmt.Errorf("cannot promote %s: %s%s", topicsText(unpromoted(after)),
				cmp.Or(t.Failure, t.Name+" is "+string(t.State)), acceptHint(after.Checklist.Open(accepted)))
		}
		if t.Stranded > 0 && !t.Forced {
			err = fmt.Errorf("topic %s is promoted, but a producer has written to the source since", t.Name)
		}
	}
	return err
}

func printLosses(s *term.Sheet, topics []admincall.LinkTopicInfo) {
	forced := slices.DeleteFunc(slices.Clone(topics), func(t admincall.LinkTopicInfo) bool { return !t.Forced })
	if len(forced) > 0 {
		printPartitions(s, forced, "MISSING")
		s.Line("")
		s.Line("what the source accepted after the last contact is missing too; restart the consumers of these topics")
	}
}

func cancelPromotion(r *command.Run, req admincall.LinkPromoteRequest) error {
	after, err := awaitPromotion(r, req)
	if err != nil {
		return err
	}
	return r.Show(promotionResult{req.Name, after.Topics}, func(s *term.Sheet) {
		s.Line("no promotion of these topics is under way")
		s.Row("TOPIC", "STATE")
		for _, t := range after.Topics {
			s.Row(t.Name, t.State)
		}
	})
}

// startPromotion sends the request. If a first switchover lacks addresses for the reverse link, and the command uses
// neither TLS nor SASL, it retries with this cluster's advertised addresses.
func startPromotion(r *command.Run, req admincall.LinkPromoteRequest) (admincall.LinkTopics, error) {
	started, err := call(r, admincall.LinkPromote, req)
	if !errors.Is(err, admin.ErrNoReverse) || req.Reverse != nil || r.Credentials.TLS != nil || r.Credentials.Mechanism != "" {
		return started, err
	}
	nodes, err := command.Query(r, r.Client.Nodes.List)
	if err != nil {
		return started, err
	}
	req.Reverse = &cluster.LinkSource{}
	for _, n := range nodes {
		req.Reverse.Servers = append(req.Reverse.Servers, n.Address)
	}
	r.Note("the source will mirror from %s; --reverse names other addresses", strings.Join(req.Reverse.Servers, ","))
	return call(r, admincall.LinkPromote, req)
}

// awaitPromotion sends a request, and returns the state of its topics once each is promoted or has fallen back.
func awaitPromotion(r *command.Run, req admincall.LinkPromoteRequest) (link *admincall.LinkInfo, err error) {
	started, err := startPromotion(r, req)
	if err != nil {
		return nil, err
	}
	slices.Sort(started.Topics)
	err = watch(r, r.Timeout, func() (waiting string, err error) {
		link, err = describe(r, admincall.LinkStatusRequest{Name: req.Name, Topics: req.Topics, Partitions: true})
		if err != nil {
			return "", err
		}
		link.Topics = slices.DeleteFunc(link.Topics, func(t admincall.LinkTopicInfo) bool {
			_, found := slices.BinarySearch(started.Topics, t.Name)
			return !found || t.State == cluster.Orphaned
		})
		link.Orphans = slices.DeleteFunc(link.Orphans, func(t admincall.LinkOrphan) bool {
			_, found := slices.BinarySearch(started.Topics, t.Name)
			return !found
		})
		for _, t := range link.Topics {
			if t.Waiting != "" {
				return t.Name + ": " + t.Waiting, nil
			}
		}
		return "", nil
	})
	switch {
	case errors.Is(err, errStillWaiting):
		return nil, fmt.Errorf("%w; %s", err, promotionContinuesHint)
	case err == nil && len(link.Topics) > 0 && len(link.Orphans) > 0 && len(link.Topics)+len(link.Orphans) == len(started.Topics):
		r.Note("warning: deleted at the source meanwhile, and still read-only here: %s", topicsText(orphanNames(link.Orphans)))
	case err == nil && len(link.Topics) < len(started.Topics):
		return nil, fmt.Errorf("a topic was deleted during the promotion; see %s", r.Suggest("link status %s", req.Name))
	}
	return link, err
}
