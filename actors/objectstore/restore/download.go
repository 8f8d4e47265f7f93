package restore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/replica"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// firstIndex is the Raft index at which a restored log begins. It is above 1, so that a replica that copies the log
// from a peer is told at which offset it begins.
const firstIndex = 2

// partPieces is the maximum number of pieces in a part, so that progress is persisted regularly.
const partPieces = 64

// noProducer is an id that no producer gets.
const noProducer = math.MaxInt64

// storedLog is a partition in a restore point.
type storedLog struct {
	checkpoint []byte
	tiered     []remote.Object
	pieces     []remote.Object
	// committing holds the producers whose commit was decided as of the point. taken is the point's time.
	committing map[kafka.ProducerID]bool
	taken      kafka.Timestamp
}

func (l *storedLog) bytes() (n int64) {
	for i := range l.pieces {
		n += l.pieces[i].Bytes
	}
	return n
}

// download turns a stored log into the segments of one replica, part by part. Its entries and segments depend only on
// the log and the seed, so they are the same on all replicas. It has one owner at a time: the restorer, or its job.
type download struct {
	birth wal.Birth
	seed  *cluster.Seed
	log   *storedLog
	open  opener
	index *remote.Index // cached index of a large piece, which spans several parts
	// indexed is the number of that piece.
	indexed int
	ahead   *objectstore.ReadAhead // nil until the first part, and after stop
	readers int                    // how many downloads run on the node
}

type opener func(url string) (objectstore.Store, error)

// part is an append for the segment writer, and the position after it. Hold is false only in the last part. It is
// unrelated to the parts of a restore point.
type part struct {
	segment.SegmentAppend
	position
	seed  *cluster.Seed
	holes bool
}

// next downloads the part that follows a position. It blocks.
func (d *download) next(ctx context.Context, from position) (*part, error) {
	p := &part{position: from, seed: d.seed}
	p.Group = d.birth.Group
	p.Name = d.birth.Name
	p.Hold = true
	if from.Last.Index == 0 {
		first, err := d.check()
		if err != nil {
			return nil, err
		}
		p.Restart = true
		p.Offset = first
		p.Last = wal.Position{Index: firstIndex - 1, Term: 1}
		p.addEmpty(false)
	}
	if d.ahead == nil {
		d.plan(p.Piece)
	}
	d.ahead.Readers, p.NextOffset = d.readers, p.Offset
	pieces := d.log.pieces
	p.holes = p.Piece < len(pieces) && d.hasHoles(&pieces[p.Piece])
	for p.Piece < min(len(pieces), from.Piece+partPieces) && d.hasHoles(&pieces[p.Piece]) == p.holes {
		if p.Bytes > from.Bytes && p.Bytes-from.Bytes+pieces[p.Piece].Bytes > remote.ChunkSize {
			break
		}
		if err := d.readChunk(ctx, p); err != nil {
			d.stop()
			return nil, err
		}
	}
	if p.Piece == len(pieces) && !p.holes {
		return p, d.finish(p)
	}
	if p.holes {
		p.Holes = &segment.Holes{Last: p.Last, NextOffset: p.Offset}
	}
	p.Checkpoint = p.encode()
	return p, nil
}

// plan sets up read-ahead for the pieces starting at index from.
func (d *download) plan(from int) {
	d.ahead = &objectstore.ReadAhead{}
	for _, o := range d.log.pieces[min(from, len(d.log.pieces)):] {
		o.Store = cmp.Or(o.Store, d.seed.Source)
		if !d.lost(o.Base, o.Next) {
			planReads(d.ahead, d.open, &o)
		}
	}
}

// planReads registers the byte ranges of a piece for read-ahead.
func planReads(ahead *objectstore.ReadAhead, open opener, o *remote.Object) {
	if store, err := open(o.Store); err == nil { // the read reports the error
		for at, n := range o.ScanRanges() {
			ahead.Plan(store, o.Store, o.Key, at, n)
		}
	}
}

// stop ends read-ahead and discards its buffers.
func (d *download) stop() {
	if d.ahead != nil {
		d.ahead.Close()
		d.ahead = nil
	}
}

func (d *download) hasHoles(o *remote.Object) bool {
	return o.Compacted ||
		slices.ContainsFunc(d.seed.Gaps, func(g cluster.Gap) bool { return g.From < o.Next && g.To > o.Base })
}

// lost reports whether the seed leaves out a piece or a chunk.
func (d *download) lost(from, to int64) bool {
	return slices.ContainsFunc(d.seed.Gaps, func(g cluster.Gap) bool {
		return g.Producer == nil && g.From <= from && to <= g.To
	})
}

// skip passes over lost offsets. At the end of the log it writes a dummy commit marker, so that readers can reach that end.
func (d *download) skip(p *part, to int64) error {
	if to < d.log.pieces[len(d.log.pieces)-1].Next {
		p.Offset = to
		return nil
	}
	marker := batch.BuildMarker(batch.Producer{ID: noProducer}, batch.Marker{Commit: true}, d.log.taken)
	batch.Stamp(marker, kafka.Offset(to-1), kafka.LeaderEpoch(d.seed.Term))
	return p.add(marker, nil)
}

// check returns the offset at which the segments begin, or an error if the pieces are not the whole log.
func (d *download) check() (first int64, err error) {
	state, err := replica.DecodeSeed(d.log.checkpoint, d.log.tiered, d.seed.Source)
	if err != nil {
		return 0, err
	}
	from, to := state.Local()
	first = from
	if len(d.log.pieces) > 0 {
		first = min(from, d.log.pieces[0].Base)
	}
	at := first
	for i := range d.log.pieces {
		o := &d.log.pieces[i]
		if o.Base != at || o.Next < o.Base {
			return 0, fmt.Errorf("object %s has offsets %d to %d, but offset %d comes next",
				o.Name(), o.Base, o.Next, at)
		}
		at = o.Next
	}
	if at != to {
		return 0, fmt.Errorf("the restore point's objects end at offset %d, its log at %d", at, to)
	}
	return first, nil
}

// readChunk adds the next chunk of the current piece, or all of it if it is small.
func (d *download) readChunk(ctx context.Context, p *part) error {
	o := d.log.pieces[p.Piece]
	if o.Store == "" {
		o.Store = d.seed.Source
	}
	get := getter(ctx, d.open, d.ahead, &o)
	var err error
	switch {
	case d.lost(o.Base, o.Next):
		err = d.skip(p, o.Next)
	case o.Size <= remote.ChunkSize:
		err = remote.Scan(o, get, p.add)
	default:
		return d.readLarge(p, &o, get)
	}
	if err != nil {
		return err
	}
	return p.endPiece(&o)
}

func (d *download) readLarge(p *part, o *remote.Object, get remote.Get) (err error) {
	if d.index == nil || d.indexed != p.Piece {
		if d.index, err = readIndex(o, get); err != nil {
			return err
		}
		d.indexed = p.Piece
	}
	i := d.index.ChunkAt(p.Offset)
	if i < d.index.Chunks() {
		if from, to := d.index.ChunkOffsets(i); d.lost(from, to) {
			err = d.skip(p, to)
		} else {
			err = scanChunk(o, get, d.index, i, p.add)
		}
		if err != nil {
			return err
		}
	}
	if i+1 < d.index.Chunks() {
		return nil
	}
	d.index = nil
	return p.endPiece(o)
}

func readIndex(o *remote.Object, get remote.Get) (*remote.Index, error) {
	b, err := readRange(o, get, o.IndexRange)
	if err != nil {
		return nil, err
	}
	return remote.ParseIndex(*o, b)
}

func scanChunk(o *remote.Object, get remote.Get, index *remote.Index, i int,
	visit func([]byte, *segment.AbortedTxn) error) error {
	b, err := readRange(o, get, func() (int64, int64, error) { at, n := index.ChunkRange(i); return at, n, nil })
	if err != nil {
		return err
	}
	chunk, err := index.ParseChunk(i, b)
	if err != nil {
		return err
	}
	if err := chunk.Each(visit); err != nil {
		return fmt.Errorf("object %s: %w", o.Name(), err)
	}
	return nil
}

func getter(ctx context.Context, open opener, ahead *objectstore.ReadAhead, o *remote.Object) remote.Get {
	return func(at, n int64) ([]byte, error) {
		store, err := open(o.Store)
		if err != nil {
			return nil, err
		}
		b := make([]byte, n)
		return b, ahead.ReadAt(ctx, store, o.Store, o.Key, b, at)
	}
}

func readRange(o *remote.Object, get remote.Get, where func() (at, n int64, err error)) ([]byte, error) {
	at, n, err := where()
	if err != nil {
		return nil, err
	}
	b, err := get(at, n)
	if err != nil {
		return nil, fmt.Errorf("object %s: %w", o.Name(), err)
	}
	return b, nil
}

// finish makes p the last part, and adds the replica's checkpoint. No transaction coordinator knows a topic with a new
// id, so finish appends the markers for its open transactions. It also does so if the seed asks for it, except in a
// mirror.
func (d *download) finish(p *part) error {
	state, err := replica.DecodeSeed(d.log.checkpoint, d.log.tiered, d.seed.Source)
	if err != nil {
		return err
	}
	if d.birth.Topic != d.seed.Topic {
		state.Unlink()
	} else if len(d.seed.Gaps) > 0 {
		state.StopMirror()
	}
	if d.birth.Topic != d.seed.Topic || (d.seed.EndsTransactions && !state.Mirrors()) {
		commits := func(id kafka.ProducerID) bool { return d.log.committing[id] }
		for _, m := range state.EndTransactions(commits, kafka.LeaderEpoch(d.seed.Term), d.log.taken) {
			if err := p.add(m.Batch, m.Abort); err != nil {
				return err
			}
		}
	}
	if p.Last.Term > d.seed.Term {
		return fmt.Errorf("the log has leader epoch %d, which is above its term in the restore point", p.Last.Term)
	}
	p.Last.Term = d.seed.Term
	p.addEmpty(false)
	p.Hold = false
	p.LogStart = state.LogStart()
	p.Checkpoint = state.Checkpoint(p.Last, d.birth.Voters, p.Open)
	return nil
}

// add adds a batch, after a roll if the open segment is full.
func (p *part) add(b []byte, abort *segment.AbortedTxn) error {
	h, ok := batch.ParseHeader(b)
	if base := int64(h.BaseOffset); !ok || base < p.Offset || (base > p.Offset && !p.holes) {
		return fmt.Errorf("found a batch at offset %d, expected %d", base, p.Offset)
	}
	for _, g := range p.seed.Gaps {
		if base := int64(h.BaseOffset); g.Producer != nil && *g.Producer == h.ProducerID && g.From <= base && base < g.To {
			p.Offset = int64(h.NextOffset())
			return nil
		}
	}
	if o := &p.Open; o.Bytes > 0 && (o.Bytes+int64(len(b)) > p.seed.SegmentBytes ||
		(p.seed.SegmentMs > 0 && int64(h.MaxTimestamp-o.First) > p.seed.SegmentMs)) {
		p.addEmpty(true)
		p.Open = replica.OpenSegment{}
	}
	if p.Open.Bytes == 0 {
		p.Open.First, p.Open.Max = h.MaxTimestamp, h.MaxTimestamp
	}
	p.Open.Bytes, p.Open.Max = p.Open.Bytes+int64(len(b)), max(p.Open.Max, h.MaxTimestamp)
	p.Last = wal.Position{Index: p.Last.Index + 1, Term: max(p.Last.Term, wal.Term(max(h.LeaderEpoch, 0)))}
	p.Entries = append(p.Entries, segment.SegmentEntry{
		Entry:      wal.Entry{Index: p.Last.Index, Term: p.Last.Term, Data: b},
		BaseOffset: int64(h.BaseOffset), LastOffset: int64(h.LastOffset()), MaxTimestamp: int64(h.MaxTimestamp)})
	if abort != nil {
		p.Aborted = append(p.Aborted, *abort)
	}
	p.Offset, p.Bytes = int64(h.NextOffset()), p.Bytes+int64(len(b))
	return nil
}

// addEmpty adds an entry without records.
func (p *part) addEmpty(roll bool) {
	p.Last.Index++
	p.Entries = append(p.Entries, segment.SegmentEntry{Entry: wal.Entry{Index: p.Last.Index, Term: p.Last.Term},
		BaseOffset: -1, LastOffset: -1, MaxTimestamp: -1, Roll: roll})
}

func (p *part) endPiece(o *remote.Object) error {
	if p.Offset > o.Next || (p.Offset < o.Next && !p.holes) {
		return fmt.Errorf("object %s ends at offset %d, expected %d", o.Name(), p.Offset, o.Next)
	}
	p.Offset = o.Next
	p.Piece++
	return nil
}
