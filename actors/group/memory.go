package group

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/actors/node/budget"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// Estimates of memory in bytes, without the strings that clients choose.
const (
	groupBytes   = 4 << 10 // actor, machine, timer
	idleBytes    = 200     // an idle group in the lag monitor
	topicBytes   = 900     // the smallest map of a topic's offsets
	offsetBytes  = 200     // in the group and in the lag monitor
	pendingBytes = 300     // an offset of an open transaction
	episodeBytes = 1000    // a rebalance in the flight recorder
	mentionBytes = 400     // a group that must be told of a producer's markers
	memberBytes  = 600     // a member of a classic group, or an id that was given to a future one
	recordBytes  = 500     // a stored record other than an offset
	// decodedFactor is how much larger such a record is in memory than in the log. The record that lists the
	// partitions of a share group also stands for their state in the share coordinator.
	decodedFactor    = 4
	shareStateFactor = 256
)

// smallRequest is the size up to which the requests of known members are always admitted, and smallMetadata the
// same for the metadata of a known offset.
const (
	smallRequest  = 4 << 10
	smallMetadata = 64
)

// footprint is the estimated memory of a group's stored records, other than offsets. Like the other parts of the
// estimate it is updated where it changes, so that neither a heartbeat nor a commit has to look at the whole group.
type footprint struct {
	user    string // whose share the group counts against: the first to add to it on this coordinator
	records int64
	byKey   map[uint64]int64 // the parts of records, by the hash of the key
}

// stored accounts for a record that was applied.
func (m *footprint) stored(f *fact, key, value []byte) {
	if f.Topic != "" || f.Other {
		return
	}
	h := fnv.New64a()
	_, _ = h.Write(key)
	id := h.Sum64()
	m.records -= m.byKey[id]
	if value == nil {
		delete(m.byKey, id)
		return
	}
	factor := decodedFactor
	if binary.BigEndian.Uint16(key) == uint16(share.KindState) {
		factor = shareStateFactor
	}
	if m.byKey == nil {
		m.byKey = map[uint64]int64{}
	}
	m.byKey[id] = int64(recordBytes + len(key) + factor*len(value))
	m.records += m.byKey[id]
}

// bytes returns the memory of one offset plus that of its topic, as far as they exist.
func (t offsetTable) bytes(topic string, partition int32) (n int64) {
	if c, ok := t.get(topic, partition); ok {
		n += int64(offsetBytes + len(c.Metadata))
	}
	if t[topic] != nil {
		n += int64(topicBytes + len(topic))
	}
	return n
}

// bytes returns the group's estimated memory.
func (g *machine) bytes() int64 {
	own := int64(groupBytes + len(g.id) + episodeBytes*len(g.flight.episodes))
	return own + g.offsets.size + g.offsets.pendingBytes() + g.footprint.records + g.classic.bytes() + g.streams.reports.Bytes() + g.reserved
}

// bytes returns the memory of the members, and of the ids that were given to future ones.
func (g *classicGroup) bytes() int64 {
	if n := len(g.members) + len(g.pending); n != g.counted {
		g.counted, g.memory = n, 0
		for id := range g.pending {
			g.memory += int64(memberBytes + len(id))
		}
		for _, x := range g.members {
			g.memory += int64(memberBytes + len(x.id) + len(x.clientID) + len(x.assignment))
			for _, p := range x.protocols {
				g.memory += int64(40 + len(p.name) + len(p.metadata))
			}
		}
	}
	return g.memory
}

func (s *offsetStore) pendingBytes() (n int64) {
	for _, facts := range s.pending {
		for i := range facts {
			n += int64(pendingBytes + len(facts[i].Offset.Metadata))
		}
	}
	return n
}

// demand is what a request may add to a group, in bytes.
type demand struct {
	added   int64 // new members and offsets
	changed int64 // significant growth of existing members and offsets
}

// demandOf returns what a request may add. It is zero for everything that running consumers usually send.
func (g *machine) demandOf(c *call) demand {
	switch req := c.Request.(type) {
	case *kmsg.OffsetCommitRequest:
		return g.offsets.commitDemand(req)
	case *kmsg.TxnOffsetCommitRequest:
		d := g.offsets.commitDemand(plainCommit(req))
		if g.offsets.pendingBytes() > 16*g.offsets.size { // transactions repeat the same offsets, and do not end
			d.changed += pendingBytes
		}
		return d
	case *kmsg.JoinGroupRequest:
		g.classic.counted = -1
		_, pending := g.classic.pending[req.MemberID]
		static := req.InstanceID != nil && g.hasStatic(*req.InstanceID)
		// A member that was given an id counts already, but its subscription does not.
		d := memberDemand(c, req.MemberID == "" && !static)
		if pending {
			d.added, d.changed = d.changed, 0
		}
		return d
	case *kmsg.SyncGroupRequest:
		if len(req.GroupAssignment) > 0 {
			g.classic.counted = -1
			return memberDemand(c, false)
		}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		known := g.consumer.member(req.MemberID) != nil ||
			(req.InstanceID != nil && g.hasStatic(*req.InstanceID))
		return heartbeatDemand(c, req.MemberEpoch, known)
	case *kmsg.ShareGroupHeartbeatRequest:
		return heartbeatDemand(c, req.MemberEpoch, g.share.member(req.MemberID) != nil)
	case *kmsg.StreamsGroupHeartbeatRequest:
		known := g.streams.Group != nil && (g.streams.Members[req.MemberID] != nil || g.streams.Static(req.InstanceID) != nil)
		return heartbeatDemand(c, req.MemberEpoch, known)
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		return demand{added: streams.DescriptionBytes(&req.TopologyDescription)}
	case *kmsg.AlterShareGroupOffsetsRequest:
		return memberDemand(c, g.share.Group == nil)
	}
	return demand{}
}

func (g *machine) hasStatic(instance string) bool {
	return g.classic.static[instance] != "" || (g.consumer.Group != nil && g.consumer.Static[instance] != "")
}

func heartbeatDemand(c *call, epoch int32, known bool) demand {
	if epoch < 0 { // the member is leaving
		return demand{}
	}
	return memberDemand(c, epoch == 0 && !known)
}

func memberDemand(c *call, isNew bool) demand {
	switch size := len(c.Request.AppendTo(nil)); {
	case isNew:
		return demand{added: int64(memberBytes + len(c.ClientID) + decodedFactor*size)}
	case size > smallRequest:
		return demand{changed: int64(decodedFactor * size)}
	}
	return demand{}
}

func (s *offsetStore) commitDemand(req *kmsg.OffsetCommitRequest) (d demand) {
	for _, t := range req.Topics {
		if s.table[t.Topic] == nil {
			d.added += int64(topicBytes + len(t.Topic))
		}
		for _, p := range t.Partitions {
			size := 0
			if p.Metadata != nil {
				size = len(*p.Metadata)
			}
			if old, ok := s.table.get(t.Topic, p.Partition); !ok {
				d.added += int64(offsetBytes + size)
			} else if size > max(len(old.Metadata), smallMetadata) {
				d.changed += int64(size - len(old.Metadata))
			}
		}
	}
	return d
}

func forNewGroups(limit int64) int64 { return limit / 4 * 3 }

func limitOf(n *actors.Node) int64 { return n.Usage.Limit(&n.Usage.Groups, n.Budget) }

// groupMemory is a node's memory for groups. Its zero value is never full.
type groupMemory struct{ node *actors.Node }

func (m groupMemory) full() bool {
	return m.node != nil && m.node.Usage.Groups.Used() >= limitOf(m.node)
}

// NewGroupLimit returns the memory of groups from which a node refuses new ones.
func NewGroupLimit(n *actors.Node) int64 { return forNewGroups(limitOf(n)) }

// admit reserves memory for a call until it is answered, or refuses it. limit is the node's share for groups. New groups
// are refused beyond three quarters of it, so that a flood of them leaves room for the consumers that run. New members
// and offsets are refused beyond the limit. Large changes of known ones are refused only beyond the ceiling, since a
// node may exceed the limit when it takes over the groups of another.
func (g *machine) admit(c *call, meter *budget.Meter, limit, ceiling int64) bool {
	d := g.demandOf(c)
	if d == (demand{}) {
		return true
	}
	what, upTo := "more members", limit
	switch {
	case d.added == 0:
		what, upTo = "larger subscriptions or assignments", ceiling
	case g.absent():
		what, upTo = "new groups", forNewGroups(limit)
	}
	user, admitted := cmp.Or(g.footprint.user, c.User), false
	if d.added == 0 {
		admitted = meter.AdmitFor(user, d.changed, upTo)
	} else {
		admitted = meter.AdmitPrefix(user, budget.Prefix(g.id), d.added+d.changed, upTo, ceiling)
	}
	if admitted {
		g.footprint.user = user
		c.reserved = d.added + d.changed
		g.reserved += c.reserved
		return true
	}
	code := kerror.GroupMaxSizeReached
	switch c.Request.(type) {
	case *kmsg.OffsetCommitRequest, *kmsg.TxnOffsetCommitRequest:
		code = kerror.InvalidCommitOffsetSize
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		what, code = "topology descriptions", kerror.StreamsTopologyDescriptionUpdateFailed
	}
	g.reply(c, refusal(c.Request, consumer.Refuse(code,
		"The coordinator has no memory for %s: its groups use %s, and the limit is %s, of which no user gets all. "+
			"Delete unused groups, or %s.",
		what, budget.Size(meter.Used()), budget.Size(upTo), budget.Remedy)))
	return false
}

// admitMention reports whether there is memory to remember that a producer commits to a group. The shard does
// that before the producer is verified, and for a long time.
func (s *shard) admitMention(user string, id kafka.ProducerID, group string) bool {
	if m := s.txns[id]; m != nil && m.groups[group] {
		return true
	}
	meter, size := &s.node.Usage.Groups, int64(mentionBytes+len(group))
	if !meter.AdmitFor(user, size, s.node.Budget.Ceiling()) {
		return false
	}
	meter.Grow(&s.held, user, size)
	return true
}

// countMentions brings the shard's own part of the node's usage up to date.
func (s *shard) countMentions() {
	n := budget.Holdings{}
	for _, m := range s.txns {
		for group := range m.groups {
			n[m.user] += int64(mentionBytes + len(group))
		}
	}
	s.node.Usage.Groups.Replace(&s.held, n)
}
