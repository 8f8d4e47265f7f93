package replica

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal"
	"chronik/wal/tier"
)

// commandByte is the first byte of a command entry. A batch cannot begin with it, since its first byte is the
// highest one of its base offset.
const commandByte = 0xFF

const (
	commandVersion = 1
	commandSize    = 3 + 3*8
	// jsonCommandVersion is the form of the commands with a body: their header, and JSON.
	jsonCommandVersion = 2
)

// commandKind is what a command does.
type commandKind byte

const (
	cmdRoll            commandKind = 1 // seal the open segment here
	cmdAdvanceLogStart commandKind = 2 // Offset; from retention at feature level 8, also Now and From
	cmdExpireProducers commandKind = 3 // Now, Before
	cmdTier            commandKind = 4 // Tier; needs feature level 3
	cmdSetProducers    commandKind = 5 // Producers; needs feature level 4
	cmdSkip            commandKind = 6 // Offset is that of a mirror's next batch; needs feature level 4
	cmdMirror          commandKind = 7 // Mirror; needs feature level 4
	cmdDelay           commandKind = 8 // Offset, DelayMs; needs feature level 5
	cmdTrackRecordsEnd commandKind = 9 // needs feature level 8
)

// command is decided by the leader and done by all replicas when it is applied.
type command struct {
	Kind   commandKind
	Offset kafka.Offset
	// Now is the leader's time. A producer that has appended nothing since the last such command is marked
	// with Now, and is forgotten when its mark is older than Before. The timestamps of batches are not used,
	// since clients may replay old data.
	Now, Before kafka.Timestamp
	// DelayMs is the delivery delay of a cmdDelay. It is encoded in the place of Before.
	DelayMs int64
	// From is the first offset of the contiguous range that retention has deleted. It is encoded in the place of Before.
	From      kafka.Offset
	Tier      *tier.Change
	Producers *producers
	Mirror    *mirrorChange
}

// body returns the field that is stored as JSON, or nil if the command has the fixed form.
func (c *command) body() any {
	switch c.Kind {
	case cmdTier:
		return &c.Tier
	case cmdSetProducers:
		return &c.Producers
	case cmdMirror:
		return &c.Mirror
	}
	return nil
}

// isFixed reports whether an entry is a command of a kind that has no body.
func isFixed(e *wal.Entry, kind commandKind) bool {
	return len(e.Data) == commandSize && isCommand(e) && commandKind(e.Data[2]) == kind
}

func inJSON(d []byte, kind commandKind) bool {
	return len(d) > 3 && d[0] == commandByte && d[1] == jsonCommandVersion && commandKind(d[2]) == kind
}

func (c command) encode() []byte {
	if c.body() != nil {
		return append([]byte{commandByte, jsonCommandVersion, byte(c.Kind)}, must.JSON(new(c).body())...) // only a copy escapes
	}
	b := []byte{commandByte, commandVersion, byte(c.Kind)}
	b = binary.BigEndian.AppendUint64(b, uint64(c.Offset))
	b = binary.BigEndian.AppendUint64(b, uint64(c.Now))
	if c.Kind == cmdDelay {
		return binary.BigEndian.AppendUint64(b, uint64(c.DelayMs))
	}
	if c.Kind == cmdAdvanceLogStart {
		return binary.BigEndian.AppendUint64(b, uint64(c.From))
	}
	return binary.BigEndian.AppendUint64(b, uint64(c.Before))
}

func isCommand(e *wal.Entry) bool {
	return e.Type == wal.EntryNormal && len(e.Data) > 0 && e.Data[0] == commandByte
}

func isBatch(e *wal.Entry) bool {
	return e.Type == wal.EntryNormal && len(e.Data) > 0 && e.Data[0] != commandByte
}

// skipsTo returns the offset of a cmdSkip, and 0 for other entries.
func skipsTo(e *wal.Entry) kafka.Offset {
	if !isFixed(e, cmdSkip) {
		return 0
	}
	return decodeCommand(e).Offset
}

// carriesBatches reports whether a message contains batches that a node with a full disk or backlog must
// refuse. They are neither stored nor acknowledged, and the leader sends them again until there is room.
//
// Small entries are accepted: votes, commits, and commands that delete records. Such a command brings the
// batches before it in the same message, at most 8 MiB (raftnode.Node.Together). Otherwise it could never be
// committed, and nothing would make room.
func carriesBatches(m any) (batches bool) {
	x, ok := m.(*message.RaftMessage)
	if !ok || x.Msg == nil || x.Msg.GetType() != raftpb.MsgApp {
		return false
	}
	for _, e := range x.Msg.Entries {
		switch d := e.GetData(); {
		case e.GetType() != raftpb.EntryNormal || len(d) == 0:
		case deletes(d):
			return false
		case d[0] != commandByte:
			batches = true
		}
	}
	return batches
}

// deletes reports whether an entry's data is a command that makes room.
func deletes(d []byte) bool {
	return len(d) == commandSize && d[0] == commandByte && commandKind(d[2]) == cmdAdvanceLogStart || inJSON(d, cmdTier)
}

func decodeCommand(e *wal.Entry) command {
	if len(e.Data) > 3 && e.Data[1] == jsonCommandVersion {
		c := command{Kind: commandKind(e.Data[2])}
		if err := json.Unmarshal(e.Data[3:], c.body()); err != nil {
			panic(fmt.Sprintf("BUG: entry %d is an invalid command of kind %d: %v", e.Index, c.Kind, err))
		}
		return c
	}
	if len(e.Data) != commandSize || e.Data[1] != commandVersion {
		panic(fmt.Sprintf("BUG: entry %d is a command of an unknown form", e.Index))
	}
	c := command{
		Kind:   commandKind(e.Data[2]),
		Offset: kafka.Offset(binary.BigEndian.Uint64(e.Data[3:])),
		Now:    kafka.Timestamp(binary.BigEndian.Uint64(e.Data[11:])),
	}
	last := binary.BigEndian.Uint64(e.Data[19:])
	switch c.Kind {
	case cmdDelay:
		c.DelayMs = int64(last)
	case cmdAdvanceLogStart:
		c.From = kafka.Offset(last)
	default:
		c.Before = kafka.Timestamp(last)
	}
	return c
}
