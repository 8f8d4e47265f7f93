package group

import (
	"encoding/json"
	"iter"
	"math"
	"strings"
	"time"

	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/protocol/must"
)

// A packed group is its summary, its softState, and the records of its metadata.

// summary is the part of a packed group that is read without waking the group.
type summary struct {
	kind, protocolType string
	// oldest is when the retention of the first offset to expire began, and expireAt is the earliest expiry time that a
	// commit has set. Both are Unix milliseconds, or math.MaxInt64 without such an offset.
	oldest, expireAt int64
	offsets          packedOffsets
}

func summaryOf(x coordinator.Idle) summary {
	u := coordinator.Unpacker(x.Packed)
	return readSummary(&u)
}

func readSummary(u *coordinator.Unpacker) (s summary) {
	s.kind = u.Text()
	s.protocolType = u.Text()
	s.oldest = u.Int()
	s.expireAt = u.Int()
	s.offsets = packedOffsets(u.Text())
	return s
}

// softState is the state that survives packing although it is not in the log. The keys are short to save memory.
type softState struct {
	Loaded   int64                         `json:"l"` // recorder.since, in Unix nanoseconds
	Changed  int64                         `json:"c,omitempty"`
	Emptied  *time.Duration                `json:"t,omitempty"` // classicGroup.since, from the shard's origin
	Episodes []message.Episode             `json:"e,omitempty"`
	Dropped  int                           `json:"d,omitempty"`
	Copies   map[string]message.OffsetCopy `json:"o,omitempty"`
}

// storedIdle reports whether the persistent state is that of an idle group. Share and streams groups are never packed.
func (g *machine) storedIdle() bool {
	if g.bare() || len(g.offsets.pending) > 0 || g.share.Group != nil || g.streams.Group != nil {
		return false
	}
	if c := g.consumer.Group; c != nil && (len(c.Members) > 0 || c.OldTopics) {
		return false
	}
	return g.classic.stored == nil || len(g.classic.stored.Members) == 0
}

// packable reports whether a running group is idle, and has nothing under way that pack would lose.
func (g *machine) packable() bool {
	var generation int32
	if g.classic.stored != nil {
		generation = g.classic.stored.Generation
	}
	return g.classic.unused() && g.classic.generation == generation && g.quiet() && g.storedIdle()
}

// pack returns the compact form of a group. Monotonic times count from origin.
func (g *machine) pack(origin time.Time) coordinator.Idle {
	s := summary{kind: g.kind().name(), oldest: math.MaxInt64, expireAt: math.MaxInt64}
	var records []record
	if v := g.classic.stored; v != nil {
		s.protocolType = v.ProtocolType
		records = append(records, groupRecord(g.id, v))
	}
	if g.consumer.Group != nil {
		s.protocolType = consumerProtocolType
		records = append(records, encoded(g.id, g.consumer.All())...)
	}
	for _, partitions := range g.offsets.table {
		for _, c := range partitions {
			if c.ExpireAt == noExpiry {
				s.oldest = min(s.oldest, max(c.CommittedAt, g.changed))
			} else {
				s.expireAt = min(s.expireAt, c.ExpireAt)
			}
		}
	}
	soft := softState{Loaded: g.flight.since.UnixNano(), Changed: g.changed, Episodes: g.flight.episodes,
		Dropped: g.flight.dropped, Copies: g.copies.latest}
	if !g.classic.since.IsZero() {
		soft.Emptied = new(g.classic.since.Sub(origin))
	}

	var p coordinator.Packer
	p.Text(s.kind)
	p.Text(s.protocolType)
	p.Ints(s.oldest, s.expireAt)
	p.Text(string(g.offsets.table.pack()))
	p.Text(string(must.JSON(soft)))
	for _, r := range records {
		p.Text(string(r.key))
		p.Text(string(r.value))
	}
	return coordinator.Idle{ID: g.id, Packed: string(p), Since: g.lastUse(), User: g.footprint.user}
}

// unpack fills a new machine, as replaying its log would. The offsets lose their positions in the log, which matter only
// beside the pending offsets of earlier records.
func (g *machine) unpack(x coordinator.Idle, origin time.Time) {
	u := coordinator.Unpacker(x.Packed)
	for topic, partitions := range readSummary(&u).offsets.topics() {
		topic = strings.Clone(topic)
		for partition, c := range partitions.all() {
			c.Metadata = strings.Clone(c.Metadata)
			g.offsets.apply(fact{Topic: topic, Partition: partition, Offset: &c}, 0)
		}
	}
	var soft softState
	if err := json.Unmarshal([]byte(u.Text()), &soft); err != nil {
		panic("BUG: a packed group cannot be read: " + err.Error())
	}
	for u != "" {
		var r record
		r.key = []byte(u.Text())
		r.value = []byte(u.Text())
		g.applyRecord(r, r.decodeOwn(), 0, soft.Changed)
	}
	g.changed = soft.Changed
	g.flight = recorder{since: time.Unix(0, soft.Loaded), episodes: soft.Episodes, dropped: soft.Dropped}
	g.copies.latest = soft.Copies
	g.footprint.user = x.User
	if soft.Emptied != nil {
		g.classic.since = origin.Add(*soft.Emptied)
	}
}

// packedOffsets is an offsetTable: each topic's name, and its packedPartitions.
type packedOffsets string

// packedPartitions is the offsets of one topic. Each has its partition, offset, leader epoch and commit time as
// differences from the one before, and the other fields only if one of them differs.
type packedPartitions string

// The values of the number that says whether the other fields of an offset follow.
const (
	sameFields = iota
	ownFields
	copiedFields
)

func (t offsetTable) pack() packedOffsets {
	var all coordinator.Packer
	for _, topic := range t.topics() {
		var p coordinator.Packer
		var last committed
		var lastPartition int32
		for _, partition := range t.partitions(topic) {
			c := t[topic][partition]
			fields := int64(ownFields)
			switch {
			case c.Copied == last.Copied && c.ExpireAt == last.ExpireAt && c.Accounted == last.Accounted && c.TopicID == last.TopicID &&
				c.Metadata == last.Metadata:
				fields = sameFields
			case c.Copied:
				fields = copiedFields
			}
			p.Ints(int64(partition-lastPartition), c.Offset-last.Offset, int64(c.LeaderEpoch-last.LeaderEpoch),
				c.CommittedAt-last.CommittedAt, fields)
			if fields != sameFields {
				p.Ints(c.ExpireAt, int64(c.Accounted))
				p.Text(string(c.TopicID[:]))
				p.Text(c.Metadata)
			}
			last, lastPartition = c, partition
		}
		all.Text(topic)
		all.Text(string(p))
	}
	return packedOffsets(all)
}

func (p packedOffsets) topics() iter.Seq2[string, packedPartitions] {
	return func(yield func(string, packedPartitions) bool) {
		for u := coordinator.Unpacker(p); u != ""; {
			topic := u.Text()
			partitions := packedPartitions(u.Text())
			if !yield(topic, partitions) {
				return
			}
		}
	}
}

func (p packedPartitions) all() iter.Seq2[int32, committed] {
	return func(yield func(int32, committed) bool) {
		var c committed
		var partition int32
		for u := coordinator.Unpacker(p); u != ""; {
			partition += int32(u.Int())
			c.Offset += u.Int()
			c.LeaderEpoch += int32(u.Int())
			c.CommittedAt += u.Int()
			fields := u.Int()
			if fields != sameFields {
				c.Copied = fields == copiedFields
				c.ExpireAt = u.Int()
				c.Accounted = int32(u.Int())
				copy(c.TopicID[:], u.Text())
				c.Metadata = u.Text()
			}
			if !yield(partition, c) {
				return
			}
		}
	}
}
