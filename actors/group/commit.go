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
	g.log.enqueue(&op{call: c, shared: true, decide: func() []record {
		if code := g.mayCommit(req); code != kerror.None {
			g.reply(c, refuse(req, code))
			return nil
		}
		g.classic.committing(req.MemberID)
		records := g.offsets.commitRecords(req)
		complete = len(records) == partitionCount(req)
		if len(records) == 0 {
			g.reply(c, g.offsets.commitResponse(req, kerror.None))
		}
		return records
	}, done: func(code kerror.Code) {
		code = commitWriteError(code, req.MemberID == "")
		if complete {
			g.reply(c, refuse(req, code))
		} else {
			g.reply(c, g.offsets.commitResponse(req, code))
		}
	}})
}

func partitionCount(req *kmsg.OffsetCommitRequest) (n int) {
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	return n
}

// mayCommit returns the error with which a commit is fenced, or None.
func (g *machine) mayCommit(req *kmsg.OffsetCommitRequest) kerror.Code {
	switch {
	case g.dead():
		return kerror.CoordinatorNotAvailable
	case req.Generation >= 0 && g.absent():
		return absentCommit(req.Version)
	}
	return g.kind().mayCommit(req)
}

func (s *offsetStore) commitRecords(req *kmsg.OffsetCommitRequest) []record {
	l := s.limits()
	now := l.expiry.Stamp(s.now).UnixMilli()
	expireAt := int64(noExpiry)
	if req.Version <= 4 && req.RetentionTimeMillis != -1 {
		expireAt = now + min(req.RetentionTimeMillis, math.MaxInt64-now) // the largest value means never
	}
	records := make([]record, 0, partitionCount(req))
	for _, t := range req.Topics {
		stored, accounted := l.topics.StoredAs(t.TopicID), s.accountedIn(&l, t.Topic)
		for _, p := range t.Partitions {
			if l.metadataTooLarge(p.Metadata) {
				continue
			}
			v := committed{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, CommittedAt: now, ExpireAt: expireAt, TopicID: stored, Accounted: accounted}
			if p.Metadata != nil {
				v.Metadata = *p.Metadata
			}
			records = append(records, offsetRecord(s.id, t.Topic, p.Partition, v))
		}
	}
	return records
}

// metadataTooLarge reports whether the metadata of a commit exceeds offset.metadata.max.bytes.
func (l *limits) metadataTooLarge(s *string) bool { return s != nil && len(*s) > l.metadataMaxSize }

func (s *offsetStore) commitResponse(req *kmsg.OffsetCommitRequest, code kerror.Code) *kmsg.OffsetCommitResponse {
	r := refuse(req, code).(*kmsg.OffsetCommitResponse)
	if code != kerror.None {
		return r
	}
	l := s.limits()
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			if l.metadataTooLarge(p.Metadata) {
				r.Topics[i].Partitions[j].ErrorCode = int16(kerror.OffsetMetadataTooLarge)
			}
		}
	}
	return r
}
