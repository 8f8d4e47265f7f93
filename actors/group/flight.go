package group

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/must"
)

// The flight recorder keeps the reasons for a group's last rebalances, for groups of any protocol. It is
// held in memory and bounded. Clients ask for it with a tagged field in ConsumerGroupDescribe, which
// official clients neither send nor read. Each record of a group's metadata also has the last episodes in a
// header, for the next coordinator; nothing else reads this header.

const (
	maxEpisodes = 64
	maxAlso     = 8
	maxReason   = 300
	noteHeader  = "chronik.why"
	// Bounds of what is stored in a header.
	maxNoted     = 8
	maxNotedAlso = 3
)

// Values of Episode.TookMs that are not durations: the rebalance is under way, or it ended while the
// coordinator changed.
const (
	underWay    = -1
	unknownTook = -2
)

// recorder keeps the last episodes; the newest may be under way.
type recorder struct {
	since    time.Time
	cause    string // why the input that is being handled may cause a rebalance
	deciding string // why the group's epoch is raised by the decision that is being stored
	episodes []message.Episode
	dropped  int
}

// note returns the header of a record of the group's metadata: the last episodes, including the one that
// begins with this record. It is nil if there are none.
func (r *recorder) note(now time.Time, groupType string) []byte {
	last := append([]message.Episode{}, r.episodes...)
	switch open := r.open(); {
	case r.deciding == "":
	case open == nil:
		last = append(last, message.Episode{Began: now, TookMs: underWay, Why: r.deciding, Type: groupType})
	default:
		e := &last[len(last)-1]
		e.Also = append(slices.Clone(e.Also), r.deciding)
	}
	if len(last) == 0 {
		return nil
	}
	last = last[max(0, len(last)-maxNoted):]
	for i := range last {
		e := &last[i]
		e.Began = e.Began.UTC()
		if n := len(e.Also) - maxNotedAlso; n > 0 {
			e.Also, e.Left = e.Also[:maxNotedAlso:maxNotedAlso], e.Left+n
		}
	}
	return must.JSON(last)
}

func noteHeaders(note []byte) []batch.RecordHeader {
	if note == nil {
		return nil
	}
	return []batch.RecordHeader{{Key: noteHeader, Value: note}}
}

// recall restores the episodes from a record's header while the log is loaded. An unreadable header is
// ignored.
func (r *recorder) recall(note []byte) {
	var last []message.Episode
	if json.Unmarshal(note, &last) == nil && len(last) <= maxNoted {
		r.episodes = last
	}
}

// notable reports whether a record is a group's own metadata, of any protocol.
func notable(key []byte) bool {
	kind := binary.BigEndian.Uint16(key)
	return kind == groupKeyVersion || kind == uint16(consumer.KindGroup) || kind == uint16(share.KindGroup) || kind == uint16(streams.KindGroup)
}

func (r *recorder) open() *message.Episode {
	if n := len(r.episodes); n > 0 && r.episodes[n-1].TookMs == underWay {
		return &r.episodes[n-1]
	}
	return nil
}

// because records why the current input may cause a rebalance. Only the first reason is kept.
func (r *recorder) because(format string, args ...any) {
	if r.cause == "" {
		text := fmt.Sprintf(format, args...)
		r.cause = text[:min(len(text), maxReason)]
	}
}

// rebalanceBegins starts an episode, or adds the reason to the one under way, which it prolongs.
func (r *recorder) rebalanceBegins(now time.Time, groupType string) {
	why := r.cause
	if r.cause = ""; why == "" {
		why = "unknown"
	}
	if e := r.open(); e != nil {
		if len(e.Also) < maxAlso {
			e.Also = append(e.Also, why)
		} else {
			e.Left++
		}
		return
	}
	if len(r.episodes) == maxEpisodes {
		r.episodes = append(r.episodes[:0], r.episodes[1:]...)
		r.dropped++
	}
	r.episodes = append(r.episodes, message.Episode{Began: now, TookMs: underWay, Why: why, Type: groupType})
}

// rebalanceEnds closes the episode under way: all members have their assignments, or nobody is left.
func (r *recorder) rebalanceEnds(now time.Time, groupType string, epoch int32, members int) {
	if e := r.open(); e != nil {
		e.TookMs, e.Epoch, e.Members, e.Type = now.Sub(e.Began).Milliseconds(), epoch, members, groupType
	}
}

// report returns the flight record of a group, as clients get it.
func (r *recorder) report(id string, k kind) []byte {
	s, waiting := k.status(), k.waitingFor()
	if len(waiting) > maxAlso {
		waiting = append(waiting[:maxAlso:maxAlso], fmt.Sprintf("and %d more", len(waiting)-maxAlso))
	}
	f := message.Flight{Group: id, Type: k.name(), State: s.state, Epoch: s.epoch, Since: r.since.UTC(),
		Waiting: waiting, Episodes: append([]message.Episode{}, r.episodes...), Dropped: r.dropped}
	for i := range f.Episodes {
		f.Episodes[i].Began = f.Episodes[i].Began.UTC()
	}
	return must.JSON(f)
}
