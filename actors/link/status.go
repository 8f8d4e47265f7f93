package link

import (
	"cmp"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

const noLeader = "the partition has no leader here, or the request to it timed out"

// lagOf returns a partition's lag. r may be nil.
func lagOf(r *message.MirrorReport) admincall.LinkLag {
	switch {
	case r == nil:
		return admincall.LinkLag{Records: -1, Ms: -1}
	case r.SourceEnd < 0 || r.Contact < 0 || r.Problem != "": // the source may have grown since the last contact
		return admincall.LinkLag{Records: -1, Ms: cmp.Or(r.LagMs, -1)}
	case r.LagMs < 0 && r.SourceEnd <= r.Position.End: // no recent contact, as under a quota
		return admincall.LinkLag{Records: -1, Ms: -1}
	}
	return admincall.LinkLag{Records: int64(max(0, r.SourceEnd-r.Position.End)), Ms: r.LagMs}
}

func addLag(a, b admincall.LinkLag) admincall.LinkLag {
	sum := admincall.LinkLag{Records: a.Records + b.Records, Ms: max(a.Ms, b.Ms)}
	if min(a.Records, b.Records) < 0 {
		sum.Records = -1
	}
	if min(a.Ms, b.Ms) < 0 {
		sum.Ms = -1
	}
	return sum
}

func (s *service) status(req *admincall.LinkStatusRequest, reply func(admincall.LinkStatusResponse, error)) {
	resp := admincall.LinkStatusResponse{Links: []admincall.LinkInfo{}}
	if req.Name != "" && s.runners[req.Name] == nil {
		reply(resp, errNoLink(req.Name))
		return
	}
	var steps []step
	for _, r := range s.sortedRunners() {
		over := r.finished() && len(r.orphans) == 0
		if req.Name != r.name && (req.Name != "" || over) {
			continue
		}
		steps = append(steps, func(next func(error)) {
			r.refresh(s.host, func() {
				ts, err := slices.Concat(r.all, r.orphans).matching(req.Topics)
				slices.SortFunc(ts, func(a, b *cluster.Topic) int { return cmp.Compare(a.Name, b.Name) })
				info := describe(r, ts, req.Partitions)
				info.Orphans = describeOrphans(r.host, ts.in(cluster.Orphaned))
				if pattern, invalid := cluster.TopicPattern(req.Topics); invalid == nil {
					items := r.checklist().For(pattern.MatchString)
					info.Checklist = items[:min(len(items), admincall.MaxChecklist)]
				}
				if req.Claims && r.link != nil {
					info.Claims = &admincall.LinkClaims{Passive: r.link.Passive, Copied: r.link.Copied}
				}
				resp.Links = append(resp.Links, info)
				next(err)
			})
		})
	}
	sequence(func(err error) { reply(resp, err) }, steps...)
}

// finished reports whether the link is deleted and all its topics are promoted.
func (r *runner) finished() bool {
	return r.link == nil && len(r.all.in(cluster.Promoted)) == len(r.all)
}

func describe(r *runner, ts topics, partitions bool) admincall.LinkInfo {
	info := admincall.LinkInfo{Name: r.name, State: admincall.LinkDeleted, Servers: []string{},
		Topics: make([]admincall.LinkTopicInfo, len(ts)), BytesPerSecond: int64(r.progress.byteRate)}
	for i, t := range ts {
		info.Topics[i] = describeMirror(r, t, partitions)
		info.Lag, info.SourceID = addLag(info.Lag, info.Topics[i].Lag), t.Mirror.Cluster
	}
	info.RemainingMs = r.progress.remainingMs(info.Lag.Records)
	l := r.link
	if l == nil {
		return info
	}
	info.Servers = l.Source.Servers
	info.SourceID = l.SourceID
	info.Chronik = l.Chronik
	info.Pattern = l.Topics
	info.AcceptGaps, info.Exclude = l.AcceptGaps, l.Exclude
	info.RateLimit = l.BytesPerSecond
	info.Forward = l.Forward
	info.PruneAfterMs = l.PruneAfterMs
	info.FeatureLevel = r.image().FeatureLevel()
	info.Problem = textOf(r.discovery.err)
	if l.Registry != nil {
		info.Registry = l.Registry.URL
	}
	switch {
	case l.Paused:
		info.State = admincall.LinkPaused
	case l.Passive && len(r.linked.where((*cluster.Mirror).ReadOnly)) == 0:
		info.State = admincall.LinkPassive
	case info.Problem != "":
		info.State = admincall.LinkFailing
	default:
		info.State = admincall.LinkActive
	}
	info.Syncs = r.syncs.status()
	for _, s := range r.discovery.skipped() {
		info.Skipped = append(info.Skipped, admincall.LinkSkipped{Topic: s.Name, Problem: s.err.Error()})
	}
	return info
}

func describeMirror(r *runner, t *cluster.Topic, partitions bool) admincall.LinkTopicInfo {
	m := t.Mirror
	info := admincall.LinkTopicInfo{Name: t.Name, State: m.State, PartitionCount: len(t.Partitions), Failure: m.Failure,
		Forced: m.Forced, Drill: m.Discardable, DivergedFrom: m.DivergedFrom, Waiting: waitingFor(r, m),
		FencePending: m.Forced && m.Promotion != nil && m.Promotion.Fence, StorageID: t.StoredAs(), SourceDeleted: m.SourceDeleted()}
	info.Expired, _ = r.progress.known.restarts(t)
	if s := r.discovery.found[t.Name]; s != nil {
		info.OmittedConfigs = s.omitted
	}
	switch {
	case m.ReadOnly() && !m.IsOrphan() && m.Link != "":
		info.Problem = textOf(cmp.Or(r.discovery.problem(t), r.progress.reports.blockingTransaction(t)))
		if m.Overcompacted {
			info.Problem = errOvercompacted.Error()
		}
	case m.State == cluster.Promoted && m.Cutover != nil:
		info.Stranded = r.finisher.strandedOf(t)
	}
	if m.State == cluster.Fenced && m.DivergedFrom == "" {
		info.Lag = lagOf(nil)
	}
	for i := range t.Partitions {
		p := describePartition(r, t, i)
		info.Lag = addLag(info.Lag, p.Lag)
		if p.Stopped {
			info.Stopped++
		}
		if partitions || p.Problem != "" {
			info.Partitions = append(info.Partitions, p)
		}
	}
	return info
}

func waitingFor(r *runner, m *cluster.Mirror) string {
	switch {
	case m.State == cluster.Promoting:
		return cmp.Or(textOf(r.finisher.err), "the leaders are logging the promotion")
	case m.Promotion == nil || m.Link == "":
		return ""
	case m.Copying():
		return r.promotions[m.Attempt].waiting.Error()
	case m.Promotion.Switchover:
		return cmp.Or(textOf(r.finisher.peerErr), "the old primary is becoming the standby")
	}
	return ""
}

func describePartition(r *runner, t *cluster.Topic, index int) admincall.LinkPartitionInfo {
	group, m := t.Partitions[index].Group, t.Mirror
	info := admincall.LinkPartitionInfo{Partition: int32(index), Leader: r.node.View.Leader(group).Leader,
		End: kafka.NoOffset, SourceEnd: kafka.NoOffset, Contact: kafka.NoTimestamp}
	if m.Cutover != nil && index < len(m.Cutover.Partitions) {
		at := m.Cutover.Partitions[index]
		info.End = at.End
		info.SourceEnd = at.SourceEnd
		info.Contact = at.Contact
		info.Aborted = at.Aborted
		return info
	}
	report := r.progress.reports[group]
	if report != nil {
		info.End = report.Position.End
	}
	if !m.Copying() {
		return info
	}
	if known := r.progress.known[group]; known != nil {
		info.SourceEnd, info.Contact = known.SourceEnd, max(known.Contact, known.Position.Synced)
	}
	info.Lag = lagOf(nil)
	switch {
	case report == nil:
		info.Problem = noLeader
	case report.Stopped || (m.Link != "" && !r.link.Paused):
		info.Lag = lagOf(report)
		info.Problem = report.Problem
		info.Stopped = report.Stopped
	}
	info.FirstCopy = report != nil && !report.Stopped && report.Position.FirstCopy.Phase == message.CatchingUp
	return info
}
