package replica

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/raftnode"
	"chronik/wal"
	"chronik/wal/segment"
)

const (
	// repairRest is the pause before a failed repair is tried again, with another peer.
	repairRest = time.Second
	// repairBytes is how much a repair requests at a time, in bytes.
	repairBytes = 1 << 20
)

// repairs is what the replica knows about damage in its segments. Every read verifies what it returns, so
// damaged data is never served. A damaged part is fetched from a peer and overwritten in place, since
// committed data is the same everywhere.
type repairs struct {
	damaged []*damaged
	running *repair
	tries   int
	retry   time.Duration        // on the monotonic clock
	asked   map[uint64]*question // by token
	indexes []index              // indexes that are being rebuilt
}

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

// segmentDamaged records damage, and has it repaired.
func (r *Replica) segmentDamaged(ctx actor.Context, m *message.SegmentDamaged) {
	if segment.IsManifest(m.Damage.File) {
		r.restoreManifest(ctx, m.Damage)
		return
	}
	i := slices.IndexFunc(r.log.segments, func(s segment.SegmentInfo) bool { return s.Has(m.Damage.File) })
	if i < 0 {
		return // retention or compaction has removed it meanwhile
	}
	if s := &r.log.segments[i]; path.Base(m.Damage.File) == s.TxnFile() {
		r.restoreTxns(ctx, s, m.Damage)
		return
	}
	r.mark(ctx, &r.log.segments[i], nil, m.Damage)
}

// restoreManifest writes a damaged manifest again, since the running node knows its content. A flush or copy
// under way does that, too.
func (r *Replica) restoreManifest(ctx actor.Context, damage *wal.CorruptionError) {
	if r.flush.busy || r.copy != nil || r.closing || len(r.log.segments) == 0 {
		return
	}
	r.o.Node.Env.Log.Error("corrupt manifest; rewriting it",
		"partition", r.o.Name, "file", damage.File, "error", damage.What)
	r.writeManifest(ctx, r.log.flushed.clone())
}

func (r *Replica) mark(ctx actor.Context, s *segment.SegmentInfo, from []wal.ReplicaID, damage *wal.CorruptionError) {
	lost := path.Base(damage.File) == s.File()
	for _, d := range r.repairs.damaged {
		if d.base == s.Base && d.generation == s.Generation {
			d.lost = d.lost || lost
			return
		}
	}
	r.o.Node.Env.Log.Error("corrupt segment; the affected records are not served",
		"partition", r.o.Name, "file", damage.File, "offset", damage.Offset, "error", damage.What)
	r.o.Node.Metrics.GetOrCreateCounter("chronik_segments_damaged_total").Inc()
	r.repairs.damaged = append(r.repairs.damaged, &damaged{base: s.Base, generation: s.Generation, from: from, lost: lost, compacted: s.Compacted})
	r.o.Node.Health.Conditions.Raise(health.DataCorrupt, health.Condition{Subject: r.damageSubject(s.Base, s.Generation),
		Problem: fmt.Sprintf("partition %s, offsets %d to %d: %v", r.o.Name, s.Base, s.NextOffset-1, damage),
		Advice: "start the partition's other replicas, which repair it; if there are none, stop the node and run " +
			"`chronik-server repair DIR`"})
	r.repairs.retry = 0
	r.startRepair(ctx)
}

func (r *Replica) damageSubject(base int64, generation uint32) string {
	return fmt.Sprintf("%s/%d-%d", r.o.Name, base, generation)
}

// forgetDamage removes segments from the damaged ones, and ends their conditions.
func (r *Replica) forgetDamage(which func(*damaged) bool) {
	for _, d := range r.repairs.damaged {
		if which(d) {
			r.o.Node.Health.Conditions.Clear(health.DataCorrupt, r.damageSubject(d.base, d.generation))
		}
	}
	r.repairs.damaged = slices.DeleteFunc(r.repairs.damaged, which)
}

// forgetRemovedDamage forgets the segments that retention, a copy or a deletion has removed.
func (r *Replica) forgetRemovedDamage() {
	removed := func(base int64, generation uint32) bool {
		return r.gone || !slices.ContainsFunc(r.log.segments, func(s segment.SegmentInfo) bool {
			return s.Base == base && s.Generation == generation
		})
	}
	r.forgetDamage(func(d *damaged) bool { return removed(d.base, d.generation) })
	r.forgetFailedTxns(func(x index) bool { return removed(x.base, x.generation) })
}

// sound removes a segment that verifies completely from the damaged ones.
func (r *Replica) sound(base int64, generation uint32) {
	r.forgetDamage(func(d *damaged) bool { return d.base == base && d.generation == generation && len(d.from) == 0 })
}

// outOfService reports whether most replicas have another content in a segment.
func (r *Replica) outOfService(s *segment.SegmentInfo) bool {
	for _, d := range r.repairs.damaged {
		if len(d.from) > 0 && d.base == s.Base && d.generation == s.Generation {
			return true
		}
	}
	return false
}

// withheld returns why this replica gives no segments to others, or "" if it does.
func (r *Replica) withheld() string {
	for i := range r.log.segments {
		if r.outOfService(&r.log.segments[i]) {
			return "a local segment is corrupt and awaiting repair"
		}
	}
	return ""
}

// repairing reports whether a repair needs ticks.
func (r *Replica) repairing() bool {
	return len(r.repairs.damaged) > 0 && len(r.sources(nil)) > 0
}

// sources returns the other voters that can be reached, or those of them that are in a list.
func (r *Replica) sources(of []wal.ReplicaID) (out []wal.ReplicaID) {
	for _, p := range r.g.Node().Peers() {
		if p.ID != r.self() && !p.Learner && r.o.Node.Link(p.ID) != nil && (of == nil || slices.Contains(of, p.ID)) {
			out = append(out, p.ID)
		}
	}
	slices.Sort(out)
	return out
}

// alone reports whether there is no other voter that could have what this replica has lost.
func (r *Replica) alone() bool {
	return !slices.ContainsFunc(r.g.Node().Peers(), func(p raftnode.Peer) bool { return p.ID != r.self() && !p.Learner })
}

// startRepair repairs the next damaged segment with the data of a peer. If no peer has the same segment, the
// damage may be in its index, which is rebuilt.
func (r *Replica) startRepair(ctx actor.Context) {
	x := &r.repairs
	now, monotonic := r.o.Node.Env.Clock.Now(), r.o.Node.Env.Clock.Monotonic()
	if x.running != nil || r.copy != nil || r.closing || monotonic < x.retry {
		return
	}
	r.forgetRemovedDamage()
	if len(x.damaged) == 0 {
		return
	}
	d := x.damaged[x.tries%len(x.damaged)]
	i := slices.IndexFunc(r.log.segments, func(s segment.SegmentInfo) bool { return s.Base == d.base && s.Generation == d.generation })
	from := r.sources(d.from)
	x.retry = monotonic + repairRest
	x.tries++
	idx := index{base: d.base, generation: d.generation}
	switch {
	case slices.Contains(x.indexes, idx):
		return
	case !d.lost && (d.compacted || r.alone()) && !now.Before(d.rebuildAt):
		d.rebuildAt = now.Add(rebuildRest)
		r.restoreIndex(ctx, idx)
		return
	case len(from) == 0:
		if !d.told {
			d.told = true
			r.o.Node.Env.Log.Error("cannot repair corrupt segment yet",
				"partition", r.o.Name, "segment", d.base, "error", "no other replica is reachable")
		}
		return
	case d.compacted:
		r.renew(ctx, d, now)
		return
	}
	s := r.log.segments[i]
	x.running = &repair{d: d, seg: s, from: from[x.tries/len(x.damaged)%len(from)], first: r.firstIndex(i), offset: s.Base}
	r.askRepair(ctx)
}

// firstIndex returns the index of a segment's first entry, according to the manifest, since the index file
// may be damaged.
func (r *Replica) firstIndex(i int) wal.Index {
	next := r.log.flushedTo.Index + 1
	for k := len(r.log.segments) - 1; k >= i; k-- {
		if s := &r.log.segments[k]; s.Compacted {
			next = s.FirstIndex
		} else {
			next -= wal.Index(s.Rows)
		}
	}
	return next
}

func (r *Replica) askRepair(ctx actor.Context) {
	x := r.repairs.running
	link := r.o.Node.Link(x.from)
	if link == nil {
		r.endRepair("disconnected from the peer")
		return
	}
	r.nextLookup++
	x.token, x.since = r.nextLookup, r.o.Node.Env.Clock.Now()
	ctx.Send(link, &message.SegmentRequest{Group: r.o.Group, Index: x.first + wal.Index(x.at), UpTo: x.first + wal.Index(x.seg.Rows) - 1, MaxBytes: repairBytes,
		Token: x.token, Holes: true, Repair: true})
}

// repairChunk handles a peer's response to a repair. It returns false if the message is for something else.
func (r *Replica) repairChunk(ctx actor.Context, m *message.SegmentChunk) bool {
	if r.compared(ctx, m) {
		return true
	}
	x := r.repairs.running
	if x == nil || m.Token != x.token {
		return false
	}
	x.token = 0
	switch {
	case m.Why != "":
		r.endRepair(m.Why)
		return true
	case m.Copied.Holes != nil || len(m.Copied.Entries) == 0:
		x.d.compacted = m.Copied.Holes != nil
		r.endRepair("the peer has no intact copy")
		return true
	}
	mend := segment.Mend{Group: r.o.Group, Base: x.seg.Base, Generation: x.seg.Generation, At: x.at, Pos: x.pos, Entries: m.Copied.Entries, Other: len(x.d.from) > 0}
	for i := range m.Copied.Entries {
		if why := x.accept(&m.Copied.Entries[i]); why != "" {
			r.endRepair(why)
			return true
		}
	}
	if x.at == x.seg.Rows && (x.pos != x.seg.Bytes || x.offset != x.seg.NextOffset) {
		r.endRepair(fmt.Sprintf("the peer's segment ends at offset %d after %d bytes", x.offset, x.pos))
		return true
	}
	r.nextLookup++
	x.token, x.since = r.nextLookup, r.o.Node.Env.Clock.Now()
	ctx.Send(r.o.Node.SegmentWriter, &message.MendSegment{Owner: ctx.Self(), Incarnation: r.o.Incarnation, Token: x.token, Mend: mend})
	return true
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

// segmentMended continues a repair, or ends it.
func (r *Replica) segmentMended(ctx actor.Context, m *message.SegmentMended) {
	x := r.repairs.running
	if m.Incarnation != r.o.Incarnation || x == nil || m.Token != x.token {
		return
	}
	x.token = 0
	switch {
	case m.Why != "":
		r.endRepair(m.Why)
	case x.at < x.seg.Rows:
		r.askRepair(ctx)
	default:
		r.o.Node.Env.Log.Info("repaired corrupt segment",
			"partition", r.o.Name, "segment", x.seg.Base, "peer", uint64(x.from.Registration()))
		r.o.Node.Metrics.GetOrCreateCounter("chronik_segments_repaired_total").Inc()
		r.forgetDamage(func(d *damaged) bool { return d == x.d })
		r.repairs.running, r.repairs.retry = nil, 0
		r.startRepair(ctx)
	}
}

func (r *Replica) endRepair(why string) {
	x := r.repairs.running
	r.o.Node.Env.Log.Warn("segment repair failed; will retry",
		"partition", r.o.Name, "segment", x.seg.Base, "peer", uint64(x.from.Registration()), "error", why)
	r.repairs.running = nil
}

// tickRepair continues with repairs that wait, and gives up on a silent peer.
func (r *Replica) tickRepair(ctx actor.Context) {
	if x := r.repairs.running; x != nil && r.now.Sub(x.since) > copyPatience {
		r.endRepair("no response")
	}
	if len(r.repairs.damaged) > 0 {
		r.startRepair(ctx)
	}
}

// scrubbed compares a segment that verifies with those of the peers. Compacted ones may differ.
func (r *Replica) scrubbed(ctx actor.Context, m *message.SegmentScrubbed) {
	r.sound(m.Segment.Base, m.Segment.Generation)
	if !m.Segment.Sealed || m.Segment.Compacted || r.cfg.Compact || r.closing {
		return
	}
	q := &comparison{seg: m.Segment, digest: m.Digest, others: map[uint32][]wal.ReplicaID{}}
	if len(r.repairs.asked) > maxAsked || r.repairs.asked == nil {
		r.repairs.asked = map[uint64]*question{}
	}
	for _, p := range r.sources(nil) {
		r.nextLookup++
		r.repairs.asked[r.nextLookup] = &question{q, p}
		ctx.Send(r.o.Node.Link(p), &message.SegmentRequest{Group: r.o.Group, Token: r.nextLookup, MaxBytes: 1, Digest: true, Base: m.Segment.Base})
	}
}

// compared handles a peer's checksum. It returns false if none was requested.
func (r *Replica) compared(ctx actor.Context, m *message.SegmentChunk) bool {
	q := r.repairs.asked[m.Token]
	if q == nil {
		return false
	}
	delete(r.repairs.asked, m.Token)
	from := q.of
	d := m.Digest
	if d == nil || d.Rows == 0 || d.Rows == q.seg.Rows && d.CRC == q.digest {
		return true
	}
	q.others[d.CRC] = append(q.others[d.CRC], from)
	voters := len(r.conf.GetVoters())
	if with := q.others[d.CRC]; len(with) > voters/2 {
		for i := range r.log.segments {
			if s := &r.log.segments[i]; s.Base == q.seg.Base && s.Generation == q.seg.Generation {
				r.mark(ctx, s, slices.Clone(with), &wal.CorruptionError{File: s.File(), What: fmt.Sprintf(
					"checksums are valid, but the content differs from the replicas on nodes %v", with)})
			}
		}
		return true
	}
	r.o.Node.Env.Log.Error("segment differs between replicas",
		"partition", r.o.Name, "file", q.seg.File(), "peer", uint64(from.Registration()))
	return true
}

// giveForRepair has the segment reader answer a peer that repairs a segment. Everything that the peer can ask
// for is committed.
func (r *Replica) giveForRepair(ctx actor.Context, m *message.SegmentRequest, link *actor.PID) {
	why := r.withheld()
	if m.UpTo > r.log.flushedTo.Index { // the peer has flushed more than this replica
		r.flush.upTo = max(r.flush.upTo, min(m.UpTo, r.pos.Index))
		r.maybeFlush(ctx)
		why = "the requested entries are not flushed to segments yet"
	}
	if why != "" {
		ctx.Send(link, &message.SegmentChunk{Group: m.Group, Token: m.Token, Why: why})
		return
	}
	ctx.Send(r.o.Node.SegmentReader, &message.ReadEntries{Request: m, To: link, Throttled: r.throttled(r.cfg.LeaderThrottled)})
}
