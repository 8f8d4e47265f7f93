package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group/share"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// copiedTag marks the record of an offset that a cluster link wrote. It needs feature level 4.
const copiedTag = 0x4348

// offsetCopies decides which offsets of a cluster link a group accepts.
//
// A group with members accepts none. Without members, it refuses those of the topics for which it has commits of its own,
// or a restart would rewind its consumers. That lasts until the group, those commits or the topic are deleted. On a
// former primary it accepts them too, but never rewinds its own commits, unless those may belong to a diverged log.
//
// An offset with nil metadata is a lower bound: the source's offset is beyond the end of the mirror.
type offsetCopies struct {
	latest map[string]message.OffsetCopy // by topic
}

// current records pass, one round of the link's offset sync, as the topic's latest. It returns false instead if a later
// pass has been seen.
func (o *offsetCopies) current(topic string, pass *message.OffsetCopy) bool {
	if last := o.latest[topic]; cmp.Or(cmp.Compare(pass.Term, last.Term), cmp.Compare(pass.Began, last.Began)) < 0 {
		return false
	}
	if o.latest == nil {
		o.latest = map[string]message.OffsetCopy{}
	}
	o.latest[topic] = message.OffsetCopy{Term: pass.Term, Began: pass.Began}
	return true
}

// keepsOwn reports whether the group keeps its own offsets for a topic, refusing the copied ones. If so, behind reports
// whether any of its own is missing or lower than the copy.
func (s *offsetStore) keepsOwn(hasMembers bool, pass *message.OffsetCopy, t kmsg.OffsetCommitRequestTopic) (keeps, behind bool) {
	stored := s.limits().topics.StoredAs(t.TopicID)
	keeps = hasMembers || len(s.pending) > 0
	for _, c := range s.table[t.Topic] {
		own := !c.Copied && !otherTopic(c.TopicID, stored)
		keeps = keeps || (own && !pass.Reversed)
	}
	return keeps, keeps && slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetCommitRequestTopicPartition) bool {
		c, ok := s.table.get(t.Topic, p.Partition)
		return !ok || otherTopic(c.TopicID, stored) || c.Offset < p.Offset
	})
}

// admitShare returns the error with which a share group refuses copied offsets, or None. pass is nil for a client's
// request, which is always admitted.
func (o *offsetCopies) admitShare(g *share.Group, pass *message.OffsetCopy, req *kmsg.AlterShareGroupOffsetsRequest) kerror.Code {
	if pass == nil {
		return kerror.None
	}
	if !pass.Reversed && g != nil && g.HadMembers() {
		return kerror.NonEmptyGroup
	}
	for _, t := range req.Topics {
		if !o.current(t.Topic, pass) {
			return kerror.StaleControllerEpoch
		}
	}
	return kerror.None
}

// admit records a pass for all topics of a commit. It returns false if a topic has seen a later pass.
func (o *offsetCopies) admit(pass *message.OffsetCopy, req *kmsg.OffsetCommitRequest) bool {
	return !slices.ContainsFunc(req.Topics, func(t kmsg.OffsetCommitRequestTopic) bool { return !o.current(t.Topic, pass) })
}

// commitCopies handles the commit of a cluster link. It is not batched with other commits, so that it sees every commit
// before it.
func (g *machine) commitCopies(c *call, req *kmsg.OffsetCommitRequest) {
	var refused kerror.Code
	done := func(code kerror.Code) { g.reply(c, refuse(req, cmp.Or(commitWriteError(code, true), refused))) }
	g.log.enqueue(&op{call: c, done: done, decide: func() (records []record) {
		switch {
		case g.dead():
			refused = kerror.CoordinatorNotAvailable
		case g.share.Group != nil:
			refused = kerror.GroupIDNotFound
		case !g.copies.admit(c.Copy, req):
			refused = kerror.StaleControllerEpoch
		default:
			records, refused = g.offsets.copy(g.peopled(), c.Copy, req)
		}
		if len(records) == 0 {
			done(kerror.None)
		}
		return records
	}})
}

// copy returns the records for the topics that the group accepts, and why it keeps its own offsets of the others.
func (s *offsetStore) copy(hasMembers bool, pass *message.OffsetCopy,
	req *kmsg.OffsetCommitRequest) (_ []record, kept kerror.Code) {
	var taken []kmsg.OffsetCommitRequestTopic
	for _, t := range req.Topics {
		switch keeps, behind := s.keepsOwn(hasMembers, pass, t); {
		case behind:
			kept = message.GroupBehind
		case keeps:
			kept = cmp.Or(kept, kerror.NonEmptyGroup)
		default:
			taken = append(taken, t)
		}
	}
	return s.copiedRecords(taken, pass.Mirrors), kept
}

// copiedRecords returns the records that store copied offsets, skipping the rewinds that offsetCopies rules out. It
// rewrites an unchanged offset only to keep it from expiring.
func (s *offsetStore) copiedRecords(topics []kmsg.OffsetCommitRequestTopic, mirrors map[string]*cluster.Mirror) (records []record) {
	l := s.limits()
	now, refresh := l.expiry.Stamp(s.now).UnixMilli(), l.retention.Milliseconds()/8
	for _, t := range topics {
		stored, accounted := l.topics.StoredAs(t.TopicID), s.accountedIn(&l, t.Topic)
		for _, p := range t.Partitions {
			v := committed{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Copied: true, CommittedAt: now, ExpireAt: noExpiry, TopicID: stored,
				Accounted: accounted}
			if p.Metadata != nil {
				v.Metadata = *p.Metadata
			}
			if old, ok := s.table.get(t.Topic, p.Partition); ok && !otherTopic(old.TopicID, stored) {
				overwrite := mirrors[t.Topic].MayBeDiverged(p.Partition, kafka.Offset(old.Offset))
				rewinds := v.Offset < old.Offset && ((!old.Copied && !overwrite) || (old.Copied && p.Metadata == nil))
				same := old.Copied && old.Offset == v.Offset && old.LeaderEpoch == v.LeaderEpoch && old.Metadata == v.Metadata
				if rewinds || (same && now-old.CommittedAt < refresh) {
					continue
				}
			}
			records = append(records, offsetRecord(s.id, t.Topic, p.Partition, v))
		}
	}
	return records
}
