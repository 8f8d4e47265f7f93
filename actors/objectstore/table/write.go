package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/peerlink"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/schema"
)

const (
	// maxReadTime ends a file that fills slowly, so that other tables get their turn.
	maxReadTime = 30 * time.Second
	// maxShapes limits the record shapes for which one write requests new columns.
	maxShapes = 8
)

var errOutdated = errors.New("the table has changed")

// write converts the new records of the partitions that this node leads into one data file. While one of its jobs runs, only
// that job may access it.
type write struct {
	*host
	request peerlink.TableWrite
	result  peerlink.TableWritten
	done    func(error)

	topic   *cluster.Topic
	table   *cluster.Table
	began   time.Duration
	all     []*cursor
	queue   []*cursor // those with records to read, oldest first
	file    *datafile.Writer
	lookups lookups
	missing *missingRows          // of a refill
	erased  map[int32]*erasedRows // by partition; nil until a record may have been erased
	unpaced int                   // bytes since the last pause
}

// start begins the write once this node's metadata show the table version that the coordinator has requested.
func (w *write) start() {
	if w.current() {
		w.locate()
		return
	}
	w.box.CatchUp(replyTimeout, func(bool) {
		if !w.current() {
			w.done(errOutdated)
			return
		}
		w.locate()
	})
}

// current loads the topic and table from the image, and reports whether the table is at the requested version.
func (w *write) current() bool {
	im := w.image()
	w.topic, w.table = im.Stored(w.request.Topic), im.Tables[w.request.Topic]
	return w.topic != nil && w.table != nil && w.table.Home == w.request.Home &&
		w.table.Generation == w.request.Generation && w.table.Version == w.request.Version
}

// locate creates a cursor for each partition. All end offsets are fixed before any schema is looked up, so that each look-up
// begins after its record was committed.
func (w *write) locate() {
	w.began = w.now()
	for _, p := range w.topic.Partitions {
		if w.reads(p) {
			position, known := w.table.Position(p.Index)
			w.all = append(w.all, &cursor{write: w, partition: p, position: position, known: known,
				history: position.HistoryEnd, end: kafka.NoOffset})
		}
	}
	open := len(w.all)
	if open == 0 {
		w.box.Post(w.finish)
	}
	for _, c := range w.all {
		c.seek(func(err error) {
			if err != nil {
				c.failed(err)
			} else {
				w.enqueue(c)
			}
			open--
			if open == 0 {
				w.noteRanks()
				w.next()
			}
		})
	}
}

// diverged returns the kafka_diverged of new rows, once all partitions are located.
func (w *write) diverged() int64 { return w.table.Progress.Diverged + w.result.Progress.Diverged }

// noteRanks records in the result the offset from which each partition's rows get a new kafka_diverged, so that a refill can
// restore the value.
func (w *write) noteRanks() {
	if w.request.Refill != nil || !datafile.Upgraded(w.request.Schema) {
		return
	}
	changed := map[kafka.PartitionIndex]cluster.RowRanks{}
	for _, c := range w.all {
		old := w.table.Progress.Rewrites.Ranks[c.partition.Index]
		if ranks := old.With(cluster.RowRank{From: c.position.Next, Diverged: w.diverged()}); !slices.Equal(ranks, old) {
			changed[c.partition.Index] = ranks
		}
	}
	if len(changed) > 0 {
		w.result.Progress.Rewrites.Ranks = changed
	}
}

// enqueue queues a cursor that has records left. The queue is ordered by timestamp, so that a file covers a short time
// range.
func (w *write) enqueue(c *cursor) {
	if c.left() > 0 {
		i, _ := slices.BinarySearchFunc(w.queue, c, func(a, b *cursor) int {
			return cmp.Or(cmp.Compare(a.position.Time, b.position.Time), cmp.Compare(a.partition.Index, b.partition.Index))
		})
		w.queue = slices.Insert(w.queue, i, c)
	}
}

// failed leaves a partition to the next round. It reports the error, unless a change of leader or log start has caused it.
func (c *cursor) failed(err error) {
	if code, ok := errors.AsType[kerror.Code](err); ok {
		leaderChanged := code == kerror.NotLeaderOrFollower || code == kerror.FencedLeaderEpoch || code == kerror.UnknownLeaderEpoch
		if leaderChanged || code == kerror.OffsetOutOfRange {
			return
		}
	}
	c.result.Problem = fmt.Sprintf("cannot read partition %d at offset %d: %v", c.partition.Index, c.position.Next, err)
}

func (w *write) full() bool {
	if w.now()-w.began > maxReadTime {
		return true
	}
	return w.file != nil && w.file.Rows() > 0 && (w.file.Full() || w.lookups.full(w.node.Budget))
}

func (w *write) next() {
	if len(w.queue) == 0 || w.full() {
		w.result.Backlog = w.result.Backlog || len(w.queue) > 0
		w.finish()
		return
	}
	c := w.queue[0]
	w.queue = w.queue[1:]
	c.read(c.position.Next, c.position.Epoch, readBytes, func(r *message.ColdRead, err error) {
		switch {
		case err != nil:
			c.failed(err)
			w.next()
		case len(r.Batches) == 0: // compaction, or a mirror's source, has left a gap; later records will tell its end
			c.end = c.position.Next
			w.next()
		default:
			w.convert(c, r)
		}
	})
}

// convert turns the batches of a read into rows of the file. It pauses for each schema that it has to look up.
func (w *write) convert(c *cursor, r *message.ColdRead) {
	leave := func() {
		if r.Free != nil {
			r.Free()
		}
		w.next()
	}
	w.job(func(ctx context.Context) error { return c.addBatches(ctx, r) }, func(err error) {
		unresolved, _ := errors.AsType[*datafile.UnresolvedError](err)
		columns, _ := errors.AsType[*datafile.ColumnsError](err)
		switch {
		case unresolved != nil && !w.full():
			w.resolve(unresolved.Ref, func(err error) {
				if err != nil {
					c.failed(err)
					leave()
					return
				}
				w.convert(c, r)
			})
			return
		case columns != nil && columns.Outline != nil: // addRecords has asked for them
		case columns != nil:
			same := func(s *schema.Shape) bool { return reflect.DeepEqual(s, columns.Shape) }
			if len(w.result.Shapes) < maxShapes && !slices.ContainsFunc(w.result.Shapes, same) {
				w.result.Shapes = append(w.result.Shapes, columns.Shape)
			}
		case err == nil, unresolved != nil, errors.Is(err, errFull):
			w.enqueue(c)
		default:
			c.failed(err)
		}
		leave()
	})
}

// backlog returns how many offsets the write has left.
func (w *write) backlog() (offsets int64) {
	for _, c := range w.all {
		offsets += c.left()
	}
	return offsets
}

func (w *write) finish() {
	positions := map[kafka.PartitionIndex]cluster.TablePosition{}
	for _, c := range w.all {
		if c.history > c.position.Next {
			c.position.HistoryEnd = c.history
		}
		firstRead := !c.known && c.end != kafka.NoOffset
		if old, _ := w.table.Position(c.partition.Index); c.position != old || firstRead {
			positions[c.partition.Index] = c.position
		}
	}
	if w.request.Refill != nil {
		positions = w.refilled()
	}
	w.result.Progress.Positions = positions
	if w.file == nil || w.file.Rows() == 0 {
		w.done(nil)
		return
	}
	name := (&directory{host: w.host, path: w.table.Dir()}).dataFileName(w.table.Version+1, w.random)
	w.job(func(ctx context.Context) error {
		f, err := w.file.Close()
		if w.image().AtLeast(cluster.Level6) {
			w.result.Progress.Quality = cluster.RowQuality{Rows: f.Stats.Rows, Bad: f.BadRows, Reasons: sortedReasons(w.file.Reasons())}
		}
		w.file = nil
		if err != nil {
			return err
		}
		f.Stats.Name = name
		w.result.File, w.result.Progress.BadRows = &f.Stats, f.BadRows
		return w.directory(ctx, w.table).Write(name, f.Data)
	}, w.done)
}
