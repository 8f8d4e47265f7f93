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
	maxUnreadBytes = 2 << 20
)

// UnreadCount counts the records of a topic that retention deleted before a group had committed them. It is immutable.
type UnreadCount struct {
	Group    string          `json:"Group"`
	StoredAs kafka.TopicID   `json:"StoredAs"`
	Records  int64           `json:"Records,omitempty"` // since the last acknowledgement
	At       kafka.Timestamp `json:"At"`                // of the last loss
	// CountedTo has, by partition, the offset below which nothing is counted again.
	CountedTo map[int32]int64 `json:"CountedTo,omitempty"`
	// Established is set once the group has read the topic for so long that its stop is worth an alarm.
	Established    bool            `json:"Established,omitempty"`
	AcknowledgedAt kafka.Timestamp `json:"AcknowledgedAt,omitempty"`
}

// Shown returns Records, or 0 if the count has aged out.
func (c *UnreadCount) Shown(now kafka.Timestamp) int64 {
	if int64(now-c.At) > UnreadShownFor.Milliseconds() {
		return 0
	}
	return c.Records
}

func (c *UnreadCount) size() int { return 200 + len(c.Group) + 24*len(c.CountedTo) }

// UnreadChange adds ranges to the counts. With Acknowledge, it instead resets the counts of the ranges' groups and topics,
// and the ranges are never counted.
type UnreadChange struct {
	Ranges      []UnreadRange   `json:"Ranges"`
	Acknowledge bool            `json:"Acknowledge,omitempty"`
	At          kafka.Timestamp `json:"At"` // set by the metadata leader
}

// UnreadRange is the offsets [From, To) of a partition, which expired before a group had committed them.
type UnreadRange struct {
	Group     string        `json:"Group"`
	StoredAs  kafka.TopicID `json:"StoredAs"`
	Partition int32         `json:"Partition"`
	From      int64         `json:"From"`
	To        int64         `json:"To"`
	// Established sets UnreadCount.Established. Such a range is empty.
	Established bool `json:"Established,omitempty"`
	// GroupDeleted removes all counts of Group. The other fields are zero.
	GroupDeleted bool `json:"GroupDeleted,omitempty"`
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

// Dropped returns how many counts were dropped for lack of room while they were shown. It is kept as the count of no group
// and no topic, and ages out like the others.
func (all ExpiredUnread) Dropped(now kafka.Timestamp) int64 {
	c := all.Get("", kafka.TopicID{})
	return c.Shown(now)
}

// With applies a change. No offset is counted twice, so a change may be repeated.
func (all ExpiredUnread) With(change UnreadChange) ExpiredUnread {
	next := slices.Clone(all)
	var copied *UnreadCount // the count whose map this change already owns
	for _, r := range change.Ranges {
		if r.GroupDeleted {
			next = slices.DeleteFunc(next, func(c UnreadCount) bool { return c.Group == r.Group && c.StoredAs != kafka.TopicID{} })
			copied = nil
			continue
		}
		i, found := next.find(r.Group, r.StoredAs)
		if !found {
			next, copied = slices.Insert(next, i, UnreadCount{Group: r.Group, StoredAs: r.StoredAs, At: change.At}), nil
		}
		c := &next[i]
		counted := c.CountedTo[r.Partition]
		switch added := r.To - max(r.From, counted); {
		case change.Acknowledge:
			c.Records, c.AcknowledgedAt = 0, change.At
		case r.Established:
			c.Established = true
		case added > 0:
			c.Records, c.At = c.Shown(change.At)+added, change.At
		}
		if r.To <= counted {
			continue
		}
		if copied != c {
			own := make(map[int32]int64, len(c.CountedTo)+1)
			maps.Copy(own, c.CountedTo)
			c.CountedTo, copied = own, c
		}
		c.CountedTo[r.Partition] = r.To
	}
	return next.bounded(change.At)
}

// bounded drops counts until the rest fits: first those that are not shown, and the oldest first.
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
		return cmp.Or(cmp.Compare(min(a.Shown(now), 1), min(b.Shown(now), 1)), cmp.Compare(max(a.At, a.AcknowledgedAt), max(b.At, b.AcknowledgedAt)))
	})
	keep := slices.Repeat([]bool{true}, len(all))
	var dropped int64
	for ; excess > 0; order = order[1:] {
		i, _ := all.find(order[0].Group, order[0].StoredAs)
		keep[i] = false
		excess -= order[0].size()
		dropped += min(order[0].Shown(now), 1)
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
