package table

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sort"

	"chronik/actors/cluster"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
)

// maxRuns is the approximate number of runs in a full sidecar file, and the size of a window.
const maxRuns = 1 << 14

// unbounded contains every offset and time.
var unbounded = cluster.Interval{First: datafile.NoTime, Last: math.MaxInt64 - 1}

// anyDiverged is a wildcard that matches every kafka_diverged. It is used for a record if its row's value is unknown.
const anyDiverged = -1

// run describes a range of rows in one partition. Their offsets are consecutive, unless they were erased by time. Once a
// log has diverged, a table can have several rows at one offset; the other fields distinguish them. Sidecar files and peer
// calls encode the fields in this order, little-endian.
type run struct {
	Partition      int32
	Key            int32 // the keyTag of rows that were erased by key, otherwise 0
	Offsets, Times cluster.Interval
	Diverged       int64   // an upper bound for rows that were erased by time
	Read           logMark // only for rows that were erased by time
	Version        int64   // the version that erased them by time; no later file has them
	Digest         uint32  // of a single row, or 0; see datafile.Row.Digest
}

// rowID identifies a row or a record.
type rowID struct {
	rowPosition
	time, diverged int64
	key            int32  // see keyTag
	version        int64  // of the row's file; 0 for a record
	digest         uint32 // 0 if unknown
}

func idOf(row *datafile.Row) rowID {
	key := row.KeyBytes
	if key == nil {
		key = row.Key
	}
	return rowID{rowPosition: rowPosition{row.Partition, row.Offset}, time: row.Time, diverged: row.Diverged, key: keyTag(key)}
}

func (r run) erasedByTime() bool { return r.Read != logMark{} }

// precedes reports whether an erasure by time came before the table read a row with this kafka_diverged and offset.
func (r run) precedes(diverged int64, offset kafka.Offset) bool {
	if diverged == r.Diverged {
		return offset >= r.Read.End
	}
	return diverged > r.Diverged
}

// covers reports whether a row at one of the run's offsets belongs to the run.
func (r run) covers(id rowID) bool {
	switch {
	case !r.Times.Has(id.time):
		return false
	case r.Key != 0:
		return id.key == r.Key
	case r.erasedByTime():
		return id.version <= r.Version
	case r.Digest != 0 && id.digest != 0 && r.Digest != id.digest:
		return false
	}
	return id.diverged == r.Diverged || id.diverged == anyDiverged
}

func encodeRuns(runs []run) []byte {
	data, _ := binary.Append(nil, binary.LittleEndian, runs) // the type has a fixed size
	return data
}

func decodeRuns(data []byte) []run {
	runs := make([]run, len(data)/binary.Size(run{}))
	_, _ = binary.Decode(data, binary.LittleEndian, runs) // data is long enough
	return runs
}

// rowPosition orders rows by partition and offset.
type rowPosition struct {
	partition int32
	offset    int64
}

var lastRowPosition = rowPosition{partition: math.MaxInt32}

func (p rowPosition) compare(other rowPosition) int {
	return cmp.Or(cmp.Compare(p.partition, other.partition), cmp.Compare(p.offset, other.offset))
}

func (p rowPosition) before(other rowPosition) bool { return p.compare(other) < 0 }

func (r run) first() rowPosition { return rowPosition{r.Partition, r.Offsets.First} }
func (r run) last() rowPosition  { return rowPosition{r.Partition, r.Offsets.Last} }

func sortRuns(runs []run) {
	slices.SortFunc(runs, func(a, b run) int { return a.first().compare(b.first()) })
}

// runBuilder coalesces rows into runs.
type runBuilder struct {
	emit    func(run)
	gaps    bool // a run may span offsets without a row
	keys    bool // the rows of a run have one key and one time
	digests bool // each row is a run, with its digest
	open    map[int32]*run
}

func newRunBuilder(emit func(run)) *runBuilder {
	return &runBuilder{emit: emit, open: map[int32]*run{}}
}

func (b *runBuilder) add(row *datafile.Row) {
	next := run{Partition: row.Partition, Offsets: cluster.Interval{First: row.Offset, Last: row.Offset},
		Times: cluster.Interval{First: row.Time, Last: row.Time}, Diverged: row.Diverged}
	if b.keys {
		next.Key = idOf(row).key
	}
	if b.digests {
		next.Digest = row.Digest()
		b.emit(next)
		return
	}
	switch r := b.open[row.Partition]; {
	case r == nil:
		b.open[row.Partition] = new(next)
	case b.gaps || b.continues(r, &next):
		r.Offsets, r.Times = r.Offsets.Join(next.Offsets), r.Times.Join(next.Times)
	default:
		b.emit(*r)
		*r = next
	}
}

func (b *runBuilder) continues(r, next *run) bool {
	if b.keys && (next.Key != r.Key || next.Times != r.Times) {
		return false
	}
	return next.Offsets.First == r.Offsets.Last+1 && next.Diverged == r.Diverged
}

func (b *runBuilder) flush() {
	for _, partition := range slices.Sorted(maps.Keys(b.open)) {
		b.emit(*b.open[partition])
	}
	clear(b.open)
}

// window collects the runs that overlap the positions [start, end). When it is full, it drops the upper half and lowers end.
type window struct {
	start, end rowPosition
	size       int // it holds up to twice as many runs
	runs       []run
}

func (w *window) has(p rowPosition) bool { return !p.before(w.start) && p.before(w.end) }

func (w *window) add(r run) {
	if r.last().before(w.start) || !r.first().before(w.end) {
		return
	}
	w.runs = append(w.runs, r)
	if len(w.runs)%(2*w.size) == 0 {
		sortRuns(w.runs)
		if end := w.runs[len(w.runs)/2].first(); w.start.before(end) {
			w.end, w.runs = end, w.runs[:len(w.runs)/2]
		}
	}
}

// clip returns the part of a partition's offsets that lies in the window. It may be empty.
func (w *window) clip(partition int32, offsets cluster.Interval) cluster.Interval {
	if partition < w.start.partition || partition > w.end.partition {
		return cluster.Interval{Last: -1}
	}
	if partition == w.start.partition {
		offsets.First = max(offsets.First, w.start.offset)
	}
	if partition == w.end.partition {
		offsets.Last = min(offsets.Last, w.end.offset-1)
	}
	return offsets
}

// runIndex finds runs by position. Each of its layers is sorted and has no overlaps.
type runIndex [][]run

// newRunIndex builds an index. It sorts runs in place.
func newRunIndex(runs []run) (layers runIndex) {
	sortRuns(runs)
	for _, r := range runs {
		if i := slices.IndexFunc(layers, func(l []run) bool { return l[len(l)-1].last().before(r.first()) }); i >= 0 {
			layers[i] = append(layers[i], r)
		} else {
			layers = append(layers, []run{r})
		}
	}
	return layers
}

// contains reports whether any run at a position matches.
func (x runIndex) contains(p rowPosition, matches func(*run) bool) bool {
	return slices.ContainsFunc(x, func(layer []run) bool {
		i := sort.Search(len(layer), func(i int) bool { return !layer[i].last().before(p) })
		return i < len(layer) && !p.before(layer[i].first()) && matches(&layer[i])
	})
}

// missingRows selects the rows that a refill adds: those within the bounds of the lost rows that no run covers.
type missingRows struct {
	lost    cluster.LostRows
	covered runIndex
}

func newMissingRows(lost cluster.LostRows, covered []run) *missingRows {
	return &missingRows{lost, newRunIndex(covered)}
}

func (m *missingRows) inBounds(id rowID) bool {
	inTime := m.lost.Times.Has(id.time) || (id.time == datafile.NoTime && m.lost.Times.Last == unbounded.Last) // nulls do not expire
	return m.lost.Offsets.Has(id.offset) && inTime
}

func (m *missingRows) has(id rowID) bool {
	return m.inBounds(id) && !m.covered.contains(id.rowPosition, func(r *run) bool { return r.covers(id) })
}
