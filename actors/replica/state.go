package replica

import (
	"encoding/json"
	"fmt"
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
	"chronik/wal/tier"
)

// epochStart says at which offset a leader epoch begins; only epochs with records have a row.
type epochStart struct {
	Epoch kafka.LeaderEpoch `json:"Epoch"`
	Start kafka.Offset      `json:"Start"`
	// CRC is that of the epoch's first batch; 0 if an earlier release, which ignores it, wrote the row, or if the
	// epoch is that of a mirror's source.
	CRC uint32 `json:"CRC,omitempty"`
}

// state follows from a prefix of the log alone. Only a stored log start may be ahead of it (see
// trimSegments).
type state struct {
	NextOffset kafka.Offset `json:"NextOffset"`
	LogStart   kafka.Offset `json:"LogStart"`
	Epochs     []epochStart `json:"Epochs"`
	Producers  producers    `json:"Producers"`
	// Aborted has the transactions that older versions, whose segments had no .txn files, left in their
	// checkpoints, in the order of their markers. It only gets shorter, as the log start offset passes them.
	Aborted []abortedTxn `json:"Aborted,omitempty"`
	// AbortedTo is the offset after the newest abort marker, or 0 if that is below the log start offset. A
	// node that cannot read .txn files must not continue from such a checkpoint.
	AbortedTo kafka.Offset `json:"AbortedTo,omitempty"`
	// The open segment: bytes since the last Roll, and the timestamp of its first batch.
	OpenBytes int64           `json:"OpenBytes"`
	OpenFirst kafka.Timestamp `json:"OpenFirst"`
	OpenMax   kafka.Timestamp `json:"OpenMax"`
	// Tier names the objects with the old part of the log; nil if there never were any. Like the log start, a stored
	// one may be ahead.
	Tier *tier.State `json:"Tier,omitempty"`
	// Repaired is the first term after the latest repair of a tiered partition. Until the partition has records of such
	// a term, its leader looks for lost ones in the object store. Earlier releases ignore it.
	Repaired wal.Term `json:"Repaired,omitempty"`
	// Mirror is nil unless the partition is or was a mirror, or was fenced.
	Mirror *mirrorState `json:"Mirror,omitempty"`
	// Forgotten is the timestamp of the newest marker of an expired producer. Earlier releases ignore it.
	Forgotten kafka.Timestamp `json:"Forgotten,omitempty"`
	// Delay is nil unless consumers have to wait for records.
	Delay *delayState `json:"Delay,omitempty"`
	// Expired is nil until the first expiry at feature level 8.
	Expired *expiredRange `json:"Expired,omitempty"`
	// RecordsEnd is the offset after the last non-transactional or committed record. It is 0 (unknown) until a
	// cmdTrackRecordsEnd, which takes all earlier offsets for such records.
	RecordsEnd kafka.Offset `json:"RecordsEnd,omitempty"`

	// encoder passes from one flushed state to the next; nil while there are few producers.
	encoder *checkpointEncoder
}

func newState() *state {
	return &state{OpenFirst: kafka.NoTimestamp, OpenMax: kafka.NoTimestamp}
}

// blank is the flushed state of all replicas that have no segments. Nobody changes it.
var blank = newState()

func (s *state) clone() *state {
	c := *s
	c.Epochs = append([]epochStart(nil), s.Epochs...)
	c.Producers = s.Producers.clone()
	c.Aborted = s.Aborted[:len(s.Aborted):len(s.Aborted)] // it is only ever shortened at the front
	if s.Mirror != nil {
		c.Mirror = new(*s.Mirror)
	}
	return &c
}

// applyBatch applies a stamped batch.
func (s *state) applyBatch(h *batch.Header, raw []byte) {
	if h.BaseOffset != s.NextOffset {
		panic(fmt.Sprintf("BUG: a batch at offset %d follows %d", h.BaseOffset, s.NextOffset))
	}
	mirrored := s.Mirror.follow(h)
	switch n := len(s.Epochs); {
	case n > 0 && s.Epochs[n-1].Epoch >= h.LeaderEpoch:
	case mirrored:
		s.Epochs = append(s.Epochs, epochStart{Epoch: h.LeaderEpoch, Start: h.BaseOffset})
	case h.RecordCount > 0: // a batch without records stands for adopted ones, which are of earlier epochs
		stored, _ := batch.ParseHeader(raw) // all replicas must see the same CRC
		s.Epochs = append(s.Epochs, epochStart{h.LeaderEpoch, h.BaseOffset, stored.CRC})
	}
	s.NextOffset = h.NextOffset()
	if s.RecordsEnd != 0 {
		s.advanceRecordsEnd(h, raw)
	}
	s.recall(h)
	if s.Producers.apply(h, raw) {
		s.AbortedTo = s.NextOffset
	}
	if s.OpenBytes == 0 {
		s.OpenFirst = h.MaxTimestamp
	}
	s.OpenBytes += int64(h.Size)
	s.OpenMax = max(s.OpenMax, h.MaxTimestamp)
}

// applyCommand applies a command.
func (s *state) applyCommand(c command) {
	switch c.Kind {
	case cmdRoll:
		s.OpenBytes, s.OpenFirst, s.OpenMax = 0, kafka.NoTimestamp, kafka.NoTimestamp
		if s.Mirror != nil {
			s.Mirror.Gaps = false
		}
	case cmdSkip:
		s.NextOffset, s.mirror().Gaps = max(s.NextOffset, c.Offset), true
	case cmdMirror:
		s.applyMirror(c.Mirror)
	case cmdAdvanceLogStart:
		s.LogStart = max(s.LogStart, min(c.Offset, s.NextOffset))
		s.applyExpiry(c)
		s.dropEpochs()
		s.Aborted = dropAborted(s.Aborted, s.LogStart)
		if s.AbortedTo <= s.LogStart {
			s.AbortedTo = 0
		}
		s.Tier = s.Tier.Trim(int64(s.LogStart))
	case cmdTier:
		s.Tier = s.Tier.Apply(c.Tier, int64(s.LogStart))
		if c.Tier.Disable { // it may interrupt an adoption
			s.Producers.cut(s.NextOffset)
		}
	case cmdDelay:
		s.Delay = delayAfter(c)
	case cmdTrackRecordsEnd:
		s.RecordsEnd = s.NextOffset
	case cmdSetProducers:
		s.Producers.set(*c.Producers)
	case cmdExpireProducers:
		forgotten := s.Producers.expire(c.Now, c.Before)
		s.Forgotten = max(s.Forgotten, forgotten)
	}
}

// dropEpochs removes the epochs that ended at or below the log start offset. The one that covers it begins
// there from now on.
func (s *state) dropEpochs() {
	n := 0
	for n+1 < len(s.Epochs) && s.Epochs[n+1].Start <= s.LogStart {
		n++
	}
	s.Epochs = append([]epochStart(nil), s.Epochs[n:]...)
	if len(s.Epochs) > 0 && s.Epochs[0].Start < s.LogStart {
		s.Epochs[0].Start = s.LogStart
	}
}

// endOfEpoch answers OffsetForLeaderEpoch: the largest epoch at or below the wanted one, and where it ends.
func (s *state) endOfEpoch(wanted kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, bool) {
	i := sort.Search(len(s.Epochs), func(i int) bool { return s.Epochs[i].Epoch > wanted })
	if i == 0 {
		return kafka.NoLeaderEpoch, kafka.NoOffset, false
	}
	end := s.NextOffset
	if i < len(s.Epochs) {
		end = s.Epochs[i].Start
	}
	return s.Epochs[i-1].Epoch, end, true
}

// epochAt returns the leader epoch of the record at an offset.
func (s *state) epochAt(o kafka.Offset) kafka.LeaderEpoch {
	i := sort.Search(len(s.Epochs), func(i int) bool { return s.Epochs[i].Start > o })
	if i == 0 {
		return kafka.NoLeaderEpoch
	}
	return s.Epochs[i-1].Epoch
}

// The first byte of an encoded checkpoint is its version. Nodes that only know version 1 would lose
// transactions, so a checkpoint with transactions has version 2. Nodes that only know version 2 look for
// aborted transactions in the checkpoint, and would serve the records of those that are only in .txn files.
// So with such transactions the version is 3. Nodes that only know version 3 would take the records of a tiered
// partition for deleted, so it has version 4. Nodes that only know version 4 would write to a mirror, which has
// version 5. Nodes that only know that would serve delayed records early, so with a delay the version is 6.
const (
	checkpointPlain         = 1
	checkpointTransactional = 2
	checkpointIndexed       = 3
	checkpointTiered        = 4
	checkpointMirror        = 5
	checkpointDelayed       = 6
)

// checkpoint is stored with the segments: the state as of their last entry, and the group's Raft
// configuration at that entry.
type checkpoint struct {
	State          *state       `json:"State"`
	Voters         []uint64     `json:"Voters"`
	Learners       []uint64     `json:"Learners"`
	VotersOutgoing []uint64     `json:"VotersOutgoing,omitempty"`
	LearnersNext   []uint64     `json:"LearnersNext,omitempty"`
	AutoLeave      bool         `json:"AutoLeave,omitempty"`
	Last           wal.Position `json:"Last"`
	// Size is only in snapshots, from feature level 7 on. It is never stored.
	Size *logSize `json:"Size,omitempty"`
}

func newCheckpoint(s *state, last wal.Position, c *pb.ConfState) *checkpoint {
	return &checkpoint{State: s, Last: last, Voters: c.GetVoters(), Learners: c.GetLearners(), VotersOutgoing: c.GetVotersOutgoing(), LearnersNext: c.GetLearnersNext(), AutoLeave: c.GetAutoLeave()}
}

func (c *checkpoint) conf() *pb.ConfState {
	conf := &pb.ConfState{Voters: c.Voters, Learners: c.Learners, VotersOutgoing: c.VotersOutgoing, LearnersNext: c.LearnersNext}
	if c.AutoLeave {
		conf.AutoLeave = &c.AutoLeave
	}
	return conf
}

func (c checkpoint) encode() []byte { return c.encodeWith(c.State.Producers, c.State.transactional()) }

// encodeWith encodes the checkpoint with other producers in place of its own.
func (c checkpoint) encodeWith(ps producers, transactional bool) []byte {
	if ps == nil { // all replicas must have the same bytes, even if one has known producers before
		ps = producers{}
	}
	stored := c
	stored.State = new(*c.State)
	stored.State.Producers = ps
	version := byte(checkpointPlain)
	if transactional || len(c.State.Aborted) > 0 {
		version = checkpointTransactional
	}
	if c.State.AbortedTo > 0 {
		version = checkpointIndexed
	}
	if c.State.Tier != nil {
		version = checkpointTiered
	}
	if c.State.Mirror != nil {
		version = checkpointMirror
	}
	if c.State.Delay != nil {
		version = checkpointDelayed
	}
	return append([]byte{version}, must.JSON(&stored)...)
}

func decodeCheckpoint(b []byte) (*checkpoint, error) {
	if len(b) == 0 || b[0] < checkpointPlain || b[0] > checkpointDelayed {
		return nil, fmt.Errorf("replica checkpoint: %w", wal.ErrUnknownVersion)
	}
	c := &checkpoint{State: newState()}
	if err := json.Unmarshal(b[1:], c); err != nil {
		return nil, fmt.Errorf("replica checkpoint: %w", err)
	}
	if c.State == nil {
		return nil, fmt.Errorf("replica checkpoint: missing state")
	}
	for id, p := range c.State.Producers {
		if p == nil {
			return nil, fmt.Errorf("replica checkpoint: producer %d has no state", id)
		}
	}
	if n := len(c.State.Aborted); n > 0 { // from version 2, or copied from there
		c.State.AbortedTo = max(c.State.AbortedTo, c.State.Aborted[n-1].Last+1)
	}
	return c, nil
}
