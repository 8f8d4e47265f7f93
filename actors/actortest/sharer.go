package actortest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kerror"
)

// Types of acknowledgements. The numbers are Kafka's.
const (
	accepts  int8 = 1
	releases int8 = 2
	rejects  int8 = 3
)

const (
	sharerBeat  = time.Second
	sharerThink = 500 * time.Millisecond
	// A member leaves in one out of so many steps, and keeps its records without acknowledging them in one
	// out of so many.
	sharerLeavesOneOutOf = 30
	sharerSilentOneOutOf = 8
)

// sharer is a member of a share group. It has one request about records under way at a time.
type sharer struct {
	g        *Sharing
	name     string
	client   *Client
	id       string
	lives    int
	epoch    int32
	at       string // of the coordinator
	topic    [16]byte
	assigned []int32
	sessions map[string]*sharerSession // by address of the broker
	addrs    map[int32]string          // of partition leaders
	hand     []*delivery               // records of one fetch that are not acknowledged yet
	part     int32                     // the partition of hand
}

// sharerSession is a share session, which ends with its connection.
type sharerSession struct {
	node  int
	addr  string
	epoch int32
	parts []int32
	conn  *clientConn
	ended bool
}

// lives reports whether the session still exists: neither end knows that the connection has ended, and the
// member has not ended the session.
func (s *sharerSession) lives() bool {
	if s.ended || s.conn == nil || s.conn.dead || s.conn.socket == nil {
		return false
	}
	end := s.conn.socket.(*socket)
	return !end.closed && !end.broken && !end.told && !end.peer.closed && !end.peer.broken && !end.peer.told
}

// begin joins as a new member.
func (m *sharer) begin() {
	m.lives++
	m.id, m.epoch, m.assigned = fmt.Sprintf("%s-%d", m.name, m.lives), 0, nil
	m.beat(m.lives)
	m.soon(m.step)
}

func (m *sharer) soon(f func()) {
	m.g.w.c.After(time.Duration(m.g.w.c.Rand.Int64N(int64(sharerThink))), f)
}

// beat sends heartbeats until the member leaves.
func (m *sharer) beat(life int) {
	c := m.g.w.c
	if life != m.lives {
		return
	}
	again := func(d time.Duration) { c.After(d, func() { m.beat(life) }) }
	if m.at == "" {
		m.client.coordinator(shareGroup, func(addr string) {
			if m.at = addr; addr == "" {
				again(pause)
				return
			}
			m.beat(life)
		})
		return
	}
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = 1, shareGroup, m.id, m.epoch, []string{m.g.w.Topic}
	m.client.Ask(m.at, req, func(r kmsg.Response, err error) {
		if life != m.lives {
			return
		}
		a, _ := r.(*kmsg.ShareGroupHeartbeatResponse)
		switch {
		case err != nil:
			m.at = ""
			again(pause)
		case a.ErrorCode == 0:
			if a.MemberEpoch < m.epoch {
				c.Fail("%s: epoch %d follows %d", m.id, a.MemberEpoch, m.epoch)
			}
			m.epoch = a.MemberEpoch
			if a.Assignment != nil {
				m.assigned = nil
				for _, t := range a.Assignment.TopicPartitions {
					m.topic = t.TopicID
					m.assigned = append(m.assigned, t.Partitions...)
				}
				m.g.common = m.g.common || slices.Contains(m.assigned, 0)
			}
			again(sharerBeat)
		default:
			switch code := kerror.Code(a.ErrorCode); {
			case code == kerror.FencedMemberEpoch, code == kerror.UnknownMemberID, code == kerror.GroupIDNotFound && m.epoch == 0:
				m.epoch = 0
			case !code.Retriable():
				c.Fail("%s: %v", m.id, code)
			}
			m.at = ""
			again(pause)
		}
	})
}

// step acknowledges what the member has, or fetches more.
func (m *sharer) step() {
	c := m.g.w.c
	if len(m.assigned) == 0 || m.topic == [16]byte{} {
		m.soon(m.step)
		return
	}
	if !m.g.w.stopped {
		switch {
		case c.Rand.IntN(sharerLeavesOneOutOf) == 0:
			m.leave()
			return
		case len(m.hand) > 0 && c.Rand.IntN(sharerSilentOneOutOf) == 0:
			m.hand = nil
		}
	}
	if len(m.hand) > 0 {
		s := m.hand[0].session
		if !s.lives() {
			m.drop(s)
		} else if c.Rand.IntN(2) == 0 {
			m.acknowledge(s)
			return
		} else {
			m.fetch(s, m.part)
			return
		}
	}
	// Read an assigned partition, or partition 0: members may also read what they were not assigned. But
	// nobody reads partition 0 before somebody was assigned it: until then its state is being created, and
	// the next coordinator may create it again.
	p := m.assigned[c.Rand.IntN(len(m.assigned))]
	if c.Rand.IntN(3) == 0 && m.g.common {
		p = 0
	}
	if addr := m.addrs[p]; addr != "" {
		m.fetch(m.session(addr), p)
		return
	}
	m.client.leader(m.g.w.Topic, p, func(addr string) {
		if addr == "" {
			m.soon(m.step)
			return
		}
		m.addrs[p] = addr
		m.fetch(m.session(addr), p)
	})
}

func (m *sharer) session(addr string) *sharerSession {
	s := m.sessions[addr]
	if s == nil || s.conn.dead {
		s = &sharerSession{addr: addr, node: nodeAt(addr)}
		m.sessions[addr] = s
	}
	return s
}

func nodeAt(addr string) (n int) {
	fmt.Sscanf(addr, "node-%d:", &n)
	return n
}

// drop ends a session that the broker may no longer know.
func (m *sharer) drop(s *sharerSession) {
	s.ended = true
	if m.sessions[s.addr] == s {
		delete(m.sessions, s.addr)
	}
	if len(m.hand) > 0 && m.hand[0].session == s {
		m.hand = nil
	}
}

// said holds the acknowledgements of one request.
type said struct {
	part  int32
	hand  []*delivery
	types []int8
}

// decide decides how to acknowledge everything that the member has.
func (m *sharer) decide() *said {
	c := m.g.w.c
	a := &said{part: m.part, hand: m.hand}
	for range m.hand {
		how := accepts
		if k := c.Rand.IntN(20); !m.g.w.stopped && k < 6 {
			if how = releases; k == 0 {
				how = rejects
			}
		}
		a.types = append(a.types, how)
	}
	for i, d := range m.hand {
		d.open, d.acked = false, c.Now
		if a.types[i] == accepts {
			m.g.record(m.part, d.offset).accepted = true
		}
	}
	m.hand = nil
	return a
}

// runs calls f for each range of consecutive offsets.
func (a *said) runs(f func(first, last int64, types []int8)) {
	for i := 0; i < len(a.hand); {
		k := i + 1
		for k < len(a.hand) && a.hand[k].offset == a.hand[k-1].offset+1 {
			k++
		}
		f(a.hand[i].offset, a.hand[k-1].offset, a.types[i:k])
		i = k
	}
}

func (a *said) end(m *sharer, code kerror.Code) {
	for i, d := range a.hand {
		m.g.answered(a.part, d, a.types[i], code)
	}
}

func (m *sharer) ask(s *sharerSession, req kmsg.Request, then func(kmsg.Response, error)) {
	m.client.Ask(s.addr, req, then)
	if conn := m.client.conns[s.addr]; s.conn == nil {
		s.conn = conn
	} else if s.conn != conn {
		s.ended = true // the request went over a new connection, which has no session
	}
	s.epoch++
}

// fetch requests records of a partition, and acknowledges those that the member has.
func (m *sharer) fetch(s *sharerSession, p int32) {
	c := m.g.w.c
	group, id := shareGroup, m.id
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &group, &id, s.epoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize, req.ShareAcquireMode = 300, 1, 1<<20, int32(1+c.Rand.IntN(80)), 500, int8(c.Rand.IntN(2))
	if m.g.w.stopped {
		req.MaxRecords = 500
	}
	t, x := kmsg.NewShareFetchRequestTopic(), kmsg.NewShareFetchRequestTopicPartition()
	t.TopicID, x.Partition = m.topic, p
	var a *said
	if len(m.hand) > 0 {
		a = m.decide()
		a.runs(func(first, last int64, types []int8) {
			b := kmsg.NewShareFetchRequestTopicPartitionAcknowledgementBatch()
			b.FirstOffset, b.LastOffset, b.AcknowledgeTypes = first, last, types
			x.AcknowledgementBatches = append(x.AcknowledgementBatches, b)
		})
	}
	t.Partitions = append(t.Partitions, x)
	req.Topics = append(req.Topics, t)
	forgets := kmsg.NewShareFetchRequestForgottenTopicsData()
	forgets.TopicID = m.topic
	for _, other := range s.parts {
		if other != p {
			forgets.Partitions = append(forgets.Partitions, other)
		}
	}
	if len(forgets.Partitions) > 0 {
		req.ForgottenTopicsData = append(req.ForgottenTopicsData, forgets)
	}
	s.parts = []int32{p}
	sent, under := c.Now, m.g.leader(p)
	life := m.lives
	m.ask(s, req, func(r kmsg.Response, err error) {
		if life != m.lives {
			return
		}
		m.soon(m.step)
		code := kerror.None
		var y *kmsg.ShareFetchResponseTopicPartition
		if err == nil {
			f := r.(*kmsg.ShareFetchResponse)
			code = kerror.Code(f.ErrorCode)
			if code == kerror.None && len(f.Topics) > 0 {
				y = &f.Topics[0].Partitions[0]
				if y.Partition != p || len(f.Topics[0].Partitions) > 1 || len(f.Topics) > 1 {
					c.Fail("%s: an answer about other partitions than the session has", m.id)
					return
				}
			}
		}
		switch {
		case err != nil:
			m.g.lost[p]++
			delete(m.addrs, p)
			m.drop(s)
			if a != nil {
				a.end(m, kerror.RequestTimedOut)
			}
		case code != kerror.None:
			if !code.Retriable() && !refusesAck(code) {
				c.Fail("%s: fetching: %v", m.id, code)
			}
			m.drop(s)
			if a != nil {
				a.end(m, code)
			}
		default:
			if a != nil {
				if y == nil {
					c.Fail("%s: an acknowledgement has no answer", m.id)
					return
				}
				a.end(m, kerror.Code(y.AcknowledgeErrorCode))
			}
			if y != nil {
				m.take(s, y, sent, under)
			}
		}
	})
}

// take handles the records that were delivered.
func (m *sharer) take(s *sharerSession, y *kmsg.ShareFetchResponseTopicPartition, sent time.Duration, under leading) {
	c, p := m.g.w.c, y.Partition
	if code := kerror.Code(y.ErrorCode); code != kerror.None {
		if !code.Retriable() && code != kerror.RequestTimedOut && code != kerror.FencedLeaderEpoch && code != kerror.OffsetOutOfRange {
			c.Fail("%s: fetching from partition %d: %v", m.id, p, code)
		}
		m.g.lost[p]++
		delete(m.addrs, p)
		return
	}
	values := map[int64]string{}
	for h, raw := range batch.Split(y.Records) {
		if !batch.Intact(raw) {
			c.Fail("%s: the batch at %d of partition %d does not verify", m.id, h.BaseOffset, p)
			return
		}
		for r, err := range batch.Records(raw) {
			if err != nil {
				c.Fail("%s: the batch at %d of partition %d: %v", m.id, h.BaseOffset, p, err)
				return
			}
			values[int64(r.Offset)] = string(r.Value)
		}
	}
	sure := under == m.g.leader(p) && under.node == s.node && under.life == c.Nodes[s.node-1].Life()
	_, end := m.g.w.committedEnd(p)
	m.part = p
	for _, a := range y.AcquiredRecords {
		for o := a.FirstOffset; o <= a.LastOffset; o++ {
			value, ok := values[o]
			if !ok || o >= end {
				c.Fail("%s: offset %d of partition %d is acquired; among what came: %v; committed below %d", m.id, o, p, ok, end)
				return
			}
			m.g.w.observe(p, o, value)
			d := &delivery{by: m, session: s, offset: o, count: a.DeliveryCount, sent: sent, heard: c.Now, under: under, sure: sure, open: true}
			m.g.delivered(p, d)
			m.hand = append(m.hand, d)
		}
	}
	if !slices.IsSortedFunc(m.hand, func(a, b *delivery) int { return int(a.offset - b.offset) }) {
		c.Fail("%s: records of partition %d are acquired out of order", m.id, p)
	}
}

// acknowledge acknowledges what the member has, without fetching more.
func (m *sharer) acknowledge(s *sharerSession) {
	group, id := shareGroup, m.id
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &group, &id, s.epoch
	t, x := kmsg.NewShareAcknowledgeRequestTopic(), kmsg.NewShareAcknowledgeRequestTopicPartition()
	t.TopicID, x.Partition = m.topic, m.part
	a := m.decide()
	a.runs(func(first, last int64, types []int8) {
		b := kmsg.NewShareAcknowledgeRequestTopicPartitionAcknowledgementBatch()
		b.FirstOffset, b.LastOffset, b.AcknowledgeTypes = first, last, types
		x.AcknowledgementBatches = append(x.AcknowledgementBatches, b)
	})
	t.Partitions = append(t.Partitions, x)
	req.Topics = append(req.Topics, t)
	life := m.lives
	m.ask(s, req, func(r kmsg.Response, err error) {
		if life != m.lives {
			return
		}
		m.soon(m.step)
		if err != nil {
			a.end(m, kerror.RequestTimedOut)
			delete(m.addrs, a.part)
			m.drop(s)
			return
		}
		y := r.(*kmsg.ShareAcknowledgeResponse)
		if code := kerror.Code(y.ErrorCode); code != kerror.None {
			if !code.Retriable() && !refusesAck(code) {
				m.g.w.c.Fail("%s: acknowledging: %v", m.id, code)
			}
			a.end(m, code)
			m.drop(s)
			return
		}
		a.end(m, kerror.Code(y.Topics[0].Partitions[0].ErrorCode))
	})
}

// leave ends the sessions and the membership, without waiting for the responses, and joins again.
func (m *sharer) leave() {
	group, id, c := shareGroup, m.id, m.g.w.c
	for _, n := range c.Nodes {
		if s := m.sessions[KafkaAddr(n.ID)]; s != nil && s.lives() {
			req := kmsg.NewPtrShareAcknowledgeRequest()
			req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &group, &id, -1
			m.drop(s)
			m.client.Ask(s.addr, req, func(kmsg.Response, error) {})
		}
	}
	if m.at != "" {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, group, id, -1
		m.client.Ask(m.at, req, func(kmsg.Response, error) {})
	}
	m.sessions, m.hand = map[string]*sharerSession{}, nil
	m.lives++ // responses to the member that has left are ignored
	m.soon(m.begin)
}
