package mirror

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kafka"
)

// firstVersionByID is the version from which Fetch names topics by id.
const firstVersionByID = 13

// key names a partition at the source. A response has only the topic's name or only its id.
type key struct {
	name  string
	id    kafka.TopicID
	index int32
}

// session is the client's side of an incremental fetch session (KIP-227). With it, idle partitions cost nothing.
type session struct {
	id, epoch int32 // epoch 0: the next request is a full one
	// members holds the partitions in the source's session, keyed both by topic name and by topic id.
	members      map[key]*partition
	changed      partitionSet
	lacksTopicID bool // a member has no topic id
}

// restart makes the next request a full one, which also closes the old session.
func (s *session) restart() { s.epoch = 0 }

// answered advances the session epoch after a response. An id of 0 means that the source declined the session.
func (s *session) answered(id int32) {
	s.id, s.epoch = id, s.epoch%math.MaxInt32+1
	if id == 0 {
		s.restart()
	}
}

func (p *partition) byName() key { return key{name: p.topic.Name, index: p.index} }
func (p *partition) byID() key   { return key{id: p.topic.Mirror.SourceID, index: p.index} }

// request begins the next request.
func (s *session) request() *kmsg.FetchRequest {
	if s.epoch == 0 {
		s.members, s.lacksTopicID = map[key]*partition{}, false
	}
	s.changed = partitionSet{}
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.MinBytes = 1
	req.SessionID = s.id
	req.SessionEpoch = s.epoch
	return req
}

func (s *session) include(req *kmsg.FetchRequest, p *partition) {
	id := p.topic.Mirror.SourceID
	s.members[p.byName()], s.members[p.byID()] = p, p
	s.lacksTopicID = s.lacksTopicID || id == kafka.TopicID{}
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic.Name {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.topic.Name, TopicID: id})
	}
	x := kmsg.NewFetchRequestTopicPartition()
	x.Partition, x.CurrentLeaderEpoch = p.index, int32(p.sourceEpoch)
	x.FetchOffset, x.PartitionMaxBytes = int64(p.cursor.offset()), int32(p.limit)
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, x)
}

func (s *session) forget(req *kmsg.FetchRequest, p *partition) {
	if s.members[p.byName()] != p {
		return
	}
	delete(s.members, p.byName())
	delete(s.members, p.byID())
	req.ForgottenTopics = append(req.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: p.topic.Name,
		TopicID: p.topic.Mirror.SourceID, Partitions: []int32{p.index}})
}
