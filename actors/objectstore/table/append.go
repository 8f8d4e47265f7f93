package table

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/peerlink"
	"chronik/protocol/iceberg"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/kafka"
	"chronik/protocol/schema"
	"chronik/wal"
)

// writeTimeout bounds a worker's write, including its wait for memory. A late result is left out of the commit.
const writeTimeout = 5 * time.Minute

// collect appends the topic's new records.
func (r *round) collect() {
	r.tracked.appendWanted = false
	r.askWorkers(nil, func(results []peerlink.TableWritten) { r.append(combine(r.state.Progress, results, r.node.Stamp())) })
}

// askWorkers asks each leader of the topic's partitions to write a data file: of new records, or of lost rows if refill is
// set. It calls next once all have answered or timed out.
func (r *round) askWorkers(refill *peerlink.TableRefill, next func([]peerlink.TableWritten)) {
	leaders := map[wal.ReplicaID]bool{r.node.Self(): true}
	for _, p := range r.topic.Partitions {
		leaders[r.leaderOf(p.Group)] = true
	}
	delete(leaders, 0)
	request := peerlink.TableWrite{Topic: r.state.Topic, Home: r.state.Home, Generation: r.state.Generation,
		Version: r.state.Version, Schema: r.table.Schema(), Refill: refill}
	results, open := make([]peerlink.TableWritten, len(leaders)), len(leaders)
	for i, to := range slices.Sorted(maps.Keys(leaders)) {
		peerlink.WriteTable.Ask(r.box, r.node, to, writeTimeout, request, func(w peerlink.TableWritten, err error) {
			if err == nil {
				results[i] = w
			}
			if err == nil && w.Problem != "" {
				err = errors.New(w.Problem)
			}
			if n := r.image().NodeByReplica(to); err != nil && n != nil {
				r.problem = fmt.Errorf("node %d: %w", n.ID, err)
			}
			open--
			if open == 0 {
				r.then(func() { next(results) })(nil)
			}
		})
	}
}

// combined is the merged result of all workers.
type combined struct {
	files    []iceberg.DataFile
	shapes   []*schema.Shape
	schema   *iceberg.Schema       // the first one proposed; other workers retry in the next round
	progress cluster.TableProgress // as of the next version
	moved    bool                  // a position has changed
	backlog  bool
	// inexact is set if refilled rows may include erased or previously missed rows, or have too low a kafka_diverged.
	inexact bool
}

// combine adds results to a table's progress. It leaves out a result that shares a partition with an earlier one,
// since a deposed leader may have answered too.
func combine(from cluster.TableProgress, results []peerlink.TableWritten, now time.Time) combined {
	all, moved := combined{progress: from}, map[kafka.PartitionIndex]cluster.TablePosition{}
	var quality cluster.RowQuality
	ranks := map[kafka.PartitionIndex]cluster.RowRanks{}
	maps.Copy(ranks, from.Rewrites.Ranks)
	for _, w := range results {
		if overlaps(moved, w.Progress.Positions) {
			continue
		}
		maps.Copy(moved, w.Progress.Positions)
		for index := range w.Progress.Positions {
			if changed, found := w.Progress.Rewrites.Ranks[index]; found {
				ranks[index] = changed
			}
		}
		all.inexact = all.inexact || w.Progress.Rewrites.Inexact
		if w.File != nil {
			all.files = append(all.files, *w.File)
		}
		all.progress.BadRows += w.Progress.BadRows
		all.progress.Missed += w.Progress.Missed
		all.progress.Diverged += w.Progress.Diverged
		if w.Progress.Gap != "" {
			all.progress.Gap, all.progress.GapAt = w.Progress.Gap, kafka.Timestamp(now.UnixMilli())
		}
		quality.Rows += w.Progress.Quality.Rows
		quality.Bad += w.Progress.Quality.Bad
		quality.Reasons = append(quality.Reasons, w.Progress.Quality.Reasons...)
		all.schema = cmp.Or(all.schema, w.Schema)
		all.shapes, all.backlog = append(all.shapes, w.Shapes...), all.backlog || w.Backlog
	}
	if len(ranks) > 0 {
		all.progress.Rewrites.Ranks = ranks
	}
	all.progress.Quality = from.Quality.After(quality, kafka.Timestamp(now.UnixMilli()))
	all.moved, all.progress.Positions = len(moved) > 0, map[kafka.PartitionIndex]cluster.TablePosition{}
	maps.Copy(all.progress.Positions, from.Positions)
	maps.Copy(all.progress.Positions, moved)
	return all
}

// append commits the workers' files.
func (r *round) append(all combined) {
	change := iceberg.Change{Append: all.files}
	all.progress.Partitions = cmp.Or(all.progress.Partitions, int32(len(r.topic.Partitions)))
	interval := r.config.CommitInterval()
	empty := r.state.Rows == 0 && len(change.Append) == 0 // the first rows do not wait
	if empty || !all.moved {
		interval = min(interval, time.Second)
	}
	if !all.moved && len(all.shapes) == 0 && all.schema == nil {
		r.tracked.appendAt = r.now() + interval
		r.maintain()
		return
	}
	r.tracked.appendAt = 0 // so that a failed commit is retried without waiting for the interval
	r.step(func() error {
		change.Schema = r.evolved(all)
		if change.Schema == nil && !all.moved {
			return errors.New("a node asks for columns that the table has; run the same release on every node")
		}
		return nil
	}, func() {
		bad := all.progress.BadRows - r.state.Progress.BadRows
		r.commit(change, all.progress, func() {
			for _, f := range change.Append {
				r.rows.AddInt64(f.Rows)
			}
			r.badRows.AddInt64(bad)
			if all.backlog || change.Schema != nil {
				r.tracked.appendWanted = true
			} else {
				r.tracked.appendAt = r.now() + interval
			}
			r.maintain()
		})
	})
}

// evolved returns the table's schema with the columns that the workers ask for, or nil if it has them all.
func (r *round) evolved(all combined) (next *iceberg.Schema) {
	if all.schema != nil {
		return all.schema
	}
	columns := r.table.Schema()
	for _, shape := range all.shapes {
		if evolved, changed := datafile.Evolve(columns, shape); changed {
			columns, next = evolved, &evolved
		}
	}
	return next
}

func overlaps(a, b map[kafka.PartitionIndex]cluster.TablePosition) bool {
	for index := range b {
		if _, both := a[index]; both {
			return true
		}
	}
	return false
}
