package table

import (
	"context"
	"errors"
	"strings"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/actors/peerlink"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
)

// A round spends maxTurn on a task or a refill, or minTurn if new records are due.
const minTurn, maxTurn = time.Second, 10 * time.Second

// errTurnOver ends a turn that has work left.
var errTurnOver = errors.New("the turn is over")

// isLoss reports whether err means a missing or corrupt file, as opposed to an outage or a denied request.
func isLoss(err error) bool {
	return errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrRange) ||
		errors.Is(err, iceberg.ErrCorrupt) || errors.Is(err, datafile.ErrCorrupt)
}

// confirmLoss runs read, and retries once if it reports a loss, since the corruption may have occurred in transit.
func confirmLoss(read func() error) error {
	if err := read(); !isLoss(err) {
		return err
	}
	return read()
}

// rewrite gives the table's task or refill a turn, before the round appends new records.
func (r *round) rewrite() {
	t, refilling := r.tracked.task, r.state.Progress.Rewrites.Refill != nil
	if !refilling {
		r.tracked.refill = nil
	}
	switch {
	case t.running() && (t.Generation != r.state.Generation || t.ID != r.state.ID().String()):
		t.fail(errors.New("the table was dropped or replaced; see `table list`"))
	case t.running() && r.state.Version == 0 && r.config.Enabled:
		t.status.Progress = "waiting for the table's first commit"
		r.yield(firstRetry)
		return
	case t.running() && r.state.Version == 0:
		t.fail(errors.New("the table has no commit; see `table list`"))
	case t.verifying():
		(&repair{round: r, task: t}).verify()
		return
	case r.table == nil: // the repair has ended while the round was opening the table
	case refilling && !r.erasesFirst(t):
		r.refill()
		return
	case t.running() && t.op == peerlink.TableErase:
		(&erasure{round: r, task: t}).erase()
		return
	case t.running():
		r.finishRepair(t)
	}
	r.fill()
}

// erasesFirst reports whether an erasure runs ahead of a pending refill, which it does once the refill has stalled. Such an
// erasure misses the rows that the refill has yet to recover.
func (r *round) erasesFirst(t *task) bool {
	if !t.running() || t.op != peerlink.TableErase {
		return false
	}
	if t.failingSince != 0 && r.now()-t.failingSince > maxTurn && !t.overtakes {
		t.overtakes = true
		r.noteProgress()
	}
	return t.overtakes
}

// endTurn ends a turn and schedules another round. The current round continues with new records, even after an error.
func (r *round) endTurn(err error) {
	if err == nil || errors.Is(err, errTurnOver) {
		r.noteProgress()
	} else {
		r.problem = err
	}
	r.merged, r.tracked.checkAt = maxMerges, 0 // a merged file would have to be read again
	r.then(r.fill)(nil)
}

// yield ends a turn that has to wait, and schedules another round within pause.
func (r *round) yield(pause time.Duration) {
	r.tracked.checkAt = min(r.tracked.checkAt, r.now()+pause)
	r.then(r.fill)(nil)
}

// noteProgress resets the backoff and the task's timeout, so that failures of a round's other steps neither delay nor fail a
// task that is advancing.
func (r *round) noteProgress() {
	r.tracked.retry.Reset()
	if t := r.tracked.task; t != nil {
		t.failingSince = 0
	}
}

// try is like step, but an error ends only the turn.
func (r *round) try(work func() error, next func()) {
	r.inJob(work, func(err error) {
		if err != nil || r.tracked.ended {
			r.endTurn(err)
			return
		}
		next()
	})
}

func (r *round) inJob(work func() error, done func(error)) {
	r.job(func(ctx context.Context) error {
		r.dir.ctx = ctx
		return work()
	}, done)
}

// eachFile runs work on the files in order, holding a memory slot for each. It stops at the first error, or with errTurnOver
// when the turn's time is up.
func (r *round) eachFile(files []dataFile, work func(dataFile) error, done func(error)) {
	began := r.now()
	var next func(error)
	next = func(err error) {
		turn := maxTurn
		if r.tracked.appendWanted && r.now() >= r.tracked.appendAt {
			turn = minTurn
		}
		switch {
		case r.tracked.ended:
			r.abort(err)
		case err != nil, len(files) == 0:
			done(err)
		case r.now()-began >= turn:
			done(errTurnOver)
		default:
			f := files[0]
			files = files[1:]
			r.slots.acquire(r.now(), func() {
				r.inJob(func() error { return work(f) }, func(err error) {
					r.slots.release()
					next(err)
				})
			})
		}
	}
	next(nil)
}

// withExpiry records that a commit may drop the rows before a time, which no repair must then bring back.
func (r *round) withExpiry(w cluster.TableRewrites, before time.Time) cluster.TableRewrites {
	if !before.IsZero() && r.image().AtLeast(cluster.Level6) && before.UnixMilli() >= int64(w.Expired) {
		w.Expired, w.ExpiredAt = kafka.Timestamp(before.UnixMilli()), r.state.Version+1
	}
	return w
}

// dataFile is an iceberg.DataFile without most of its statistics, which take up to 100 KB.
type dataFile struct {
	name                string
	size, rows, version int64
	appended            bool
	offsets, times      cluster.Interval
	diverged            int64 // the lowest kafka_diverged, or 0 if unknown
	ranked              bool  // every row is known to have a kafka_diverged
}

// dataFiles returns the files of a table's current snapshot.
func dataFiles(t *iceberg.Table) (files []dataFile, err error) {
	divergedField := datafile.DivergedField(t.Schema())
	err = t.DataFiles(func(f *iceberg.DataFile, appended bool) {
		bounds := func(column int, unit int64) cluster.Interval {
			if lower, upper, ok := f.Bounds(column); ok {
				return cluster.Interval{First: lower / unit, Last: upper / unit}
			}
			return unbounded
		}
		version, _, _ := iceberg.ParseName(f.Name)
		diverged, _, ranked := f.Bounds(divergedField)
		files = append(files, dataFile{name: f.Name, size: f.Size, rows: f.Rows, version: version, appended: appended,
			offsets: bounds(datafile.OffsetField, 1), times: bounds(iceberg.TimestampField, 1000), diverged: diverged, ranked: ranked})
	})
	return files, err
}

// stored returns the names in the directory, and the data files among them up to a version. Both are sorted.
func (d *directory) stored(t *cluster.Table, upTo int64) (names []string, files []dataFile, err error) {
	err = objectstore.Walk(d.ctx, d.objects, d.path, func(o objectstore.Object) error {
		name := strings.TrimPrefix(o.Key, d.path)
		version, _, _ := iceberg.ParseName(name)
		if d.foreign(t, file{generation: t.Generation, version: version, name: name}) {
			return nil
		}
		names = append(names, name)
		plausible := iceberg.IsDataFile(name) && o.Size <= fileCopies*maxFileBytes
		if plausible && version <= upTo {
			files = append(files, dataFile{name: name, size: o.Size, version: version})
		}
		return nil
	})
	return names, files, err
}

func (d *directory) pace(bytes int) error { return d.pause(d.ctx, bytes) }

func (d *directory) load(f dataFile) ([]byte, error) {
	return d.objects.Get(d.ctx, d.path+f.name, f.size)
}

// scan reads some columns of a file.
func (d *directory) scan(s iceberg.Schema, f dataFile, columns datafile.Columns, visit func(*datafile.Row)) error {
	read := func(offset, size int64) ([]byte, error) {
		data := make([]byte, size)
		return data, d.objects.ReadAt(d.ctx, d.path+f.name, data, offset)
	}
	return datafile.Scan(s, datafile.Source{Size: f.size, Read: read}, columns, visit, d.pace)
}

// store writes a data file for the next version, and adds it to a list. It skips a file without rows.
func (r *round) store(f datafile.File, list *[]iceberg.DataFile) error {
	if f.Stats.Rows == 0 {
		return nil
	}
	f.Stats.Name = r.dir.dataFileName(r.state.Version+1, r.names)
	if err := r.dir.Write(f.Stats.Name, f.Data); err != nil {
		return err
	}
	*list = append(*list, f.Stats)
	return nil
}
