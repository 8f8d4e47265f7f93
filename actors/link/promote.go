package link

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
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The longest quiet periods. Forwarded writes wait meanwhile, and must not reach their delivery timeout.
const (
	maxQuiet           = time.Hour
	maxForwardingQuiet = time.Minute
)

const (
	// maxAccepted bounds the total bytes of the item names in --accept.
	maxAccepted = 16 << 10
	// drillProbeTimeout bounds the delay of a forced promotion whose source is lost.
	drillProbeTimeout = 3 * time.Second
)

// promote stores an operator's request. The runner does the rest.
func (s *service) promote(req *admincall.LinkPromoteRequest, reply func(admincall.LinkTopics, error)) {
	r := s.runners[req.Name]
	if r == nil {
		reply(admincall.LinkTopics{}, errNoLink(req.Name))
		return
	}
	ts := r.all.where(func(m *cluster.Mirror) bool { return m.DivergedFrom == "" })
	if req.Force {
		ts = append(ts, r.orphans...)
	}
	ts, err := ts.matching(req.Topics)
	if err == nil {
		err = cmp.Or(checkPromotion(req, r.link, ts), checkAccepted(req.Accept))
	}
	if err == nil && !req.Cancel && !req.Force && endsLink(req, r.link, ts) {
		err = r.admitEnd(req)
	}
	run := func(c *message.AlterLink) { s.alterTopics(r.named(c), ts, reply) }
	switch {
	case err != nil:
		reply(admincall.LinkTopics{}, err)
	case req.Cancel:
		ts = cancelable(r.all, ts)
		run(planCancel(ts))
	case req.Force:
		s.leavesSourceRunning(req, r.link, func(drill bool) {
			if drill && req.Topics == "" { // a drill must not write to the last copy of a topic
				ts = ts.where(func(m *cluster.Mirror) bool { return !m.SourceDeleted() })
			}
			if len(ts) == 0 {
				reply(admincall.LinkTopics{}, errNoMirrors(req.Name, req.Topics))
				return
			}
			r.refresh(s.host, func() { run(r.planForce(req, ts, drill)) })
		})
	default:
		sequence(func(err error) {
			if err != nil {
				reply(admincall.LinkTopics{}, err)
				return
			}
			run(planPromotion(req, r.link, ts, s.attempts.next(s.host)))
		}, func(next func(error)) { s.checkFenced(req, r, ts, next) },
			func(next func(error)) { s.prepareSwitchover(req, r, ts, next) })
	}
}

// prepareSwitchover asks the source to create or update its reverse link to this cluster.
func (s *service) prepareSwitchover(req *admincall.LinkPromoteRequest, r *runner, ts topics, done func(error)) {
	if !req.Switchover || len(ts.where(notDraining)) == 0 {
		done(nil)
		return
	}
	s.probe(new(*r.link), done, func(c *kafkaclient.Client, next func(error)) {
		prepare := admincall.LinkPeerRequest{Op: admincall.LinkPeerPrepare, Name: r.name,
			ClusterID: s.image().ClusterID, Reverse: req.Reverse, Pattern: r.link.Topics, Exclude: r.link.Exclude}
		kafkaclient.Call(c, kafkaclient.Any, admincall.LinkPeer, prepare,
			func(_ extension.None, err error) { next(peerError(err, "Alter")) })
	})
}

func checkAccepted(names []string) error {
	if size := len(strings.Join(names, " ")); size > maxAccepted {
		return fmt.Errorf("the accepted names take %d bytes, and the limit is %d; KIND:* accepts all items of a kind", size, maxAccepted)
	}
	return checklist.CheckNames(names)
}

// endsLink reports whether a request only makes the link passive, since its topics were promoted one by one.
func endsLink(req *admincall.LinkPromoteRequest, l *cluster.ClusterLink, ts topics) bool {
	return l != nil && req.Topics == "" && len(ts.copying()) == 0
}

// admitEnd refuses to make a link passive while its checklist has open items.
func (r *runner) admitEnd(req *admincall.LinkPromoteRequest) error {
	open := r.checklist().For(r.concerns(nil, &cluster.Promotion{All: true})).Open(req.Accept)
	switch {
	case len(open) == 0:
		return nil
	case r.link.Paused:
		return errPaused
	case r.discovery.err != nil:
		return r.explain(r.discovery.err)
	case r.discovery.found == nil || r.syncs.starting():
		return extension.Errorf(kerror.RequestTimedOut, "the link has just started; try again")
	}
	return &openItems{r.name, open}
}

// leavesSourceRunning reports whether a forced promotion is a drill: it sets no fence, and the source is reachable.
func (s *service) leavesSourceRunning(req *admincall.LinkPromoteRequest, l *cluster.ClusterLink, done func(bool)) {
	if !req.NoFence || l == nil {
		done(false)
		return
	}
	s.withClient(l, func(err error) { done(err == nil) }, func(c *kafkaclient.Client, finish func(error)) {
		// finish closes the client, so only the first of these two callbacks runs.
		c.After(drillProbeTimeout, func() { finish(errors.New("timed out")) })
		c.Metadata([]string{}, func(_ *kmsg.MetadataResponse, err error) { finish(err) })
	})
}

// intact reports whether a topic is a healthy mirror, with no sign that it holds records that its source lacks.
func (r *runner) intact(t *cluster.Topic) bool {
	stopped := slices.ContainsFunc(t.Partitions, func(p *cluster.Partition) bool {
		report := r.progress.reports[p.Group]
		known := r.progress.known[p.Group]
		return known == nil || cmp.Or(report, known).Stopped
	})
	return t.Mirror.Copying() && t.Mirror.Link != "" && !stopped && r.discovery.problem(t) == nil
}

func notDraining(m *cluster.Mirror) bool { return m.Copying() && m.State != cluster.Draining }

func checkPromotion(req *admincall.LinkPromoteRequest, l *cluster.ClusterLink, ts topics) error {
	switch {
	case len(ts) == 0:
		return errNoMirrors(req.Name, req.Topics)
	case req.Cancel:
		return nil
	case req.QuietMs < 0 || req.QuietMs > maxQuiet.Milliseconds():
		return fmt.Errorf("the quiet period must be between 0 and %v", maxQuiet)
	case req.QuietMs > maxForwardingQuiet.Milliseconds() && len(ts.in(cluster.Forwarding)) > 0:
		return fmt.Errorf("forwarded writes wait during the quiet period; use at most %v", maxForwardingQuiet)
	case req.Force && (req.Switchover || req.FenceSource):
		return errors.New("--force does not wait for the source, so it excludes a switchover and --fence-source")
	case req.Force:
		return nil
	case req.Switchover && (l == nil || !l.Chronik):
		return fmt.Errorf("a switchover needs a link to a Chronik cluster; use %s", remedy.Promote.With(req.Name))
	case req.Switchover && req.Topics != "":
		return errors.New("a switchover applies to all topics of a link")
	}
	for _, t := range ts {
		switch m := t.Mirror; {
		case m.State == cluster.Fenced && m.Link != "":
			return fmt.Errorf("topic %s is fenced by cluster %s, and does not follow it yet; see `link status`, "+
				"or use --force if that cluster is lost", t.Name, m.Cluster)
		case m.State == cluster.Fenced:
			return fmt.Errorf("topic %s is fenced by cluster %s; link to that cluster first, or use --force if it is lost",
				t.Name, m.Cluster)
		case m.Copying() && m.Link == "":
			return fmt.Errorf("topic %s has no link; create one, or use --force to promote it as it is", t.Name)
		case m.Copying() && l.Paused:
			return errPaused
		case m.State == cluster.Draining && ((req.FenceSource && !m.Promotion.Fence) || (req.Switchover && !m.Promotion.Switchover)):
			return fmt.Errorf("topic %s is being promoted with other options; wait, or use --cancel", t.Name)
		}
	}
	if req.Switchover && !slices.ContainsFunc(ts, func(t *cluster.Topic) bool { return t.Mirror.Copying() || t.Mirror.Cutover != nil }) {
		return errors.New("this cluster is the primary; run the switchover on the standby")
	}
	return nil
}

// planPromotion returns the command that stores a promotion request on ts, except on topics that are already draining.
func planPromotion(req *admincall.LinkPromoteRequest, l *cluster.ClusterLink, ts topics, attempt int64) *message.AlterLink {
	c := ts.where(notDraining).edit(func(_ *cluster.Topic, m *cluster.Mirror) {
		m.Attempt, m.Failure = attempt, ""
		m.Promotion = &cluster.Promotion{Fence: req.FenceSource || req.Switchover, KeepReadable: req.KeepReadable,
			Switchover: req.Switchover, All: req.Topics == "", QuietMs: req.QuietMs, Retries: drainRetries}
	})
	storeOnce(c, req.Topics, req.Accept)
	if endsLink(req, l, ts) {
		c.Passive = new(true)
	}
	return c
}

// storeOnce stores the pattern and the accepted names, which may be large, on only the first topic of a command.
func storeOnce(c *message.AlterLink, pattern string, accepted []string) {
	for i := range c.Mirrors {
		p := c.Mirrors[i].Mirror.Promotion
		p.Topics, p.Accepted = pattern, accepted
		pattern, accepted = "", nil
	}
}

// cancelable returns the selected topics whose promotion is under way or has failed, and those promoted with them.
func cancelable(all, selected topics) topics {
	started := func(m *cluster.Mirror) bool { return m.Copying() && (m.Promotion != nil || m.Failure != "") }
	attempts := map[int64]bool{}
	for _, t := range selected.where(started) {
		attempts[t.Mirror.Attempt] = true
	}
	return all.where(func(m *cluster.Mirror) bool { return started(m) && attempts[m.Attempt] })
}

// planCancel returns the command that cancels the promotion of ts, and dismisses earlier failures.
func planCancel(ts topics) *message.AlterLink {
	return ts.edit(func(_ *cluster.Topic, m *cluster.Mirror) {
		m.Failure = canceled
		if m.State == cluster.Draining {
			m.Promotion.Abandoned, m.Promotion.Retries = canceled, 0
		} else {
			m.Promotion = nil
		}
	})
}

func (r *runner) planForce(req *admincall.LinkPromoteRequest, ts topics, drill bool) *message.AlterLink {
	l, known := r.link, r.progress.known
	attempt := r.attempts.next(r.host)
	c := ts.where((*cluster.Mirror).ReadOnly).edit(func(t *cluster.Topic, m *cluster.Mirror) {
		m.State = cluster.Promoting
		m.Forced = true
		m.Attempt = attempt
		m.Failure = ""
		m.Cutover = known.cutover(t)
		m.Promotion = &cluster.Promotion{Fence: m.Link != "" && l.Chronik && !req.NoFence}
		m.Drill, m.Discardable = drill, drill && r.intact(t)
		for i, p := range t.Partitions {
			if m.Discardable {
				m.Cutover.Partitions[i].Epoch = known[p.Group].Position.LastEpoch
			}
		}
	})
	if !req.NoFence { // the primary was lost during a drill
		c.Mirrors = append(c.Mirrors, ts.where(isDrill).edit(func(_ *cluster.Topic, m *cluster.Mirror) {
			m.Drill, m.Discardable = false, false
			if m.Link != "" && l.Chronik {
				m.Promotion = &cluster.Promotion{Fence: true}
			}
		}).Mirrors...)
	}
	if l != nil && req.Topics == "" {
		c.Passive = new(true)
	}
	return c
}

func isDrill(m *cluster.Mirror) bool { return m.Drill }
