package api

import (
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// maxSessions limits the fetch sessions of one connection. Clients use one.
const maxSessions = 4

// sessionPartBytes is the memory of a partition in a fetch session with its watch, apart from the topic's name.
const sessionPartBytes = 1024

func (k partKey) sessionBytes() int64 { return sessionPartBytes + int64(len(k.topic)) }

// sessions are the fetch sessions of a connection (KIP-227). A session remembers the partitions that a
// client fetches, so that the client need not name them each time. It ends with the connection; the
// client then opens a new one, as after an eviction.
type sessions struct {
	byID map[int32]*session
	user string
}

// session is one fetch session.
type session struct {
	id, epoch int32 // epoch: the one that the next request must have
	byTopicID bool
	busy      bool         // a fetch is under way; clients send one at a time
	parts     []*fetchPart // those that the next fetch asks about; see session_watch.go
	served    []*fetchPart // those that had records in the last response
	index     map[partKey]*fetchPart
	idle      int
	ranks     uint64 // the highest
	bytes     int64  // counted in Shared.sessionBytes

	host  Host
	call  *fetchCall // the one under way
	terms fetchTerms // of the last fetch
	image wal.Index  // of the last fetch

	fetches uint64                    // incremental ones so far
	asking  *message.Fetch            // the last watch
	address func(message.ReplyTo) any // completes asking; kept to save an allocation for each watch
}

// partKey identifies a partition as the client does: by topic name up to version 12, by topic id from
// then on.
type partKey struct {
	topic string
	id    kafka.TopicID
	index int32
}

func (s *sessions) clear(shared *Shared) {
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		s.remove(id, shared)
	}
}

func (s *sessions) remove(id int32, shared *Shared) {
	x := s.byID[id]
	if x == nil {
		return
	}
	for _, p := range x.idleWhere(func(*fetchPart) bool { return true }) {
		x.unwatch(p)
	}
	delete(s.byID, id)
	shared.sessionCount.Add(s.user, -1)
	shared.sessionBytes.Add(s.user, -x.bytes)
}

// resize counts a session with a new size. It returns false if the node has no memory for that.
func (s *Shared) resize(user string, counted *int64, size int64) bool {
	if size <= *counted {
		s.sessionBytes.Add(user, size-*counted)
	} else if !s.sessionBytes.Take(user, size-*counted, s.Budget.Sessions()) {
		return false
	}
	*counted = size
	return true
}

// add opens a session for the partitions of a full fetch. It returns nil if there are no partitions, too many
// sessions, or no memory. The client then goes on without one.
func (s *sessions) add(parts []*fetchPart, byTopicID bool, limit int, shared *Shared) *session {
	if len(s.byID) >= maxSessions || len(parts) == 0 || !shared.sessionCount.Take(s.user, 1, int64(limit)) {
		return nil
	}
	x := &session{epoch: 1, busy: true, byTopicID: byTopicID, parts: parts, index: map[partKey]*fetchPart{}}
	var size int64
	for _, p := range parts {
		size += p.key.sessionBytes()
	}
	if !shared.resize(s.user, &x.bytes, size) {
		shared.sessionCount.Add(s.user, -1)
		return nil
	}
	for _, p := range parts {
		x.index[p.key] = p
		x.moveLast(p)
	}
	for x.id == 0 {
		x.id = shared.sessionIDs.Add(1) & math.MaxInt32
	}
	if s.byID == nil {
		s.byID = map[int32]*session{}
	}
	s.byID[x.id] = x
	return x
}

// next finds the session of an incremental fetch and applies the request's changes to it. A session that
// outgrows the node's memory is evicted.
func (s *sessions) next(req *kmsg.FetchRequest, shared *Shared) (*session, kerror.Code) {
	x := s.byID[req.SessionID]
	switch {
	case x == nil:
		return nil, kerror.FetchSessionIDNotFound
	case x.epoch != req.SessionEpoch, x.busy:
		return nil, kerror.InvalidFetchSessionEpoch
	case x.byTopicID != (req.Version >= 13):
		return nil, kerror.FetchSessionTopicIDError
	}
	x.busy = true
	if x.epoch++; x.epoch < 0 {
		x.epoch = 1
	}
	size := x.bytes - x.forget(req.ForgottenTopics)
	size += x.update(req.Topics)
	if !shared.resize(s.user, &x.bytes, size) {
		s.remove(x.id, shared)
		return nil, kerror.FetchSessionIDNotFound
	}
	return x, kerror.None
}

// update adds and changes partitions, and returns the bytes to count for the new ones. If one is named repeatedly, the
// first mention counts.
func (s *session) update(topics []kmsg.FetchRequestTopic) (added int64) {
	s.fetches++
	for i := range topics {
		t := &topics[i]
		for j := range t.Partitions {
			k := partKey{t.Topic, t.TopicID, t.Partitions[j].Partition}
			p := s.index[k]
			if p == nil {
				p = &fetchPart{key: k}
				s.index[k], s.parts, added = p, append(s.parts, p), added+k.sessionBytes()
				s.moveLast(p)
			}
			if p.named != s.fetches {
				p.named, p.want = s.fetches, wantedOf(&t.Partitions[j])
				s.checkWatch(p)
			}
		}
	}
	for _, p := range s.served { // a client that does not name one wants the same records again
		s.checkWatch(p)
	}
	clear(s.served)
	s.served = s.served[:0]
	if cap(s.served) > manyPartitions {
		s.served = nil
	}
	return added
}

func wantedOf(p *kmsg.FetchRequestTopicPartition) wanted {
	return wanted{offset: kafka.Offset(p.FetchOffset), epoch: kafka.LeaderEpoch(p.CurrentLeaderEpoch),
		lastEpoch: kafka.LeaderEpoch(p.LastFetchedEpoch), maxBytes: max(int(p.PartitionMaxBytes), 0)}
}

// forget removes partitions, and returns the bytes that they were counted with.
func (s *session) forget(topics []kmsg.FetchRequestForgottenTopic) (freed int64) {
	for i := range topics {
		for _, index := range topics[i].Partitions {
			if p := s.index[partKey{topics[i].Topic, topics[i].TopicID, index}]; p != nil {
				s.unwatch(p)
				delete(s.index, p.key)
				freed += p.key.sessionBytes()
			}
		}
	}
	if freed > 0 {
		s.parts = slices.DeleteFunc(s.parts, func(p *fetchPart) bool { return s.index[p.key] == nil })
	}
	return freed
}

func (s *session) moveLast(p *fetchPart) {
	s.ranks++
	p.rank = s.ranks
}

// requested returns the partitions of a request in order. If one is named repeatedly, the first mention
// counts.
func requested(req *kmsg.FetchRequest) []*fetchPart {
	var out []*fetchPart
	seen := map[partKey]bool{}
	for i := range req.Topics {
		t := &req.Topics[i]
		for _, p := range t.Partitions {
			k := partKey{t.Topic, t.TopicID, p.Partition}
			if seen[k] {
				continue
			}
			seen[k] = true
			out = append(out, &fetchPart{key: k, want: wantedOf(&p)})
		}
	}
	return out
}
