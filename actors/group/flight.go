package group

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/actors/group/streams"
	"chronik/protocol/batch"
	"chronik/protocol/extension"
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

// Flight is what a coordinator remembers of a group's rebalances.
type Flight struct {
	Group    string    `json:"group" yaml:"group"`
	Type     string    `json:"type" yaml:"type"`
	State    string    `json:"state" yaml:"state"`
	Epoch    int32     `json:"epoch" yaml:"epoch"` // or generation
	Since    time.Time `json:"since" yaml:"since"` // when this coordinator took the group over
	Waiting  []string  `json:"waiting,omitempty" yaml:"waiting,omitempty"`
	Episodes []Episode `json:"rebalances" yaml:"rebalances"` // oldest first
	Dropped  int       `json:"dropped,omitempty" yaml:"dropped,omitempty"`
}

// Episode is one rebalance.
type Episode struct {
	Began time.Time `json:"began" yaml:"began"`
	// TookMs is -1 while the rebalance is under way, and -2 if the coordinator changed meanwhile, so that
	// the time is unknown.
	TookMs  int64    `json:"took_ms" yaml:"took_ms"`
	Epoch   int32    `json:"epoch" yaml:"epoch"`
	Members int      `json:"members" yaml:"members"`
	Type    string   `json:"type" yaml:"type"`
	Why     string   `json:"why" yaml:"why"`
	Also    []string `json:"also,omitempty" yaml:"also,omitempty"` // what happened meanwhile and prolonged it
	Left    int      `json:"left_out,omitempty" yaml:"left_out,omitempty"`
}

// recorder keeps the last episodes; the newest may be under way.
type recorder struct {
	since    time.Time
	cause    string // why the input that is being handled may cause a rebalance
	deciding string // why the group's epoch is raised by the decision that is being stored
	episodes []Episode
	dropped  int
}

// note returns the header of a record of the group's metadata: the last episodes, including the one that
// begins with this record. It is nil if there are none.
func (g *machine) note() []byte {
	r := &g.flight
	last := append([]Episode{}, r.episodes...)
	switch open := r.open(); {
	case r.deciding == "":
	case open == nil:
		last = append(last, Episode{Began: g.now, TookMs: underWay, Why: r.deciding, Type: g.groupType()})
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
	b, err := json.Marshal(last)
	if err != nil {
		panic("BUG: a note does not encode: " + err.Error())
	}
	return b
}

func noteHeaders(note []byte) []batch.RecordHeader {
	if note == nil {
		return nil
	}
	return []batch.RecordHeader{{Key: noteHeader, Value: note}}
}

// recall restores the episodes from a record's header while the log is loaded. An unreadable header is
// ignored.
func (g *machine) recall(note []byte) {
	var last []Episode
	if json.Unmarshal(note, &last) == nil && len(last) <= maxNoted {
		g.flight.episodes = last
	}
}

// recalled closes an episode that was under way when the coordinator changed, unless a consumer, share or
// streams group is still rebalancing.
func (g *machine) recalled() {
	e := g.flight.open()
	switch epoch, members, done := g.settled(); {
	case e == nil:
	case done:
		e.TookMs, e.Epoch, e.Members = unknownTook, epoch, members
	case g.groupType() != typeClassic:
	case g.state == stable && g.stamp.After(e.Began):
		e.TookMs, e.Epoch, e.Members = g.stamp.Sub(e.Began).Milliseconds(), g.generation, len(g.members)
	default:
		e.TookMs = unknownTook
	}
}

// settled returns the epoch and the number of members of a consumer, share or streams group. done reports
// whether all members have their target assignments, or nobody is left.
func (g *machine) settled() (epoch int32, members int, done bool) {
	switch {
	case g.modern != nil:
		s := g.modern.State()
		return g.modern.Epoch, len(g.modern.Members), s == consumer.StateStable || s == consumer.StateEmpty
	case g.shared != nil:
		return g.shared.Epoch, len(g.shared.Members), g.shared.Settled()
	case g.streams != nil:
		s := g.streams.StateName()
		return g.streams.Epoch, len(g.streams.Members), s == streams.StateStable || s == streams.StateEmpty
	}
	return 0, 0, false
}

// notable reports whether a record is a group's own metadata, of any protocol.
func notable(key []byte) bool {
	kind := binary.BigEndian.Uint16(key)
	return kind == groupKeyVersion || kind == uint16(consumer.KindGroup) || kind == uint16(share.KindGroup) || kind == uint16(streams.KindGroup)
}

func (r *recorder) open() *Episode {
	if n := len(r.episodes); n > 0 && r.episodes[n-1].TookMs == underWay {
		return &r.episodes[n-1]
	}
	return nil
}

// because records why the current input may cause a rebalance. Only the first reason is kept.
func (g *machine) because(format string, args ...any) {
	if g.flight.cause == "" {
		text := fmt.Sprintf(format, args...)
		g.flight.cause = text[:min(len(text), maxReason)]
	}
}

// rebalanceBegins starts an episode, or adds the reason to the one under way, which it prolongs.
func (g *machine) rebalanceBegins() {
	r := &g.flight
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
	r.episodes = append(r.episodes, Episode{Began: g.now, TookMs: underWay, Why: why, Type: g.groupType()})
}

// rebalanceEnds closes the episode under way: all members have their assignments, or nobody is left.
func (g *machine) rebalanceEnds(epoch int32, members int) {
	if e := g.flight.open(); e != nil {
		e.TookMs, e.Epoch, e.Members, e.Type = g.now.Sub(e.Began).Milliseconds(), epoch, members, g.groupType()
	}
}

// step records what a decision did to a consumer, share or streams group.
func (g *machine) step(why string) {
	if why != "" {
		g.flight.cause = ""
		g.because("%s", why)
		g.rebalanceBegins()
	}
	if epoch, members, done := g.settled(); done {
		g.rebalanceEnds(epoch, members)
	}
}

// waitingFor describes the members for which a rebalance under way waits.
func (g *machine) waitingFor() (out []string) {
	if g.modern != nil {
		for _, id := range g.modern.IDs() {
			if m := g.modern.Members[id]; !m.Reconciled(g.modern.TargetEpoch) {
				out = append(out, fmt.Sprintf("%s: epoch %d of %d, %s", consumerName(m), m.Epoch, g.modern.TargetEpoch, m.State))
			}
		}
	}
	if g.shared != nil {
		for _, id := range g.shared.IDs() {
			if m := g.shared.Members[id]; m.Epoch != g.shared.Epoch {
				out = append(out, fmt.Sprintf("%v: epoch %d of %d", m, m.Epoch, g.shared.Epoch))
			}
		}
	}
	out = append(out, g.streamersAwaited()...)
	for _, m := range g.members {
		switch {
		case g.state == preparing && m.join == nil:
			out = append(out, m.String()+" has not rejoined")
		case g.state == completing && g.unsynced[m.id]:
			out = append(out, m.String()+" has not sent SyncGroup")
		}
	}
	if len(out) > maxAlso {
		out = append(out[:maxAlso:maxAlso], fmt.Sprintf("and %d more", len(out)-maxAlso))
	}
	return out
}

func (m *member) String() string {
	if m.static() {
		return fmt.Sprintf("member %s (%s, static %s)", m.id, m.clientID, *m.instance)
	}
	return fmt.Sprintf("member %s (%s)", m.id, m.clientID)
}

// attachFlight adds the flight record to a response if the request asks for it.
func (g *machine) attachFlight(req *kmsg.ConsumerGroupDescribeRequest, x *kmsg.ConsumerGroupDescribeResponseGroup) {
	if !extension.GroupWhy.In(req) || g.state == dead || g.absent() {
		return
	}
	f := Flight{Group: g.id, Type: g.groupType(), State: g.stateName(), Epoch: g.generation, Since: g.flight.since.UTC(),
		Waiting: g.waitingFor(), Episodes: append([]Episode{}, g.flight.episodes...), Dropped: g.flight.dropped}
	if f.Type != typeClassic {
		f.Epoch, _, _ = g.settled()
	}
	for i := range f.Episodes {
		f.Episodes[i].Began = f.Episodes[i].Began.UTC()
	}
	b, err := json.Marshal(f)
	if err != nil {
		panic("BUG: a flight does not encode: " + err.Error())
	}
	x.UnknownTags.Set(extension.GroupWhy.Tag, b)
}
