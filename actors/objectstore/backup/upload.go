package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
	"chronik/actors/peerlink"
	"chronik/wal"
	"chronik/wal/remote"
	"chronik/wal/segment"
)

// A pack has up to packBytes and packPieces, or one larger piece. Its bytes are streamed from the segments.
const (
	packBytes  = 64 << 20
	packPieces = 50_000
)

// Up to parallelPacks are written at a time. Each needs packMemory for a store's buffer, and pieceMemory per piece.
const parallelPacks, packMemory, pieceMemory = 4, 9 << 20, 512

// indexRowBytes is about the size of a batch's row in a segment's index.
const indexRowBytes = 64

// maxPasses bounds the uploads of a partition in one attempt. A stopped compaction installs at most two more parts.
const maxPasses = 3

var errCompacted = errors.New("a compaction ended during the upload")

// upload writes a node's partitions. Apart from the atomic fields, it belongs to the job that runs.
type upload struct {
	objects  *objectstore.Client
	segments *segment.SegmentReader
	point    string
	parts    []*partition
	image    *cluster.Image
	partial  bool
	lean     bool
	repack   restorepoint.RepackWindow
	lastPart restorepoint.Blob // copy of worker.lastPart
	now      func() time.Duration
	pace     func(bytes, requests int) time.Duration
	release  func(*partition) // called once a partition's segments are no longer needed

	done, uploaded atomic.Int64
	optional       atomic.Int64 // see peerlink.BackupStepResult
	bytes          meter        // of the local logs; reused pieces count as done

	saved                 savedProgress
	packLimit, pieceLimit int64

	earlier map[restorepoint.PartitionID]*restorepoint.Partition
	packs   map[string]pack
	open    openPacks
	writing objectstore.Group

	compacted []*partition // their segments were replaced during this pass
	passes    int
}

// member is a piece of a pack that is not stored yet.
type member struct {
	*remote.Upload
	of    *partition
	index int // in the row's pieces
}

// records uploads the records that the store lacks. It returns only errors of the store; each partition gets a row or an error.
func (u *upload) records(ctx context.Context, base []restorepoint.Blob) error {
	err := withRetries(ctx, u.objects, func() (err error) {
		u.earlier, err = u.readBase(ctx, base)
		if err == nil {
			err = u.retire(ctx, base)
		}
		if err != nil {
			return err
		}
		return u.saved.load(ctx, u.objects, u.parts)
	})
	if err != nil {
		return err
	}
	u.writing.Width, u.saved.saving.Width = parallelPacks, parallelPacks
	for parts := u.arrange(); len(parts) > 0 && err == nil; parts = u.takeCompacted() {
		err = u.pass(ctx, parts)
	}
	if err == nil { // if the point fails later, the next one can use these packs
		err = u.saveProgress(ctx)
	}
	return u.saved.saving.Wait(ctx, err)
}

// pass uploads some partitions, and waits for their packs.
func (u *upload) pass(ctx context.Context, parts []*partition) (err error) {
	u.passes++
	for _, p := range parts {
		p.unstored++
		if p.err == nil {
			err = u.partition(ctx, p, u.earlier[p.PartitionID])
		}
		if err != nil {
			break
		}
		u.stored(p)
	}
	if err == nil {
		err = u.flush(ctx)
	}
	return u.writing.Wait(ctx, err)
}

// takeCompacted returns the partitions that need another pass. Their compactions were requested before the capture, so
// the results are valid for the point, and no further ones begin.
func (u *upload) takeCompacted() []*partition {
	parts := u.compacted
	u.compacted = nil
	total := u.bytes.done.Load()
	for _, p := range parts {
		p.row, p.err = nil, nil
		segments, _ := u.local(p) // partition reports the error
		total += bytesFrom(segments, p.captured.Start)
	}
	u.bytes.total.Store(total)
	return parts
}

// replaced reports whether a compaction has changed the segments from which a partition's pieces were planned. It is
// true if unknown; the next pass then reports the error.
func (u *upload) replaced(p *partition) bool {
	if len(p.planned) == 0 {
		return false
	}
	now, err := u.local(p)
	same := func(a, b segment.SegmentInfo) bool { return a.Base == b.Base && a.Generation == b.Generation }
	return err != nil || !slices.EqualFunc(p.planned, now, same)
}

// arrange sizes the packs, and returns the partitions with the least to upload first, so that most are released early.
func (u *upload) arrange() []*partition {
	var total, first int64
	pending := map[*partition]int64{}
	for _, p := range u.parts {
		if p.err != nil {
			continue
		}
		segments, _ := u.local(p) // partition reports the error
		from := (&restorepoint.Partition{Start: p.captured.Start, Tiered: p.captured.Tiered}).Local()
		size := bytesFrom(segments, from)
		total += size
		if row := u.earlier[p.PartitionID]; row != nil && row.End > row.Start {
			pending[p] = bytesFrom(segments, max(from, row.End))
		} else {
			pending[p] = size
			first += size
		}
	}
	u.bytes.total.Store(total)
	u.packLimit, u.pieceLimit = packBytes, math.MaxInt64
	if u.saved.enabled() && first > total/4 {
		u.packLimit = min(max(first/minPacks, minPackBytes), packBytes)
		u.pieceLimit = max(first/minPacks, minPieceBytes)
	}
	return slices.SortedStableFunc(slices.Values(u.parts), func(a, b *partition) int { return cmp.Compare(pending[a], pending[b]) })
}

// bytesFrom estimates the size of the batches from an offset on.
func bytesFrom(segments []segment.SegmentInfo, from int64) (n int64) {
	for _, s := range segments {
		if offsets := s.NextOffset - max(from, s.Base); offsets > 0 {
			n += int64(float64(s.Bytes) * float64(offsets) / float64(s.NextOffset-s.Base))
		}
	}
	return n
}

// stored counts down p.unstored. At zero, it releases the partition, unless that needs another pass.
func (u *upload) stored(p *partition) {
	p.unstored--
	switch {
	case p.unstored > 0:
	case p.err != nil && u.passes < maxPasses && u.replaced(p):
		u.compacted = append(u.compacted, p)
	default:
		u.done.Add(1)
		u.release(p)
	}
}

// pause paces disk reads other than those of a pack's body.
func (u *upload) pause(ctx context.Context, bytes, requests int) {
	_ = u.objects.Sleep(ctx, u.pace(bytes, requests)) // the callers' loops notice a cancellation
}

// index prepares a piece from the indexes of a local segment.
func (u *upload) index(ctx context.Context, p *partition, from, to int64) (*remote.Upload, error) {
	if err := objectstore.Interrupted(ctx); err != nil {
		return nil, err
	}
	piece, err := remote.FromSegment(u.segments, p.group, from, to, p.captured.Aborted)
	if err == nil {
		u.pause(ctx, int(piece.Object.Batches)*indexRowBytes, 1)
	}
	return piece, err
}

// readBase returns the earlier rows of this node's partitions, and finds out which packs are still there.
func (u *upload) readBase(ctx context.Context, base []restorepoint.Blob,
) (map[restorepoint.PartitionID]*restorepoint.Partition, error) {
	rows, used := map[restorepoint.PartitionID]*restorepoint.Partition{}, map[string]int64{}
	mine := map[restorepoint.PartitionID]*partition{}
	for _, p := range u.parts {
		mine[p.PartitionID] = p
	}
	u.packs = map[string]pack{}
	seen := map[restorepoint.PartitionID]bool{}
	for _, part := range slices.Backward(base) { // a partition's last row counts
		h, err := restorepoint.ReadPart(ctx, u.objects, part, func(p *restorepoint.Partition) error {
			if seen[p.PartitionID] {
				return nil
			}
			seen[p.PartitionID] = true
			for _, o := range p.Pieces {
				used[o.Key] += o.Size
			}
			if now := mine[p.PartitionID]; now != nil && now.err == nil {
				now.continued = part == u.lastPart && p.Term == now.captured.Term
				p.Checkpoint = nil
				p.Tiered = nil
				rows[p.PartitionID] = p
			}
			return nil
		})
		if restorepoint.Unusable(err) { // its partitions are uploaded whole
			continue
		} else if err != nil {
			return nil, err
		}
		for key, size := range h.Packs {
			u.packs[key] = pack{size: size}
		}
	}
	for key, n := range used {
		u.packs[key] = pack{size: u.packs[key].size, used: n, lost: true}
	}
	if len(used) == 0 {
		return rows, nil
	}
	return rows, objectstore.Walk(ctx, u.objects, restorepoint.DataDir, func(o objectstore.Object) error {
		if p, ok := u.packs[o.Key]; ok {
			p.lost = p.size != o.Size || o.Archived
			u.packs[o.Key] = p
		}
		return nil
	})
}

func (u *upload) local(p *partition) ([]segment.SegmentInfo, error) {
	st, err := u.segments.State(p.group)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	n := len(st.Segments)
	for n > 0 && st.Segments[n-1].Base >= p.captured.End {
		n--
	}
	return st.Segments[:n], nil
}

// lastCRC returns the checksum of the batch before an offset, or 0 if the segments do not have it.
func (u *upload) lastCRC(p *partition, segments []segment.SegmentInfo, end int64) (crc uint32, err error) {
	if s := segmentAt(segments, end-1); s != nil {
		err = u.segments.Rows(p.group, s, end-1, end, func(r *segment.Row) error {
			crc = r.CRC
			return nil
		})
	}
	return crc, err
}

// prepare returns a partition's row without pieces, and the plan for these.
func (u *upload) prepare(ctx context.Context, p *partition, segments []segment.SegmentInfo, earlier *restorepoint.Partition,
) (row *restorepoint.Partition, stretches []stretch, err error) {
	c := p.captured
	row = &restorepoint.Partition{PartitionID: p.PartitionID, Term: c.Term, Start: c.Start, Stable: c.Stable,
		End: c.End, Tiered: c.Tiered, Checkpoint: c.Checkpoint()}
	if row.LastCRC, err = u.lastCRC(p, segments, c.End); err != nil {
		return nil, nil, err
	}
	if row.LastCRC != 0 {
		u.pause(ctx, 0, 1)
	}
	// After an unclean election, or a rollback to a copy of the files, the same offsets have other records.
	var pieces []remote.Object
	if earlier != nil && earlier.End <= c.End {
		crc := row.LastCRC
		if earlier.End < c.End {
			crc, err = u.lastCRC(p, segments, earlier.End)
		}
		if crc == earlier.LastCRC {
			pieces = slices.Clone(earlier.Pieces)
		}
	}
	if !p.continued {
		u.compare(ctx, p, pieces)
	}
	stretches = plan(row, pieces, segments, u.packs, u.lean)
	u.optional.Add(reusedBytes(plan(row, pieces, segments, u.packs, true)) - reusedBytes(stretches))
	return row, stretches, err
}

// compare clears the key of each piece whose hash differs from the local log's, which prevents its reuse. It reads only indexes.
func (u *upload) compare(ctx context.Context, p *partition, pieces []remote.Object) {
	for i, o := range pieces {
		local, err := u.index(ctx, p, o.Base, o.Next)
		if err != nil || local.Object.Hash != o.Hash {
			pieces[i].Key = ""
		}
	}
}

func (u *upload) partition(ctx context.Context, p *partition, earlier *restorepoint.Partition) error {
	var stretches []stretch
	p.planned, p.err = u.local(p)
	if p.err == nil {
		p.row, stretches, p.err = u.prepare(ctx, p, p.planned, earlier)
	}
	for _, s := range stretches {
		if s.reused {
			p.row.Pieces = append(p.row.Pieces, s.Object)
			u.bytes.reuse(s.Bytes)
			continue
		}
		for from := s.Base; from < s.Next && p.err == nil; {
			var piece *remote.Upload
			piece, p.err = u.piece(ctx, p, from, s.Next, s.scope)
			if p.err != nil {
				break
			}
			group := s.scope.group(p.PartitionID, segmentAt(p.planned, from).Base)
			group.lasting = lasting(piece.Object, p.row, earlier)
			if err := u.add(ctx, p, piece, group); err != nil {
				return err
			}
			from = piece.Object.Next
		}
	}
	return objectstore.Interrupted(ctx)
}

// add appends a piece to its partition's row and, unless the store has it, to the next pack of a group.
func (u *upload) add(ctx context.Context, p *partition, piece *remote.Upload, group packGroup) error {
	o := piece.Object
	p.row.Pieces = append(p.row.Pieces, o)
	if o.Key != "" {
		u.bytes.reuse(o.Bytes)
		return nil
	}
	if u.open.pieces >= packPieces || u.open.size+o.Size > u.packLimit {
		if err := u.flush(ctx); err != nil {
			return err
		}
	}
	u.open.add(group, member{piece, p, len(p.row.Pieces) - 1})
	p.unstored++
	return nil
}

// piece prepares the first piece of the offsets [from, to).
func (u *upload) piece(ctx context.Context, p *partition, from, to int64, into scope) (_ *remote.Upload, err error) {
	s := segmentAt(p.planned, from)
	if s == nil {
		return nil, fmt.Errorf("offset %d: %w", from, remote.ErrNoSegment)
	}
	if into != anyTopic && from == p.row.Start {
		to, err = u.firstPieceEnd(p, s, to)
		if err != nil {
			return nil, err
		}
	}
	piece, err := u.nextPiece(ctx, p, s, from, min(to, s.NextOffset))
	// The pieces of a partition must not come from before and after a compaction that was under way at the capture.
	if u.replaced(p) {
		return nil, errCompacted
	}
	return piece, err
}

// part writes the rows of the partitions that have succeeded.
func (u *upload) part(ctx context.Context, out *peerlink.BackupStepResult) error {
	var rows []*restorepoint.Partition
	out.Failed = map[wal.GroupID]string{}
	for _, p := range u.parts {
		if p.err == nil {
			rows, out.Bytes = append(rows, p.row), out.Bytes+p.row.Bytes()
		} else if u.partial {
			out.Failed[p.group] = p.err.Error()
		} else if out.Error == "" {
			out.Error = fmt.Sprintf("cannot upload %s: %v", p.name, p.err)
		}
	}
	for _, row := range rows {
		out.Deferred = out.Deferred || u.defers(row)
	}
	out.Partitions, out.Uploaded = len(rows), u.uploaded.Load()
	out.Optional = u.optional.Load()
	if len(rows) == 0 {
		return nil
	}
	sizes := u.saved.sizes
	for key, p := range u.packs {
		sizes[key] = p.size
	}
	return withRetries(ctx, u.objects, func() error {
		part, err := restorepoint.WritePart(ctx, u.objects, u.point, rows, sizes)
		out.Part = &part
		return err
	})
}
