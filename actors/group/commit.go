package group

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

// commitOffsets handles OffsetCommit 2-10. The caller has checked topics and partitions, and has put each
// topic's name and, if known, its id into the request.
//
// Version notes: up to 4, a commit may set its own retention time. 6 adds the leader epoch, 7 static
// members. From 9 on, the error for a group that does not exist is GROUP_ID_NOT_FOUND instead of
// ILLEGAL_GENERATION. 10 identifies topics by id (KIP-848).
func (g *machine) commitOffsets(c *call, req *kmsg.OffsetCommitRequest) {
	complete := false // every partition got a record
	g.enqueue(&op{call: c, shared: true, decide: func() []record {
		if code := g.mayCommit(req); code != kerror.None {
			g.reply(c, refuse(req, code))
			return nil
		}
		if m := g.byID[req.MemberID]; m != nil && (g.state == stable || g.state == preparing) {
			g.alive(m)
		}
		records := g.commitRecords(req)
		complete = len(records) == partitionCount(req)
		if len(records) == 0 {
			g.reply(c, g.commitResponse(req, kerror.None))
		}
		return records
	}, done: func(code kerror.Code) {
		code = commitWriteError(code, req.MemberID == "")
		if complete {
			g.reply(c, refuse(req, code))
		} else {
			g.reply(c, g.commitResponse(req, code))
		}
	}})
}

func partitionCount(req *kmsg.OffsetCommitRequest) (n int) {
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	return n
}

// mayCommit returns the error with which a commit is fenced, or None. A member needs the current identity
// and generation. A commit that names no member, by an assign-only consumer or an administrator, needs an
// empty group.
func (g *machine) mayCommit(req *kmsg.OffsetCommitRequest) kerror.Code {
	if g.shared != nil { // it became a share group after the commit arrived
		return kerror.GroupIDNotFound
	}
	if g.modern != nil {
		return g.memberMayCommit(req)
	}
	if g.streams != nil {
		return g.streamerMayCommit(req)
	}
	anonymous := req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil
	switch {
	case g.state == dead:
		return kerror.CoordinatorNotAvailable
	case req.Generation >= 0 && g.absent():
		return absentCommit(req.Version)
	case req.Generation < 0 && g.state == empty:
		return kerror.None
	case anonymous:
		return kerror.UnknownMemberID
	}
	m, code := g.known(req.MemberID, req.InstanceID)
	switch {
	case m == nil:
		return code
	case req.Generation != g.generation:
		return kerror.IllegalGeneration
	case g.state == completing:
		// The member knows the generation but not yet its assignment. It may try again after the rebalance.
		return kerror.RebalanceInProgress
	}
	return kerror.None
}

// absent reports whether the group does not exist for clients: it has no members, and nothing of it is
// stored.
func (g *machine) absent() bool {
	return g.state == empty && g.bare() && len(g.pending) == 0
}

func (g *machine) commitRecords(req *kmsg.OffsetCommitRequest) []record {
	l := g.limits()
	now := l.expiry.Stamp(g.now).UnixMilli()
	expireAt := int64(noExpiry)
	if req.Version <= 4 && req.RetentionTimeMillis != -1 {
		expireAt = now + min(req.RetentionTimeMillis, math.MaxInt64-now) // the largest value means never
	}
	records := make([]record, 0, partitionCount(req))
	for _, t := range req.Topics {
		stored := l.topics.StoredAs(t.TopicID)
		for _, p := range t.Partitions {
			if l.metadataTooLarge(p.Metadata) {
				continue
			}
			v := committed{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, CommittedAt: now, ExpireAt: expireAt, TopicID: stored}
			if p.Metadata != nil {
				v.Metadata = *p.Metadata
			}
			records = append(records, offsetRecord(g.id, t.Topic, p.Partition, v))
		}
	}
	return records
}

// metadataTooLarge reports whether the metadata of a commit exceeds offset.metadata.max.bytes.
func (l *limits) metadataTooLarge(s *string) bool { return s != nil && len(*s) > l.metadataMaxSize }

func (g *machine) commitResponse(req *kmsg.OffsetCommitRequest, code kerror.Code) *kmsg.OffsetCommitResponse {
	r := refuse(req, code).(*kmsg.OffsetCommitResponse)
	if code != kerror.None {
		return r
	}
	l := g.limits()
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			if l.metadataTooLarge(p.Metadata) {
				r.Topics[i].Partitions[j].ErrorCode = int16(kerror.OffsetMetadataTooLarge)
			}
		}
	}
	return r
}
