package link

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/access/audit"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// pruneBatch bounds the topics that one discovery round prunes.
const pruneBatch = 500

var errOrphanHasName = errors.New("an orphaned mirror still has its name")

// followDeletions marks the mirrors of deleted topics as orphans, and reclaims the names of orphans that the source has again.
// It updates the relations in found.
func followDeletions(r *runner, found []*sourceTopic, done func(error)) {
	if !r.image().AtLeast(cluster.Level7) {
		done(nil)
		return
	}
	source := byName(found)
	commit := func(c *message.AlterLink, event string, next func(error)) {
		r.commit(c, event, func(err error) {
			for _, change := range c.Mirrors {
				if s := source[change.Topic]; s != nil {
					s.classify(r.image(), r.link)
				}
			}
			next(err)
		})
	}
	// A draining topic waits until its attempt has fallen back and released the source's fence.
	suspects := slices.DeleteFunc(r.current().where(notDraining), func(t *cluster.Topic) bool {
		s := source[t.Name]
		return s != nil && (s.relation != recreated || t.Mirror.SourceDeleted())
	})
	since := map[kafka.TopicID]wal.GroupID{}
	for _, t := range suspects {
		since[t.StoredAs()] = cmp.Or(r.discovery.missingSince[t.StoredAs()], r.image().NextGroup)
	}
	r.discovery.missingSince = since
	confirmDeleted(r.client, suspects, func(deleted topics) {
		sequence(done,
			func(next func(error)) {
				commit(planOrphans(r, deleted, source), "topics were deleted at the source; keeping their mirrors", next)
			},
			func(next func(error)) {
				commit(planReclaim(r, found), "the source has topics with the names of deleted ones", next)
			},
			func(next func(error)) {
				commit(planBackdate(r.current().withoutSurvivor(source)), "the source may have been wiped", next)
			})
	})
}

// confirmDeleted returns the topics that every broker of the source, asked by name, reports as unknown or with another id.
// Absence from a listing proves nothing: ACLs hide topics, and one broker's metadata may be stale.
func confirmDeleted(c *kafkaclient.Client, suspects topics, done func(topics)) {
	brokers := c.Brokers()
	if len(suspects) == 0 || len(brokers) == 0 {
		done(nil)
		return
	}
	left := len(brokers)
	deleted := slices.Clone(suspects)
	for _, id := range brokers {
		req := &kmsg.MetadataRequest{}
		for _, t := range suspects {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &t.Name})
		}
		kafkaclient.Exchange(c, kafkaclient.Request{To: kafkaclient.Broker(id), Body: req, MinVersion: 7},
			func(resp *kmsg.MetadataResponse, err error) {
				if err != nil { // the next round asks again
					resp = &kmsg.MetadataResponse{}
				}
				deleted = deleted.goneFrom(id, resp)
				left--
				if left == 0 {
					done(deleted)
				}
			})
	}
}

// goneFrom returns the mirrors whose source topics a broker's response shows to be deleted.
func (ts topics) goneFrom(broker int32, resp *kmsg.MetadataResponse) (gone topics) {
	// A starting Kafka broker in ZooKeeper mode knows no topics, and no brokers either.
	if !slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == broker }) {
		return nil
	}
	answers := map[string]kmsg.MetadataResponseTopic{}
	for _, x := range resp.Topics {
		if x.Topic != nil {
			answers[*x.Topic] = x
		}
	}
	var none kafka.TopicID
	for _, t := range ts {
		x, id := answers[t.Name], t.Mirror.SourceID
		replaced := id != none && x.TopicID != none && x.TopicID != id
		if replaced || kerror.Code(x.ErrorCode) == kerror.UnknownTopicOrPartition {
			gone = append(gone, t)
		}
	}
	return gone
}

// markDeleted records that the source has deleted a topic.
func markDeleted(r *runner, t *cluster.Topic, m *cluster.Mirror) {
	m.OrphanedAt = kafka.Timestamp(max(r.node.Stamp().UnixMilli(), r.node.Expiry().Now.UnixMilli()))
	m.SurvivorsBelow = cmp.Or(m.SurvivorsBelow, r.discovery.missingSince[t.StoredAs()], r.image().NextGroup)
}

// planOrphans returns the command that marks mirrors as orphans. A waiting promotion continues without them. A mirror whose
// name is already reused keeps its state, since planReclaim would restore it.
func planOrphans(r *runner, deleted topics, source map[string]*sourceTopic) *message.AlterLink {
	requests := map[int64]*cluster.Promotion{} // by attempt; see storeOnce
	c := deleted.edit(func(t *cluster.Topic, m *cluster.Mirror) {
		markDeleted(r, t, m)
		if source[t.Name] != nil {
			return
		}
		if p := m.Promotion; p != nil && (p.Topics != "" || len(p.Accepted) > 0) {
			requests[m.Attempt] = p
		}
		m.State = cluster.Orphaned
		m.Promotion, m.Failure = nil, ""
	})
	leaving := deleted.indexes()
	for _, attempt := range slices.Sorted(maps.Keys(requests)) {
		rest := slices.DeleteFunc(r.current(), func(t *cluster.Topic) bool {
			return t.Mirror.Promotion == nil || t.Mirror.Attempt != attempt || leaving[t.Name] != nil
		})
		moved := rest[:min(len(rest), 1)].edit(func(_ *cluster.Topic, m *cluster.Mirror) { m.Promotion = requests[attempt] })
		c.Mirrors = append(c.Mirrors, moved.Mirrors...)
	}
	return c
}

// planReclaim returns the command that makes orphans mirrors again if the source has their names. A mirror continues if the
// source has restored its topic. Otherwise it stops, with its records and group offsets, until an operator decides.
func planReclaim(r *runner, found []*sourceTopic) *message.AlterLink {
	var ts topics
	for _, s := range found {
		t := r.image().Topics[s.Name]
		if t == nil || !t.Mirror.IsCopy() || !t.Mirror.SourceDeleted() {
			continue
		}
		if errors.Is(s.err, errOrphanHasName) || (s.relation == recreated && s.isOriginalOf(t)) {
			ts = append(ts, t)
		}
	}
	source := byName(found)
	return ts.edit(func(t *cluster.Topic, m *cluster.Mirror) {
		m.Link, m.FormerLink = r.name, ""
		m.State = cluster.Mirroring
		if source[t.Name].isOriginalOf(t) {
			m.OrphanedAt, m.SurvivorsBelow = 0, 0
			if r.link.Forward {
				m.State = cluster.Forwarding
			}
		}
	})
}

// omitSourceOrphans removes a Chronik source's own orphans from found. Mirroring them would bring deleted topics back to
// the old primary after a switchover.
func omitSourceOrphans(h *host, c *kafkaclient.Client, l *cluster.ClusterLink, found []*sourceTopic, done func([]*sourceTopic, error)) {
	unknown := func(s *sourceTopic) bool {
		t := h.image().Topics[s.Name]
		return t == nil || t.ID != s.ID || t.Mirror.IsOrphan()
	}
	if !l.Chronik || !slices.ContainsFunc(found, unknown) {
		done(found, nil)
		return
	}
	req := admincall.LinkRolesRequest{ClusterID: h.image().ClusterID}
	kafkaclient.Call(c, kafkaclient.Any, admincall.LinkRoles, req, func(roles admincall.LinkRolesResponse, err error) {
		if kafkaclient.RefusedWith(err, kerror.ClusterAuthorizationFailed) { // copying records does not need that right
			err = nil
		}
		done(slices.DeleteFunc(found, func(s *sourceTopic) bool {
			return unknown(s) && roles.Topics[s.Name].State == cluster.Orphaned
		}), err)
	})
}

// orphanAgeMs returns for how long a topic has been an orphan by the cluster's time, or -1.
func orphanAgeMs(h *host, t *cluster.Topic) int64 {
	if t.Mirror.OrphanedAt == 0 {
		return -1
	}
	return max(h.node.Expiry().Now.UnixMilli()-int64(t.Mirror.OrphanedAt), 0)
}

func prunable(h *host, t *cluster.Topic) bool {
	return h.node.Config().DeleteTopics && h.image().Prunable(t)
}

// pruneOrphans deletes the orphans that have reached the link's age. It ends a discovery round, so nothing is deleted while
// the source is unreachable. Nor is anything deleted without a survivor.
func pruneOrphans(r *runner, done func(error)) {
	var due topics
	linked, source := r.current(), r.discovery.found
	paused := r.node.Expiry().Paused || len(linked.withoutSurvivor(source)) > 0
	for _, t := range linked.in(cluster.Orphaned) {
		old := orphanAgeMs(r.host, t) >= r.link.PruneAfterMs
		if !paused && old && source[t.Name] == nil && prunable(r.host, t) && len(due) < pruneBatch {
			due = append(due, t)
		}
	}
	if len(due) == 0 {
		done(nil)
		return
	}
	c := &message.AlterLink{Prune: due.edit(func(*cluster.Topic, *cluster.Mirror) {}).Mirrors}
	r.alter(r.named(c), func(err error) {
		if err != nil {
			done(err)
			return
		}
		for _, t := range due {
			r.node.Env.Log.Info("pruned orphaned mirror", "link", r.name, "topic", t.Name)
			r.node.Audit.Record(audit.Event{Kind: audit.Change, Action: "delete-topic", Principal: "Link:" + r.name,
				Resource: acl.Topic, Name: t.Name, Detail: "pruned orphaned mirror", Outcome: audit.OK})
		}
		done(nil)
	})
}

func describeOrphans(h *host, ts topics) (all []admincall.LinkOrphan) {
	for _, t := range ts {
		protection := textOf(t.CheckDeletable())
		if !h.node.Config().DeleteTopics {
			protection = "delete.topic.enable is false"
		}
		all = append(all, admincall.LinkOrphan{Name: t.Name, ID: t.ID,
			PartitionCount: len(t.Partitions), AgeMs: orphanAgeMs(h, t), Protection: protection, HasTable: h.image().FillsTable(t)})
	}
	return all
}

func orphanAdvice(link string) remedy.Advice {
	return remedy.Advise("%s; delete them with %s, or make some writable with %s", remedy.CopyBack,
		remedy.PruneOrphans.Losing("all their records, which the source no longer has", link),
		remedy.KeepMirror.Losing("records that were not copied before the deletion", link))
}

// orphanItems returns the checklist item for the mirrors of deleted topics, if there are any.
func (r *runner) orphanItems() (items checklist.List) {
	if lost := r.current().withoutSurvivor(r.discovery.found); r.suspectsWipe(lost) {
		items.AddIfAny(checklist.Wiped, lost.names())
		items[0].Topics = lost.names()
	} else {
		items.AddIfAny(checklist.Orphans, r.orphans.names())
	}
	for i := range items {
		items[i].Advice = orphanAdvice(r.name)
	}
	return items
}

// ofOrphans adds one finding for the mirrors of deleted topics that the link does not prune by itself.
func (f findings) ofOrphans(r *runner) {
	lost := r.current().withoutSurvivor(r.discovery.found)
	kept := slices.DeleteFunc(slices.Clone(r.orphans), func(t *cluster.Topic) bool { return len(lost) == 0 && prunable(r.host, t) })
	if r.suspectsWipe(lost) {
		f.advise(health.MirrorStopped, r.name+"/"+checklist.Wiped.Name, orphanAdvice(r.name),
			"link %s: %s: %s", r.name, checklist.Wiped.Problem, health.SomeOf(lost.names()))
	} else if len(kept) > 0 {
		f.advise(health.MirrorOrphaned, r.name, orphanAdvice(r.name),
			"link %s keeps mirrors of topics that were deleted at the source: %s", r.name, health.SomeOf(kept.names()))
	}
}
