package segment

import (
	"math"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// markerRest is how long a commit marker stays at least after no record of its transaction is left, in
// milliseconds, whatever delete.retention.ms is.
const markerRest = 60 * 60 * 1000

// marker returns what is left of a control batch, nil if it is removed. Abort markers stay, since consumers
// need them and .txn files count them. A commit marker is removed when it no longer means anything: the first
// compaction that finds no record of its transaction gives it a delete horizon, and one after that time
// removes it. had is set if there were records when this compaction began; these can be read until it has
// ended.
//
// Readers that begin at the start of the log, as the next compaction does, miss nothing: without records
// there is no transaction to end. Consumers skip commit markers. The last stable offset and the state of
// producers are in the checkpoint, and never read from segments. That leaves readers that have read the
// records before they were removed, and then come to the place of the marker:
//
//   - A peer that copies segments would keep the transaction open, or end it with the producer's next
//     marker. It starts its copy again, as after the removal of a tombstone (GoneTo).
//   - A coordinator that loads the log would take commits for pending. It reads without pausing, or starts
//     again, and so reaches the marker within markerRest.
func (c *Cleaning) marker(h *batch.Header, r *row, b []byte, had bool) ([]byte, error) {
	if m, ok := batch.ParseMarker(b); !ok || !m.Commit || !h.Transactional() {
		return b, nil
	}
	horizon, marked := h.DeleteHorizon()
	switch {
	case had && !marked:
		return b, nil
	case had: // the marker was copied from a replica that no longer had the records
		horizon = kafka.NoTimestamp
	case !marked || c.old[c.at].Generation%2 == 0: // in a copied segment, the records may have been removed only now
		horizon = c.horizon(markerRest)
	case int64(horizon) > c.job.Now || r.base == c.last:
		return b, nil
	default:
		c.forget(r.index)
		return nil, nil
	}
	return batch.Filter(b, horizon, func(*batch.Record) bool { return true })
}

// horizon returns the time from which something found now may be removed: after delete.retention.ms, or after
// least if that is more. The largest timestamp means never.
func (c *Cleaning) horizon(least int64) kafka.Timestamp {
	return kafka.Timestamp(c.job.Now + min(max(c.job.DeleteRetention, least), math.MaxInt64-c.job.Now))
}

// forget records that a tombstone or marker is removed that peers may miss. Its index may be lower than it
// was (IndexRestore), but the original one was not above the last of its segment.
func (c *Cleaning) forget(i wal.Index) { c.gone = max(c.gone, i, c.old[c.at].LastIndex) }
