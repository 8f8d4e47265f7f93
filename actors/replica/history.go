package replica

import (
	"cmp"
	"slices"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// Fingerprint implements raftgroup.Machine. It returns the CRC of the first batch in the position's term, or 0 if unknown.
func (r *Replica) Fingerprint(at wal.Position, committed bool) uint32 {
	last := r.log.last() // a proposal may still be dropped
	if committed {
		last = r.g.Node().Committed()
	}
	return r.log.end.firstCRC(kafka.LeaderEpoch(at.Term), r.log.nextAfter(last))
}

// firstCRC returns the CRC of an epoch's first batch if that is below an offset, or else 0.
func (s *state) firstCRC(epoch kafka.LeaderEpoch, below kafka.Offset) uint32 {
	i, ok := slices.BinarySearchFunc(s.Epochs, epoch, func(e epochStart, x kafka.LeaderEpoch) int { return cmp.Compare(e.Epoch, x) })
	if !ok || s.Epochs[i].Start >= below {
		return 0
	}
	return s.Epochs[i].CRC
}

// continues reports whether the log of s can be a continuation of the log of earlier, judging by the records below an
// offset. If s has deleted those records, it assumes so, unless earlier is known to have diverged.
func (s *state) continues(earlier *state, below kafka.Offset, diverged bool) bool {
	if below <= max(s.LogStart, earlier.LogStart) {
		return !diverged || below <= earlier.LogStart
	}
	epoch := earlier.epochAt(below - 1)
	own, other := earlier.firstCRC(epoch, below), s.firstCRC(epoch, below)
	return s.NextOffset >= below && s.epochAt(below-1) == epoch && (own == other || own == 0 || other == 0)
}
