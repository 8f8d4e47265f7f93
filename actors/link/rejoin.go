package link

import (
	"errors"
	"fmt"
	"slices"

	"chronik/actors/admincall"
	"chronik/actors/cluster"
	"chronik/actors/health/remedy"
	"chronik/actors/kafkaclient"
	"chronik/actors/link/linksync"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

var errNotTakenOver = errors.New("the topic is writable here, and the source has not taken it over; " +
	"if the source is its primary, " + remedy.Recopy("").Text)

func tookOver(role admincall.LinkRole, t *cluster.Topic) bool {
	return role.ID == t.ID && role.State == cluster.Promoted && len(role.Ends) > 0 && role.Attempt >= mirrorOf(t).Attempt
}

// checkShared marks the topics that a new link cannot continue although their ids match, as after a restore from the
// source's backup.
func checkShared(im *cluster.Image, c *kafkaclient.Client, found []*sourceTopic, done func(error)) {
	writable := slices.DeleteFunc(slices.Clone(found), func(s *sourceTopic) bool {
		t := im.Topics[s.Name]
		return s.relation != shared || t == nil || t.Mirror.ReadOnly()
	})
	if len(writable) == 0 {
		done(nil)
		return
	}
	req := admincall.LinkRolesRequest{ClusterID: im.ClusterID}
	kafkaclient.Call(c, kafkaclient.Any, admincall.LinkRoles, req, func(roles admincall.LinkRolesResponse, err error) {
		for _, s := range writable {
			if !tookOver(roles.Topics[s.Name], im.Topics[s.Name]) {
				s.err = errNotTakenOver
			}
		}
		done(peerError(err, "Describe"))
	})
}

// rejoin turns the topics that the source has taken over from this cluster into mirrors.
func rejoin(r *runner, found []*sourceTopic, done func(error)) {
	var ts topics
	im := r.image()
	for _, s := range found {
		t := im.Topics[s.Name]
		if !r.link.Chronik || t == nil || t.ID != s.ID || s.err != nil || s.relation != shared && s.relation != promoted {
			continue
		}
		// With an active link, the operator has made this cluster the standby.
		if mirrorOf(t).State == cluster.Fenced || !r.link.Passive && !t.Mirror.ReadOnly() {
			ts = append(ts, t)
		}
	}
	if len(ts) == 0 {
		done(nil)
		return
	}
	r.roles(func(roles admincall.LinkRolesResponse, err error) {
		if err != nil {
			done(err)
			return
		}
		poll(r.host, ts.where((*cluster.Mirror).ReadOnly), 0, func(got reports) {
			c := planRejoin(r.link, ts, byName(found), roles, got)
			sequence(done, func(next func(error)) { inherit(r, c, next) },
				func(next func(error)) { r.commit(c, "following the new primary", next) })
		})
	})
}

// inherit has a command that creates mirrors also claim the ACLs, users and quotas that the source got from here.
func inherit(r *runner, c *message.AlterLink, done func(error)) {
	if len(c.Follow) == 0 {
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

func planRejoin(l *cluster.ClusterLink, ts topics, found map[string]*sourceTopic, roles admincall.LinkRolesResponse,
	got reports) *message.AlterLink {
	c := &message.AlterLink{}
	for _, t := range ts {
		s, role, m := found[t.Name], roles.Topics[t.Name], mirrorOf(t)
		if !tookOver(role, t) {
			if s.relation == shared && m.State != cluster.Fenced {
				s.err = errNotTakenOver
			}
			continue
		}
		next := fencedBy(t, l.SourceID, l, l.Name, role.Attempt)
		if m.State == cluster.Fenced {
			switch ends := got.fencedEnds(t); {
			case ends == nil || s.Configs == nil:
				continue
			case slices.Equal(ends, role.Ends):
				next.State, next.Term = cluster.Mirroring, s.Term
				for _, p := range t.Partitions {
					next.Term = max(next.Term, termAbove(got[p.Group].Epoch))
				}
			default:
				next.Link, next.FormerLink, next.DivergedFrom, next.Cutover = "", l.Name, t.Name, divergence(ends, role.Ends)
				s.Replaces = next.Cutover
			}
			c.Follow = append(c.Follow, s.SourceTopic)
		}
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
