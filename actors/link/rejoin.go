package link

import (
	"errors"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/link/linksync"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
)

var errNotTakenOver = errors.New("the topic is writable here, and the source has not taken it over; " +
	"if the source is its primary, " + remedy.Recopy("").Text)

// tookOver reports whether the other cluster has promoted its mirror of t, in an attempt no older than t's.
func tookOver(role admincall.LinkRole, t *cluster.Topic) bool {
	return role.ID == t.ID && role.State == cluster.Promoted && len(role.Ends) > 0 && role.Attempt >= mirrorOf(t).Attempt
}

// copies reports whether the other cluster's topic is a mirror of this one's.
func copies(role admincall.LinkRole) bool { return (&cluster.Mirror{State: role.State}).Copying() }

// follows reports whether the other cluster has stopped being a topic's primary since the topic was promoted here.
func follows(role admincall.LinkRole, t *cluster.Topic) bool {
	return copies(role) || role.State == cluster.Fenced || role.Attempt >= t.Mirror.Attempt
}

// writableTwins returns the twins in found: source topics with the same name and id as a writable topic here.
func writableTwins(im *cluster.Image, found []*sourceTopic) []*sourceTopic {
	return slices.DeleteFunc(slices.Clone(found), func(s *sourceTopic) bool {
		t := im.Topics[s.Name]
		return t == nil || t.ID != s.ID || t.Mirror.ReadOnly() || s.err != nil || (s.relation != shared && s.relation != promoted)
	})
}

// classifyTwins records on each twin whether the source has taken it over, and why it is not mirrored. It never decides to
// demote the local topic.
func classifyTwins(im *cluster.Image, l *cluster.ClusterLink, twins []*sourceTopic, roles admincall.LinkRolesResponse) {
	for _, s := range twins {
		t, role := im.Topics[s.Name], roles.Topics[s.Name]
		if t == nil {
			continue
		}
		s.takenOver, s.drill = tookOver(role, t), role.Drill
		switch {
		case s.takenOver && s.drill:
			s.err = &advisedError{"the source has promoted its mirror of this topic for a drill", remedy.Advise(
				"end the drill there, or if that cluster is to stay the primary, run %s", demoteRemedy(l, s.Name))}
		case s.takenOver:
			s.err = &advisedError{"the source has promoted its mirror of this topic, so both are writable", remedy.Advise(
				"if that cluster is the primary now, run %s", demoteRemedy(l, s.Name))}
		case s.relation == shared && role.ID != t.ID: // as after a restore from the source's backup
			s.err = errNotTakenOver
		}
	}
}

// checkTwins is classifyTwins with the source's present roles.
func checkTwins(h *host, c *kafkaclient.Client, l *cluster.ClusterLink, found []*sourceTopic,
	done func(admincall.LinkRolesResponse, error)) {
	twins := writableTwins(h.image(), found)
	if !l.Chronik || len(twins) == 0 {
		done(admincall.LinkRolesResponse{}, nil)
		return
	}
	askRoles(h, c, func(roles admincall.LinkRolesResponse, err error) {
		if err == nil {
			classifyTwins(h.image(), l, twins, roles)
		}
		done(roles, err)
	})
}

// rejoin turns fenced topics into mirrors of the new primary. It needs no further consent, since only an operator of one of
// the two clusters can have requested the fence.
func rejoin(r *runner, found []*sourceTopic, done func(error)) {
	var fenced topics
	for _, s := range found {
		t := r.image().Topics[s.Name]
		continues := s.relation == shared || s.relation == displaced
		if continues && s.err == nil && t != nil && mirrorOf(t).State == cluster.Fenced {
			fenced = append(fenced, t)
		}
	}
	var roles admincall.LinkRolesResponse
	var c *message.AlterLink
	var steps []step
	var twins []*sourceTopic
	if !r.link.Passive {
		twins = writableTwins(r.image(), found)
	}
	if r.link.Chronik && len(twins)+len(fenced) > 0 {
		steps = append(steps, func(next func(error)) {
			r.roles(func(got admincall.LinkRolesResponse, err error) {
				if err == nil {
					roles = got
					classifyTwins(r.image(), r.link, twins, roles)
				}
				next(err)
			})
		})
	}
	if len(fenced) > 0 {
		steps = append(steps, func(next func(error)) {
			poll(r.host, fenced, 0, func(got reports) {
				c = planRejoin(r.link, fenced, byName(found), roles, got)
				if staysPrimary(r, fenced, found) {
					c.Passive = nil
				}
				inherit(r, c, next)
			})
		}, func(next func(error)) { r.commit(c, "following the new primary", next) })
	} else if len(twins) > 0 {
		steps = append(steps, func(next func(error)) { passivateIfFollowed(r, found, roles, next) })
	}
	sequence(done, steps...)
}

// passivateIfFollowed makes an idle link on the primary passive once the source has rejoined after a failover.
// Otherwise the link would copy revoked rights back from the standby.
func passivateIfFollowed(r *runner, found []*sourceTopic, roles admincall.LinkRolesResponse, done func(error)) {
	linked := r.current()
	followed := slices.ContainsFunc(linked.in(cluster.Promoted), func(t *cluster.Topic) bool {
		return t.Mirror.Forced && copies(roles.Topics[t.Name])
	})
	awaitsMirror := slices.ContainsFunc(found, func(s *sourceTopic) bool { return s.relation == missing && s.err == nil })
	if !followed || awaitsMirror || !idleOnPrimary(r.link, linked) {
		done(nil)
		return
	}
	r.alter(r.named(&message.AlterLink{Passive: new(true)}), done)
}

// inheritBeforeMirrors claims the same items as inherit, and copies users, on a demoted primary that has not rejoined yet.
// Otherwise rights that the new primary has revoked would apply to the mirrors of its new topics.
func inheritBeforeMirrors(r *runner, found []*sourceTopic, done func(error)) {
	needed := r.link.Chronik && !r.link.Passive && slices.ContainsFunc(found, (*sourceTopic).needsMirror)
	if !needed || len(r.current().in(cluster.Fenced)) == 0 {
		done(nil)
		return
	}
	req := admincall.LinkRolesRequest{ClusterID: r.image().ClusterID, Copied: true}
	kafkaclient.Call(r.client, kafkaclient.Any, admincall.LinkRoles, req, func(roles admincall.LinkRolesResponse, err error) {
		takenOver := func(t *cluster.Topic) bool { return tookOver(roles.Topics[t.Name], t) }
		fenced := r.current().in(cluster.Fenced)
		switch {
		case err != nil:
			done(peerError(err, "Describe"))
		case len(roles.Copied) == 0 || !slices.ContainsFunc(fenced, takenOver):
			done(nil)
		default:
			claim := r.named(&message.AlterLink{Claim: linksync.Inherited(r.image(), roles.Copied)})
			sequence(done,
				func(next func(error)) { r.alter(claim, next) },
				func(next func(error)) { // the periodic pass reports failures
					r.syncs.syncer.Users(func(linksync.Result) { r.syncs.unlessClosed(next)(nil) })
				})
		}
	})
}

// staysPrimary reports whether this cluster remains the primary: it has promoted topics, and every fenced topic merely shares
// its name with an unrelated source topic.
func staysPrimary(r *runner, fenced topics, found []*sourceTopic) bool {
	source := byName(found)
	return len(r.linked.in(cluster.Promoted)) > 0 &&
		!slices.ContainsFunc(fenced, func(t *cluster.Topic) bool { return source[t.Name].relation != displaced })
}

// inherit extends a command that creates mirrors with claims on the ACLs, users and quotas that the source copied from here.
func inherit(r *runner, c *message.AlterLink, done func(error)) {
	if len(c.Follow) == 0 || !r.link.Chronik {
		done(nil)
		return
	}
	req := admincall.LinkRolesRequest{ClusterID: r.image().ClusterID, Copied: true}
	kafkaclient.Call(r.client, kafkaclient.Any, admincall.LinkRoles, req, func(roles admincall.LinkRolesResponse, err error) {
		c.Claim = linksync.Inherited(r.image(), roles.Copied)
		done(peerError(err, "Describe"))
	})
}

// blockingTransaction returns why a fenced topic has no final end yet, or nil.
func (rs reports) blockingTransaction(t *cluster.Topic) error {
	for _, p := range t.Partitions {
		if r := rs[p.Group]; t.Mirror.State == cluster.Fenced && r != nil && r.Position.Stable != r.Position.End {
			return fmt.Errorf("a transaction is open here since offset %d of partition %d; "+
				"wait for its timeout, or find it with `transaction list` and run %s", r.Position.Stable, p.Index,
				remedy.AbortTransaction.Losing("its uncommitted records from that offset on, and in its other partitions"))
		}
	}
	return nil
}

// planRejoin returns the command that turns fenced topics into mirrors. A topic that ends exactly where the source promoted it
// keeps its log. Any other is set aside as diverged, and replaced by a new mirror. Topics that are not ready are skipped.
func planRejoin(l *cluster.ClusterLink, ts topics, found map[string]*sourceTopic, roles admincall.LinkRolesResponse,
	got reports) *message.AlterLink {
	c := &message.AlterLink{}
	for _, t := range ts {
		s, role := found[t.Name], roles.Topics[t.Name]
		ends := got.fencedEnds(t)
		if s.relation == displaced { // the source has none of its records
			role = admincall.LinkRole{Attempt: t.Mirror.Attempt}
		} else if !tookOver(role, t) {
			continue
		}
		if ends == nil || s.Configs == nil {
			continue
		}
		next := fencedBy(t, l.SourceID, l, l.Name, role.Attempt)
		if slices.Equal(ends, role.Ends) {
			next.State, next.Term = cluster.Mirroring, s.Term
			for _, p := range t.Partitions {
				next.Term = max(next.Term, termAbove(got[p.Group].Epoch))
			}
		} else {
			next.Link, next.FormerLink = "", l.Name
			next.DivergedFrom = t.Name
			next.Cutover = divergence(ends, role.Ends)
			next.SourceID, s.Replaces = s.ID, next.Cutover
		}
		c.Follow = append(c.Follow, s.SourceTopic)
		c.Mirrors = append(c.Mirrors, message.MirrorChange{Topic: t.Name, StoredAs: t.StoredAs(), Mirror: next})
	}
	if l.Passive && !roles.Active {
		c.Passive = new(false)
	}
	return c
}

// divergence describes a topic from the new primary's side: the records in [End, SourceEnd) exist only here.
func divergence(own, promotedAt []kafka.Offset) *cluster.Cutover {
	c := &cluster.Cutover{}
	for i, end := range own {
		at := cluster.PartitionCutover{SourceEnd: end, Contact: kafka.NoTimestamp}
		if i < len(promotedAt) {
			at.End = promotedAt[i]
		}
		c.Partitions = append(c.Partitions, at)
	}
	return c
}
