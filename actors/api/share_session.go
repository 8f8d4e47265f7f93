package api

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// maxShareSessions limits the share sessions of one connection. Clients use one.
const maxShareSessions = 16

// sharePart identifies a partition as a share consumer does.
type sharePart struct {
	id    kafka.TopicID
	index int32
}

// shareKey identifies a share session. A group member has one with each broker (KIP-932).
type shareKey struct{ group, member string }

// shareSession remembers the partitions that a member fetches. It ends with its connection.
type shareSession struct {
	key    shareKey
	number uint64 // higher than that of any earlier session on this node
	epoch  int32  // the one that the next request must have
	parts  []sharePart
	used   []message.SharePart        // where the member may have acquired records
	known  map[message.SharePart]bool // the same as a set
	bytes  int64                      // counted in Shared.sessionBytes
}

// size returns the session's memory if the member acquires records of all its partitions.
func (s *shareSession) size() int64 {
	const fixed, perPart, perUsed = 512, 32, 192
	return int64(fixed + len(s.key.group) + len(s.key.member) + perPart*len(s.parts) +
		perUsed*max(len(s.parts), len(s.used)))
}

// Epochs of a share session with a special meaning.
const (
	shareOpens  = 0
	shareCloses = -1
)

// shareSessions are the share sessions of a connection.
type shareSessions map[shareKey]*shareSession

// openShare opens a session. If the member has one, it begins anew, but the records that were acquired in it stay
// locked: the member may still process them.
func (c *Call) openShare(k shareKey) (*shareSession, kerror.Code) {
	cl := c.Client
	if s := cl.shares[k]; s != nil {
		s.epoch, s.parts = 1, nil
		return s, kerror.None
	}
	if len(cl.shares) >= maxShareSessions ||
		!cl.Shared.shareSessions.Take(cl.user, 1, int64(c.Config().Groups.Share.MaxSessions)) {
		return nil, kerror.ShareSessionLimitReached
	}
	if cl.shares == nil {
		cl.shares = shareSessions{}
	}
	s := &shareSession{key: k, number: cl.Shared.shareNumbers.Add(1), epoch: 1, known: map[message.SharePart]bool{}}
	cl.shares[k] = s
	return s, kerror.None
}

// shareNext returns the session of a request that is not the session's first.
func (c *Call) shareNext(k shareKey, epoch int32) (*shareSession, kerror.Code) {
	s := c.Client.shares[k]
	switch {
	case s == nil:
		return nil, kerror.ShareSessionNotFound
	case epoch == shareCloses:
		return s, kerror.None
	case s.epoch != epoch:
		return nil, kerror.InvalidShareSessionEpoch
	}
	if s.epoch == math.MaxInt32 {
		s.epoch = 0
	}
	s.epoch++
	return s, kerror.None
}

// updateShare applies a request's changes to its session. A session that outgrows the node's memory is closed.
func (c *Call) updateShare(s *shareSession, req *kmsg.ShareFetchRequest) kerror.Code {
	if s.update(req); c.Client.Shared.resize(c.Client.user, &s.bytes, s.size()) {
		return kerror.None
	}
	if c.closeShare(s); req.ShareSessionEpoch == shareOpens {
		return kerror.ShareSessionLimitReached
	}
	return kerror.ShareSessionNotFound
}

// closeShare ends a session and releases the records that the member has acquired.
func (c *Call) closeShare(s *shareSession) {
	for _, m := range c.Client.forgetShare(s) {
		c.Tell(c.Client.Node.Shares, m)
	}
}

// forgetShare removes a session and returns the messages that release its records.
func (c *Client) forgetShare(s *shareSession) (out []*message.ShareRelease) {
	if c.shares[s.key] != s {
		return nil
	}
	delete(c.shares, s.key)
	c.Shared.shareSessions.Add(c.user, -1)
	c.Shared.resize(c.user, &s.bytes, 0)
	for _, p := range s.used {
		out = append(out, &message.ShareRelease{SharePart: p, Member: s.key.member, Session: s.number})
	}
	return out
}

// uses records that the member may have acquired records of a share-partition.
func (s *shareSession) uses(p message.SharePart) {
	if !s.known[p] {
		s.known[p] = true
		s.used = append(s.used, p)
	}
}

// update adds the partitions of a request, and removes those that the request forgets.
func (s *shareSession) update(req *kmsg.ShareFetchRequest) {
	has := map[sharePart]bool{}
	for _, p := range s.parts {
		has[p] = true
	}
	for i := range req.Topics {
		for k := range req.Topics[i].Partitions {
			p := sharePart{req.Topics[i].TopicID, req.Topics[i].Partitions[k].Partition}
			if !has[p] {
				has[p] = true
				s.parts = append(s.parts, p)
			}
		}
	}
	gone := map[sharePart]bool{}
	for i := range req.ForgottenTopicsData {
		for _, index := range req.ForgottenTopicsData[i].Partitions {
			gone[sharePart{req.ForgottenTopicsData[i].TopicID, index}] = true
		}
	}
	if len(gone) == 0 {
		return
	}
	keep := s.parts[:0]
	for _, p := range s.parts {
		if !gone[p] {
			keep = append(keep, p)
		}
	}
	s.parts = keep
}

// rotate moves the first partition to the end, so that a busy one does not starve the others.
func (s *shareSession) rotate() {
	if len(s.parts) > 1 {
		s.parts = append(s.parts[1:len(s.parts):len(s.parts)], s.parts[0])
	}
}
