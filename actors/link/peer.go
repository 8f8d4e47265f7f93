package link

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// peer handles LinkPeer calls, with which a cluster that mirrors this one prepares a switchover, or sets or releases a fence.
func (s *service) peer(req *admincall.LinkPeerRequest, reply func(extension.None, error)) {
	done := func(err error) { reply(extension.None{}, err) }
	im := s.image()
	validCluster := req.ClusterID != "" && req.ClusterID != im.ClusterID && len(req.ClusterID) <= 255
	validName := req.Name != "" && len(req.Name) <= 64
	if !validCluster || !validName {
		done(errors.New("the request must name a link and another cluster"))
		return
	}
	switch req.Op {
	case admincall.LinkPeerCheck:
		done(nil)
	case admincall.LinkPeerPrepare:
		s.prepareReverse(req, done)
	case admincall.LinkPeerFence:
		c, refused := planFence(im, req)
		s.alter(c, func(err error) { done(cmp.Or(err, refused)) })
	case admincall.LinkPeerRelease:
		s.alter(planRelease(im, req), done)
	default:
		done(fmt.Errorf("unknown operation %.20q", req.Op))
	}
}

// reverseLink returns this cluster's link to the caller, or nil.
func reverseLink(im *cluster.Image, req *admincall.LinkPeerRequest) (found *cluster.ClusterLink) {
	for _, l := range im.SortedLinks() {
		if l.SourceID == req.ClusterID && (l.Name == req.Name || (l.Passive && found == nil)) {
			found = l
		}
	}
	return found
}

// prepareReverse makes sure that this cluster can become the caller's standby.
func (s *service) prepareReverse(req *admincall.LinkPeerRequest, done func(error)) {
	l := &cluster.ClusterLink{Name: req.Name, SourceID: req.ClusterID, Chronik: true, Topics: req.Pattern, Passive: true}
	if s.image().AtLeast(cluster.Level5) {
		l.Exclude = req.Exclude
	}
	c := &message.AlterLink{Name: req.Name, Create: l}
	if old := reverseLink(s.image(), req); old != nil {
		l.Source = old.Source
		c = &message.AlterLink{Name: old.Name, SourceID: old.SourceID,
			Update: &message.LinkUpdate{Source: req.Reverse, Paused: new(false)}}
	} else if other := s.image().Links[req.Name]; other != nil {
		done(fmt.Errorf("its link %s leads to another cluster, %s; if that is gone, run %s at the source",
			other.Name, other.SourceID, remedy.DeleteLink.With(other.Name)))
		return
	} else if req.Reverse == nil {
		done(extension.Errorf(kerror.ReplicaNotAvailable,
			"it has no link to the standby; give the standby's address with --reverse, and a login with --reverse-config"))
		return
	}
	if req.Reverse != nil {
		l.Source = *req.Reverse
	}
	s.probe(l, func(err error) {
		if err != nil {
			done(fmt.Errorf("the old primary cannot connect to the standby; check --reverse and --reverse-config: %w", err))
			return
		}
		s.alter(c, done)
	}, func(_ *kafkaclient.Client, next func(error)) { next(nil) })
}

// fencedBy returns the state of a topic that another cluster takes over. reverse may be nil.
func fencedBy(t *cluster.Topic, other string, reverse *cluster.ClusterLink, name string, attempt int64) cluster.Mirror {
	m := cluster.Mirror{State: cluster.Fenced, Revision: mirrorOf(t).Revision, SourceID: t.ID, Cluster: other,
		FormerLink: name, Attempt: attempt, FirstGroup: mirrorOf(t).FirstGroup}
	if reverse != nil {
		m.Link, m.FormerLink = reverse.Name, ""
	}
	return m
}

// planFence returns the command that fences the eligible topics of a request, and the error for the first refused topic.
func planFence(im *cluster.Image, req *admincall.LinkPeerRequest) (c *message.AlterLink, refused error) {
	var ts topics
	for _, id := range req.Topics {
		t := im.ByID[id]
		if t == nil {
			continue
		}
		switch m := mirrorOf(t); {
		case m.ReadOnly() && m.DivergedFrom == "" && m.Cluster != req.ClusterID:
			refused = cmp.Or(refused, fmt.Errorf("topic %s belongs to cluster %s", t.Name, m.Cluster))
		case m.Promotion != nil && m.Cluster != req.ClusterID: // a fence would erase the unfinished promotion
			refused = cmp.Or(refused, fmt.Errorf("topic %s is still being taken over from cluster %s; "+
				"if that is gone for good, delete the source's link %s", t.Name, m.Cluster, m.Link))
		case m.Copying(), m.State == cluster.Fenced && m.Attempt >= req.Attempt:
		case m.Cluster == req.ClusterID && m.Attempt >= req.Attempt:
			refused = cmp.Or(refused, fmt.Errorf("topic %s was made writable there after this promotion began", t.Name))
		default:
			ts = append(ts, t)
		}
	}
	reverse := reverseLink(im, req)
	return ts.edit(func(t *cluster.Topic, m *cluster.Mirror) {
		*m = fencedBy(t, req.ClusterID, reverse, req.Name, req.Attempt)
	}), refused
}

// planRelease returns the command that makes fenced topics writable again. Topics that are not fenced yet are fenced and
// released in one step, so that a delayed fence request of the same attempt is refused.
func planRelease(im *cluster.Image, req *admincall.LinkPeerRequest) *message.AlterLink {
	c, _ := planFence(im, req) // only a topic with a Mirror can remember the attempt
	fenced := map[string]cluster.Mirror{}
	for _, change := range c.Mirrors {
		change.Mirror.Revision++
		fenced[change.Topic] = change.Mirror
	}
	for _, id := range req.Topics {
		t := im.ByID[id]
		if t == nil {
			continue
		}
		m, ok := fenced[t.Name]
		if !ok {
			m = mirrorOf(t)
		}
		if m.State == cluster.Fenced && m.Cluster == req.ClusterID && m.Attempt == req.Attempt {
			m.State = cluster.Promoting
			c.Mirrors = append(c.Mirrors, message.MirrorChange{Topic: t.Name, StoredAs: t.StoredAs(), Mirror: m})
		}
	}
	return c
}

func (s *service) roles(req *admincall.LinkRolesRequest, reply func(admincall.LinkRolesResponse, error)) {
	im := s.image()
	if req.AllLinks {
		reply(accessHistory(im, req), nil)
		return
	}
	ts := topics(im.Mirrors()).where(func(m *cluster.Mirror) bool { return m.Cluster == req.ClusterID && m.DivergedFrom == "" })
	poll(s.host, ts.in(cluster.Fenced), 0, func(got reports) {
		resp := admincall.LinkRolesResponse{Topics: map[string]admincall.LinkRole{}}
		promotedBy := map[string]bool{}
		for _, t := range ts {
			m := t.Mirror
			role := admincall.LinkRole{ID: t.ID, State: m.State, Attempt: m.Attempt, Drill: m.Drill}
			if m.State == cluster.Fenced {
				role.Ends = got.fencedEnds(t)
			}
			if m.State == cluster.Promoted && m.Cutover != nil {
				for _, p := range m.Cutover.Partitions {
					role.Ends = append(role.Ends, p.End)
				}
				promotedBy[m.Link] = true
			}
			resp.Topics[t.Name] = role
		}
		for _, t := range topics(im.Mirrors()).in(cluster.Orphaned) {
			resp.Topics[t.Name] = admincall.LinkRole{ID: t.ID, State: cluster.Orphaned}
		}
		for _, l := range im.SortedLinks() {
			if promotedBy[l.Name] && !l.Passive && !idleOnPrimary(l, ts) {
				resp.Active = true
			}
		}
		if req.Copied {
			resp.Copied = copiedItems(im, req)
		}
		reply(resp, nil)
	})
}

// accessHistory answers a request with AllLinks set.
func accessHistory(im *cluster.Image, req *admincall.LinkRolesRequest) admincall.LinkRolesResponse {
	complete := slices.ContainsFunc(im.Legacies(req.ClusterID), func(l cluster.FormerSource) bool { return l.Promoted })
	promoted := topics(im.Mirrors()).in(cluster.Promoted).where(func(m *cluster.Mirror) bool {
		return m.Cluster == req.ClusterID && m.IsPrimary()
	})
	var upstream []string
	for _, l := range im.AllLegacies() {
		upstream = append(upstream, l.SourceID)
	}
	return admincall.LinkRolesResponse{Copied: copiedItems(im, req), Revoked: im.Revocations.Rights(req.ClusterID),
		TookOver: complete || len(promoted) > 0, Upstream: upstream}
}

// copiedItems returns LinkRolesResponse.Copied.
func copiedItems(im *cluster.Image, req *admincall.LinkRolesRequest) (items []uint64) {
	deleted := slices.ContainsFunc(im.FormerSources, func(f cluster.FormerSource) bool { return f.SourceID == req.ClusterID })
	for _, l := range im.Legacies(req.ClusterID) {
		items = append(items, l.HandedOver...)
		if req.AllLinks || l.Passive || deleted {
			items = append(items, l.Copied...)
		}
	}
	return items
}

// idleOnPrimary reports whether this cluster became the primary in a complete promotion, and the link mirrors none of ts.
// After a partial promotion, even a link without mirrors is still the standby for ACLs, users and new topics.
func idleOnPrimary(l *cluster.ClusterLink, ts topics) bool {
	mirrors := ts.where(func(m *cluster.Mirror) bool { return m.Link == l.Name && m.Copying() })
	return len(l.HandedOver) > 0 && len(mirrors) == 0
}
