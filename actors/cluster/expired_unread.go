package cluster

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"chronik/protocol/kafka"
)

// Every node applies these limits, so they are part of the format.
const (
	// UnreadShownFor is how long after the last loss a count of ExpiredUnread is shown.
	UnreadShownFor = 7 * 24 * time.Hour
	// maxUnreadBytes bounds the estimated memory of ExpiredUnread.
	maxUnreadBytes = 4 << 20
)

// UnreadCount counts the records of a topic that retention deleted before a group had committed them. It is immutable.
type UnreadCount struct {
	Group    string          `json:"Group"`
	StoredAs kafka.TopicID   `json:"StoredAs"`
	Records  int64           `json:"Records,omitempty"` // since the last acknowledgement
	At       kafka.Timestamp `json:"At"`                // of the last loss
	// LostIn has the partitions of Records, in order.
	LostIn []int32 `json:"LostIn,omitempty"`
	// CountedTo has, by partition, the offset below which nothing is counted again.
	CountedTo map[int32]int64 `json:"CountedTo,omitempty"`
	// Discarded counts a share group's records that reached the delivery limit, since the last acknowledgement.
	Discarded   int64           `json:"Discarded,omitempty"`
	DiscardedAt kafka.Timestamp `json:"DiscardedAt,omitempty"`
	// Positions has, for partitions without an offset, the first one that the group should read. It is empty unless Established.
	Positions map[int32]int64 `json:"Positions,omitempty"`
	// Established is set once the group has read the topic for so long that its stop is worth an alarm.
	Established    bool            `json:"Established,omitempty"`
	AcknowledgedAt kafka.Timestamp `json:"AcknowledgedAt,omitempty"`
	// Samples counts the group's uses with the topic until it is Established, and then its latest uses without the topic.
	Samples   int64           `json:"Samples,omitempty"`
	SampledAt kafka.Timestamp `json:"SampledAt,omitempty"`
}

// Shown returns Records, or 0 if the count has aged out.
func (c *UnreadCount) Shown(now kafka.Timestamp) int64 { return unlessAged(c.Records, c.At, now) }

// ShownDiscarded is like Shown, for Discarded.
func (c *UnreadCount) ShownDiscarded(now kafka.Timestamp) int64 {
	return unlessAged(c.Discarded, c.DiscardedAt, now)
}

func unlessAged(records int64, at, now kafka.Timestamp) int64 {
	if int64(now-at) > UnreadShownFor.Milliseconds() {
		return 0
	}
	return records
}

func (c *UnreadCount) size() int {
	entries := len(c.CountedTo) + len(c.Positions)
	if entries == 0 {
		return 140 + len(c.Group)
	}
	return 240 + len(c.Group) + 24*entries + 4*len(c.LostIn)
}

func (c *UnreadCount) changedAt() kafka.Timestamp {
	return max(c.At, c.AcknowledgedAt, c.DiscardedAt, c.SampledAt)
}

// priority orders counts for eviction. Dropping one of priority 0 loses no alarm.
func (c *UnreadCount) priority(now kafka.Timestamp) int64 {
	switch {
	case c.Shown(now) > 0 || c.ShownDiscarded(now) > 0:
		return 2
	case c.Established:
		return 1
	}
	return 0
}

// UnreadChange is a batch of updates to ExpiredUnread.
type UnreadChange struct {
	Updates []UnreadUpdate  `json:"Updates"`
	At      kafka.Timestamp `json:"At"` // set by the metadata leader
}

// UnreadKind says what an UnreadUpdate does.
type UnreadKind string

// The kinds of UnreadUpdate.
const (
	UnreadLost         UnreadKind = "lost"          // the offsets [From, To) expired before the group had committed them
	UnreadDiscarded    UnreadKind = "discarded"     // adds To to UnreadCount.Discarded
	UnreadAcknowledged UnreadKind = "acknowledged"  // resets the count; offsets below To are never counted
	UnreadSampled      UnreadKind = "sampled"       // sets UnreadCount.Samples to To
	UnreadEstablished  UnreadKind = "established"   // sets UnreadCount.Established
	UnreadUnsubscribed UnreadKind = "unsubscribed"  // clears Established and Positions; also sent for deleted offsets
	UnreadPosition     UnreadKind = "position"      // the group has no offset in the partition, and is to read it from To
	UnreadCommitted    UnreadKind = "committed"     // removes the partition's position
	UnreadGroupDeleted UnreadKind = "group-deleted" // removes the group's counts in all topics
)

// UnreadUpdate changes the count of a group in a topic.
type UnreadUpdate struct {
	Kind      UnreadKind    `json:"Kind"`
	Group     string        `json:"Group"`
	StoredAs  kafka.TopicID `json:"StoredAs"`
	Partition int32         `json:"Partition,omitempty"`
	From      int64         `json:"From,omitempty"`
	To        int64         `json:"To,omitempty"`
}

// ExpiredUnread is ordered by group and topic. It is immutable.
type ExpiredUnread []UnreadCount

// Of returns the counts of a group.
func (all ExpiredUnread) Of(group string) []UnreadCount {
	from := sort.Search(len(all), func(i int) bool { return all[i].Group >= group })
	to := sort.Search(len(all), func(i int) bool { return all[i].Group > group })
	return all[from:to]
}

func (all ExpiredUnread) find(group string, topic kafka.TopicID) (int, bool) {
	return sort.Find(len(all), func(i int) int {
		return cmp.Or(cmp.Compare(group, all[i].Group), bytes.Compare(topic[:], all[i].StoredAs[:]))
	})
}

// Get returns the count of a group in a topic, or a zero one.
func (all ExpiredUnread) Get(group string, topic kafka.TopicID) UnreadCount {
	if i, found := all.find(group, topic); found {
		return all[i]
	}
	return UnreadCount{}
}

// Dropped returns how many counts were dropped for lack of room while they were shown or established. It is kept as the count
// of no group and no topic, and ages out like the others.
func (all ExpiredUnread) Dropped(now kafka.Timestamp) int64 {
	c := all.Get("", kafka.TopicID{})
	return c.Shown(now)
}

// HeldBy returns all without the counts of topics that are deleted for good.
func (all ExpiredUnread) HeldBy(im *Image) ExpiredUnread {
	gone := func(c UnreadCount) bool { return c.StoredAs != kafka.TopicID{} && im.Held(c.StoredAs) == nil }
	if !slices.ContainsFunc(all, gone) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), gone)
}

// With applies a change. If it is repeated, only discarded records are counted again.
func (all ExpiredUnread) With(change UnreadChange) ExpiredUnread {
	next := slices.Clone(all)
	var copied *UnreadCount // the count whose maps this change already owns
	for _, u := range change.Updates {
		if u.Kind == UnreadGroupDeleted {
			next = slices.DeleteFunc(next, func(c UnreadCount) bool { return c.Group == u.Group && c.StoredAs != kafka.TopicID{} })
			copied = nil
			continue
		}
		i, found := next.find(u.Group, u.StoredAs)
		if !found {
			next, copied = slices.Insert(next, i, UnreadCount{Group: u.Group, StoredAs: u.StoredAs, At: change.At}), nil
		}
		if copied != &next[i] {
			copied = &next[i]
			copied.CountedTo, copied.Positions = maps.Clone(copied.CountedTo), maps.Clone(copied.Positions)
		}
		copied.apply(u, change.At)
	}
	return next.bounded(change.At)
}

// apply changes c and its maps in place.
func (c *UnreadCount) apply(u UnreadUpdate, now kafka.Timestamp) {
	switch u.Kind {
	case UnreadLost:
		if added := u.To - max(u.From, c.CountedTo[u.Partition]); added > 0 {
			c.addLoss(u.Partition, added, now)
		}
		c.countTo(u)
	case UnreadDiscarded:
		c.Discarded, c.DiscardedAt = c.ShownDiscarded(now)+u.To, now
	case UnreadAcknowledged:
		c.Records, c.AcknowledgedAt = 0, now
		c.Discarded, c.LostIn = 0, nil
		c.countTo(u)
	case UnreadSampled:
		c.Samples, c.SampledAt = u.To, now
	case UnreadEstablished:
		c.Established, c.Samples = true, 0
	case UnreadUnsubscribed:
		c.Established, c.Samples = false, 0
		c.Positions = nil
	case UnreadPosition:
		if c.Established {
			c.Positions = withOffset(c.Positions, u)
		}
	case UnreadCommitted:
		delete(c.Positions, u.Partition)
		if len(c.Positions) == 0 { // nil, as in a decoded snapshot
			c.Positions = nil
		}
	case UnreadGroupDeleted: // see With
	}
}

func (c *UnreadCount) addLoss(partition int32, records int64, now kafka.Timestamp) {
	if c.Shown(now) == 0 {
		c.Records, c.LostIn = 0, nil
	}
	c.Records += records
	c.At = now
	if i, found := slices.BinarySearch(c.LostIn, partition); !found {
		c.LostIn = slices.Insert(slices.Clip(c.LostIn), i, partition) // a copy: older images share the array
	}
}

func (c *UnreadCount) countTo(u UnreadUpdate) {
	if u.To > c.CountedTo[u.Partition] {
		c.CountedTo = withOffset(c.CountedTo, u)
	}
}

func withOffset(offsets map[int32]int64, u UnreadUpdate) map[int32]int64 {
	if offsets == nil {
		offsets = map[int32]int64{}
	}
	offsets[u.Partition] = u.To
	return offsets
}

// bounded drops counts until the rest fits: by priority, and the oldest first.
func (all ExpiredUnread) bounded(now kafka.Timestamp) ExpiredUnread {
	excess := -maxUnreadBytes
	for i := range all {
		excess += all[i].size()
	}
	if excess <= 0 {
		return all
	}
	order := slices.Clone(all)
	slices.SortStableFunc(order, func(a, b UnreadCount) int {
		return cmp.Or(cmp.Compare(a.priority(now), b.priority(now)), cmp.Compare(a.changedAt(), b.changedAt()))
	})
	keep := slices.Repeat([]bool{true}, len(all))
	var dropped int64
	for ; excess > 0; order = order[1:] {
		i, _ := all.find(order[0].Group, order[0].StoredAs)
		keep[i] = false
		excess -= order[0].size()
		dropped += min(order[0].priority(now), 1)
	}
	var kept ExpiredUnread
	for i := range all {
		if keep[i] {
			kept = append(kept, all[i])
		}
	}
	if dropped == 0 {
		return kept
	}
	tally := UnreadCount{Records: all.Dropped(now) + dropped, At: now}
	if _, found := kept.find("", kafka.TopicID{}); found {
		kept = kept[1:]
	}
	return slices.Insert(kept, 0, tally)
}
