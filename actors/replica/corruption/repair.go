package corruption

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// repairRest is the pause before a failed repair is tried again, with another peer.
	repairRest = time.Second
	// repairBytes is how much a repair requests at a time, in bytes.
	repairBytes = 1 << 20
	// responseTimeout is how long a repair waits for a peer or the segment writer.
	responseTimeout = 10 * time.Second
)

// Options say whose segments a Tracker looks after.
type Options struct {
	Node        *actors.Node
	Group       wal.GroupID
	Name        string
	Incarnation uint64
	// Tokens counts the replica's requests. Peers answer repairs and copies with the same message.
	Tokens *uint64
}

// View is the replica's state at the time of a call.
type View struct {
	Segments         []segment.SegmentInfo
	FlushedTo        wal.Index       // the last entry in Segments
	Others           []wal.ReplicaID // the other voters
	Voters           int             // the size of the applied configuration
	Copying, Closing bool
}

// Tracker is what the replica knows about damage in its segments. Every read verifies what it returns, so
// damaged data is never served. A damaged part is fetched from a peer and overwritten in place, since
// committed data is the same everywhere.
type Tracker struct {
	o       Options
	damaged []*damaged
	running *repair
	tries   int
	retry   time.Duration        // on the monotonic clock
	asked   map[uint64]*question // by token
	indexes []index              // indexes that are being rebuilt
}

// New returns a tracker that knows of no damage.
func New(o Options) *Tracker { return &Tracker{o: o} }

// Unused reports whether the tracker is as good as a new one.
func (t *Tracker) Unused() bool { return t.tries+len(t.damaged)+len(t.asked)+len(t.indexes) == 0 }

// Any reports whether a segment is damaged. t may be nil.
func (t *Tracker) Any() bool { return t != nil && len(t.damaged) > 0 }

// question is a request for a peer's checksum.
type question struct {
	*comparison
	of wal.ReplicaID
}

// maxAsked limits the questions under way. A missing response does no harm, since the next pass asks again.
const maxAsked = 64

// damaged is a damaged segment.
type damaged struct {
	base       int64
	generation uint32
	// from is set if the segment verifies, but most replicas have another one. They are the ones in from, and
	// have the right content. Nothing of the segment is served.
	from []wal.ReplicaID
	told bool // it was logged that it cannot be repaired now
	lost bool // a batch does not verify, so that the index cannot be rebuilt
	// compacted is set when the segment was compacted here or at the peer that was asked: then no peer
	// has the same bytes.
	compacted bool
	rebuildAt time.Time // when its index may be rebuilt again
	renewAt   time.Time // when all segments may be copied anew for it
}

// repair is the repair under way.
type repair struct {
	d               *damaged
	seg             segment.SegmentInfo
	from            wal.ReplicaID
	first           wal.Index
	at, pos, offset int64 // the next row, its position in the file, and its offset
	token           uint64
	since           time.Time
}

// comparison compares a segment's checksum with those of the peers.
type comparison struct {
	seg    segment.SegmentInfo
	digest uint32
	others map[uint32][]wal.ReplicaID
}

// Damaged records damage in a segment's files. It reports whether Start is due.
func (t *Tracker) Damaged(ctx actor.Context, v View, damage *wal.CorruptionError) bool {
	i := slices.IndexFunc(v.Segments, func(s segment.SegmentInfo) bool { return s.Has(damage.File) })
	if i < 0 {
		return false // retention or compaction has removed it meanwhile
	}
	if s := &v.Segments[i]; path.Base(damage.File) == s.TxnFile() {
		t.restoreTxns(ctx, v, s, damage)
		return false
	}
	return t.mark(&v.Segments[i], nil, damage)
}

func (t *Tracker) mark(s *segment.SegmentInfo, from []wal.ReplicaID, damage *wal.CorruptionError) (added bool) {
	lost := path.Base(damage.File) == s.File()
	for _, d := range t.damaged {
		if d.base == s.Base && d.generation == s.Generation {
			d.lost = d.lost || lost
			return false
		}
	}
	t.o.Node.Env.Log.Error("corrupt segment; the affected records are not served",
		"partition", t.o.Name, "file", damage.File, "offset", damage.Offset, "error", damage.What)
	t.o.Node.Metrics.GetOrCreateCounter("chronik_segments_damaged_total").Inc()
	t.damaged = append(t.damaged, &damaged{base: s.Base, generation: s.Generation, from: from, lost: lost, compacted: s.Compacted})
	t.o.Node.Health.Conditions.Raise(health.DataCorrupt, health.Condition{Subject: t.damageSubject(s.Base, s.Generation),
		Problem: fmt.Sprintf("partition %s, within offsets %d to %d: %v", t.o.Name, s.Base, s.NextOffset-1, damage),
	}.Advise("start the partition's other replicas, which repair it; if there are none, stop the node and run %s",
		remedy.PreviewRepair.With(t.o.Node.DataDir)))
	t.retry = 0
	return true
}

func (t *Tracker) damageSubject(base int64, generation uint32) string {
	return fmt.Sprintf("%s/%d-%d", t.o.Name, base, generation)
}

// forgetDamage removes segments from the damaged ones, and ends their conditions.
func (t *Tracker) forgetDamage(which func(*damaged) bool) {
	for _, d := range t.damaged {
		if which(d) {
			t.o.Node.Health.Conditions.Clear(health.DataCorrupt, t.damageSubject(d.base, d.generation))
		}
	}
	t.damaged = slices.DeleteFunc(t.damaged, which)
}

// ForgetRemoved forgets the segments that retention, a copy or a deletion has removed.
func (t *Tracker) ForgetRemoved(left []segment.SegmentInfo) {
	removed := func(base int64, generation uint32) bool {
		return !slices.ContainsFunc(left, func(s segment.SegmentInfo) bool {
			return s.Base == base && s.Generation == generation
		})
	}
	t.forgetDamage(func(d *damaged) bool { return removed(d.base, d.generation) })
	t.forgetFailedTxns(func(x index) bool { return removed(x.base, x.generation) })
}

// Sound removes a segment that verifies completely from the damaged ones.
func (t *Tracker) Sound(base int64, generation uint32) {
	t.forgetDamage(func(d *damaged) bool { return d.base == base && d.generation == generation && len(d.from) == 0 })
}

// OutOfService reports whether most replicas have another content in a segment. t may be nil.
func (t *Tracker) OutOfService(s *segment.SegmentInfo) bool {
	return t != nil && slices.ContainsFunc(t.damaged, func(d *damaged) bool {
		return len(d.from) > 0 && d.base == s.Base && d.generation == s.Generation
	})
}

// Withheld returns why this replica gives no segments to others, or "" if it does. t may be nil.
func (t *Tracker) Withheld(segments []segment.SegmentInfo) string {
	for i := range segments {
		if t.OutOfService(&segments[i]) {
			return "a local segment is corrupt and awaiting repair"
		}
	}
	return ""
}

// Repairing reports whether a repair needs ticks.
func (t *Tracker) Repairing(v View) bool {
	return len(t.damaged) > 0 && len(t.sources(v, nil)) > 0
}

// sources returns the other voters that can be reached, or those of them that are in a list.
func (t *Tracker) sources(v View, of []wal.ReplicaID) (out []wal.ReplicaID) {
	for _, p := range v.Others {
		if t.o.Node.Link(p) != nil && (of == nil || slices.Contains(of, p)) {
			out = append(out, p)
		}
	}
	slices.Sort(out)
	return out
}

// Start repairs the next damaged segment with the data of a peer. If no peer has the same segment, the
// damage may be in its index, which is rebuilt. It returns true if all segments are to be copied anew.
func (t *Tracker) Start(ctx actor.Context, v View) (renew bool) {
	now, monotonic := t.o.Node.Env.Clock.Now(), t.o.Node.Env.Clock.Monotonic()
	if t.running != nil || v.Copying || v.Closing || monotonic < t.retry {
		return false
	}
	t.ForgetRemoved(v.Segments)
	if len(t.damaged) == 0 {
		return false
	}
	d := t.damaged[t.tries%len(t.damaged)]
	i := slices.IndexFunc(v.Segments, func(s segment.SegmentInfo) bool { return s.Base == d.base && s.Generation == d.generation })
	from := t.sources(v, d.from)
	t.retry = monotonic + repairRest
	t.tries++
	idx := index{base: d.base, generation: d.generation}
	switch {
	case slices.Contains(t.indexes, idx):
		return false
	case !d.lost && (d.compacted || len(v.Others) == 0) && !now.Before(d.rebuildAt):
		d.rebuildAt = now.Add(rebuildRest)
		t.restoreIndex(ctx, v, idx)
		return false
	case len(from) == 0:
		if !d.told {
			d.told = true
			t.o.Node.Env.Log.Error("cannot repair corrupt segment yet",
				"partition", t.o.Name, "segment", d.base, "error", "no other replica is reachable")
		}
		return false
	case d.compacted:
		return !now.Before(d.renewAt)
	}
	s := v.Segments[i]
	t.running = &repair{d: d, seg: s, from: from[t.tries/len(t.damaged)%len(from)], first: v.firstIndex(i), offset: s.Base}
	t.askRepair(ctx)
	return false
}

// firstIndex returns the index of a segment's first entry, according to the manifest, since the index file
// may be damaged.
func (v View) firstIndex(i int) wal.Index {
	next := v.FlushedTo + 1
	for k := len(v.Segments) - 1; k >= i; k-- {
		if s := &v.Segments[k]; s.Compacted {
			next = s.FirstIndex
		} else {
			next -= wal.Index(s.Rows)
		}
	}
	return next
}

func (t *Tracker) askRepair(ctx actor.Context) {
	x := t.running
	link := t.o.Node.Link(x.from)
	if link == nil {
		t.endRepair("disconnected from the peer")
		return
	}
	*t.o.Tokens++
	x.token, x.since = *t.o.Tokens, t.o.Node.Env.Clock.Now()
	ctx.Send(link, &message.SegmentRequest{Group: t.o.Group, Index: x.first + wal.Index(x.at), UpTo: x.first + wal.Index(x.seg.Rows) - 1, MaxBytes: repairBytes,
		Token: x.token, Holes: true, Repair: true})
}

// Chunk handles a peer's response, if that is for the tracker. It reports whether Start is due.
func (t *Tracker) Chunk(ctx actor.Context, v View, m *message.SegmentChunk) bool {
	if q := t.asked[m.Token]; q != nil {
		delete(t.asked, m.Token)
		return t.compared(v, q, m)
	}
	if x := t.running; x != nil && m.Token == x.token {
		if why := t.mend(ctx, x, m); why != "" {
			t.endRepair(why)
		}
	}
	return false
}

// mend has a peer's entries written. It returns what is wrong with them, or "".
func (t *Tracker) mend(ctx actor.Context, x *repair, m *message.SegmentChunk) string {
	switch {
	case m.Why != "":
		return m.Why
	case m.Copied.Holes != nil || len(m.Copied.Entries) == 0:
		x.d.compacted = m.Copied.Holes != nil
		return "the peer has no intact copy"
	}
	mend := segment.Mend{Group: t.o.Group, Base: x.seg.Base, Generation: x.seg.Generation, At: x.at, Pos: x.pos, Entries: m.Copied.Entries, Other: len(x.d.from) > 0}
	for i := range m.Copied.Entries {
		if why := x.accept(&m.Copied.Entries[i]); why != "" {
			return why
		}
	}
	if x.at == x.seg.Rows && (x.pos != x.seg.Bytes || x.offset != x.seg.NextOffset) {
		return fmt.Sprintf("the peer's segment ends at offset %d after %d bytes", x.offset, x.pos)
	}
	*t.o.Tokens++
	x.token, x.since = *t.o.Tokens, t.o.Node.Env.Clock.Now()
	ctx.Send(t.o.Node.SegmentWriter, &message.MendSegment{Owner: ctx.Self(), Incarnation: t.o.Incarnation, Token: x.token, Mend: mend})
	return ""
}

// accept checks that an entry is the next one, and undamaged. It returns what is wrong, or "".
func (x *repair) accept(e *segment.SegmentEntry) string {
	if want := x.first + wal.Index(x.at); e.Index != want || x.at >= x.seg.Rows {
		return fmt.Sprintf("received entry %d, expected %d", e.Index, want)
	}
	x.at++
	if e.BaseOffset < 0 {
		return ""
	}
	h, ok := batch.ParseHeader(e.Data)
	if !ok || int64(h.BaseOffset) != e.BaseOffset || int64(h.LastOffset()) != e.LastOffset || e.BaseOffset != x.offset || batch.Checksum(e.Data) != h.CRC {
		return fmt.Sprintf("checksum mismatch in the batch of entry %d", e.Index)
	}
	x.pos, x.offset = x.pos+int64(len(e.Data)), e.LastOffset+1
	return ""
}

// Mended continues a repair, or ends it. It reports whether Start is due.
func (t *Tracker) Mended(ctx actor.Context, m *message.SegmentMended) bool {
	x := t.running
	if m.Incarnation != t.o.Incarnation || x == nil || m.Token != x.token {
		return false
	}
	x.token = 0
	switch {
	case m.Why != "":
		t.endRepair(m.Why)
	case x.at < x.seg.Rows:
		t.askRepair(ctx)
	default:
		t.o.Node.Env.Log.Info("repaired corrupt segment",
			"partition", t.o.Name, "segment", x.seg.Base, "peer", uint64(x.from.Registration()))
		t.o.Node.Metrics.GetOrCreateCounter("chronik_segments_repaired_total").Inc()
		t.forgetDamage(func(d *damaged) bool { return d == x.d })
		t.running, t.retry = nil, 0
		return true
	}
	return false
}

func (t *Tracker) endRepair(why string) {
	x := t.running
	t.o.Node.Env.Log.Warn("segment repair failed; will retry",
		"partition", t.o.Name, "segment", x.seg.Base, "peer", uint64(x.from.Registration()), "error", why)
	t.running = nil
}

// Tick gives up on a silent peer. It reports whether Start is due.
func (t *Tracker) Tick(now time.Time) bool {
	if t.running != nil && now.Sub(t.running.since) > responseTimeout {
		t.endRepair("no response")
	}
	return t.Any()
}

// RenewNotBefore keeps Start from asking for a renewal until then.
func (t *Tracker) RenewNotBefore(at time.Time) {
	for _, d := range t.damaged {
		d.renewAt = at
	}
}

// Compare compares a segment that verifies with those of the peers. Compacted ones may differ.
func (t *Tracker) Compare(ctx actor.Context, v View, m *message.SegmentScrubbed) {
	if !m.Segment.Sealed || m.Segment.Compacted || v.Closing {
		return
	}
	q := &comparison{seg: m.Segment, digest: m.Digest, others: map[uint32][]wal.ReplicaID{}}
	if len(t.asked) > maxAsked || t.asked == nil {
		t.asked = map[uint64]*question{}
	}
	for _, p := range t.sources(v, nil) {
		*t.o.Tokens++
		t.asked[*t.o.Tokens] = &question{q, p}
		ctx.Send(t.o.Node.Link(p), &message.SegmentRequest{Group: t.o.Group, Token: *t.o.Tokens, MaxBytes: 1, Digest: true, Base: m.Segment.Base})
	}
}

// compared handles a peer's checksum. It reports whether the segment is now known to be damaged.
func (t *Tracker) compared(v View, q *question, m *message.SegmentChunk) bool {
	from := q.of
	d := m.Digest
	if d == nil || d.Rows == 0 || d.Rows == q.seg.Rows && d.CRC == q.digest {
		return false
	}
	q.others[d.CRC] = append(q.others[d.CRC], from)
	if with := q.others[d.CRC]; len(with) > v.Voters/2 {
		for i := range v.Segments {
			if s := &v.Segments[i]; s.Base == q.seg.Base && s.Generation == q.seg.Generation {
				return t.mark(s, slices.Clone(with), &wal.CorruptionError{File: s.File(), What: fmt.Sprintf(
					"checksums are valid, but the content differs from the replicas on nodes %v", with)})
			}
		}
		return false
	}
	t.o.Node.Env.Log.Error("segment differs between replicas",
		"partition", t.o.Name, "file", q.seg.File(), "peer", uint64(from.Registration()))
	return false
}
