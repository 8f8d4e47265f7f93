package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime"

	"chronik/wal/internal/codec"
)

// The layout is drawn in FORMAT.md.
const (
	fileMagic     = "CHRONIKW"
	fileVersion   = 2
	unsalted      = 1    // the version of files without a salt
	headerSize    = 4096 // the header has a block of its own
	headerUsed    = 64   // of which this much is required
	maxGeneration = 1 << 62
	frameAlign    = 512 // frames begin on sectors, so that they can be found again after damage
	frameHead     = 32
	frameMagic    = 0x4b52_4843 // "CHRK"
	recordVersion = 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var le = binary.LittleEndian

// place is a position in the log: a generation and a byte offset in its file.
type place struct {
	Gen uint64
	Pos int64
}

func (p place) less(q place) bool { return p.Gen < q.Gen || p.Gen == q.Gen && p.Pos < q.Pos }

// fileHeader describes one use of a file, a generation. It is written and synced before the first frame, or
// in recovery after the rewritten frames.
type fileHeader struct {
	Gen     uint64
	PrevGen uint64 // 0: none
	PrevEnd int64  // where the previous generation ends; everything before is intact or damaged, never torn
	Synced  int64  // frames up to here were synced before this header was written
	Size    int64  // of the file, allocated
	Salt    uint64 // part of the seed of its frames' checksums; 0: none

	// These change while the file is in use; see witness.go. Older releases ignore them, and may erase them.
	Oldest    uint64 // in the newest file: the oldest generation that the log needs; 0: unknown
	Continued bool   // the next generation has begun
}

func (h fileHeader) encode() []byte {
	b := make([]byte, headerSize)
	copy(b, fileMagic)
	le.PutUint32(b[8:], fileVersion)
	if h.Salt == 0 {
		le.PutUint32(b[8:], unsalted)
	}
	le.PutUint64(b[16:], h.Gen)
	le.PutUint64(b[24:], h.PrevGen)
	le.PutUint64(b[32:], uint64(h.PrevEnd))
	le.PutUint64(b[40:], uint64(h.Synced))
	le.PutUint64(b[48:], uint64(h.Size))
	le.PutUint64(b[56:], h.Salt)
	le.PutUint32(b[12:], crc32.Checksum(b[16:headerUsed], castagnoli))
	le.PutUint64(b[64:], h.Oldest)
	if h.Continued {
		b[72] = 1
	}
	le.PutUint32(b[76:], crc32.Checksum(b[8:76], castagnoli))
	return b
}

// decodeHeader decodes a file's header. live is false for a free file: never used, retired, or with a header
// that a crash has lost. All of these begin with zeros, since a sector is written whole or not at all;
// anything else is damage.
func decodeHeader(b []byte, name string) (h fileHeader, live bool, err error) {
	whole := b
	b = b[:min(len(b), headerUsed)]
	if bytes.Count(b, []byte{0}) == len(b) {
		return h, false, nil
	}
	if len(b) < headerUsed || string(b[:8]) != fileMagic {
		return h, false, &CorruptionError{File: name, What: "not a Chronik write-ahead log header"}
	}
	if v := le.Uint32(b[8:]); v != fileVersion && v != unsalted {
		if versionCorrupt(whole) {
			return h, false, &CorruptionError{File: name, Offset: 8, What: "checksum mismatch in the format version"}
		}
		return h, false, fmt.Errorf("%s: %w %d (supported: %d)", name, ErrUnknownVersion, v, fileVersion)
	}
	h = fileHeader{Gen: le.Uint64(b[16:]), PrevGen: le.Uint64(b[24:]), PrevEnd: int64(le.Uint64(b[32:])), Synced: int64(le.Uint64(b[40:])), Size: int64(le.Uint64(b[48:])), Salt: le.Uint64(b[56:])}
	if crc32.Checksum(b[16:], castagnoli) != le.Uint32(b[12:]) {
		return h, false, &CorruptionError{File: name, Offset: 12, What: "header checksum mismatch"}
	}
	if h.Gen == 0 || h.Gen > maxGeneration || h.PrevGen >= h.Gen || h.PrevEnd < 0 || h.PrevGen > 0 && h.PrevEnd < headerSize || h.Synced < headerSize {
		return h, false, &CorruptionError{File: name, Offset: 16, What: "inconsistent header"}
	}
	if len(whole) >= 80 && crc32.Checksum(whole[8:76], castagnoli) == le.Uint32(whole[76:]) {
		h.Oldest, h.Continued = le.Uint64(whole[64:]), whole[72] == 1
	}
	return h, true, nil
}

// versionCorrupt reports whether a header was written with a known version, whatever it says now.
func versionCorrupt(header []byte) bool {
	if len(header) < 80 {
		return false
	}
	b := bytes.Clone(header[8:76])
	le.PutUint32(b, fileVersion)
	if le.Uint64(header[56:]) == 0 {
		le.PutUint32(b, unsalted)
	}
	return crc32.Checksum(b, castagnoli) == le.Uint32(header[76:])
}

// frame is what one round writes: a head, the payload, and padding to the next sector. The payload is a
// sequence of records.
//
//	0 magic u32 | 4 crc u32 | 8 length u32 | 12 version u8 | 13 check of the head, 3 bytes |
//	16 synced generation u64 | 24 synced position u64
type frame struct {
	length  int
	synced  place
	version byte
}

// seed returns the initial value of a frame's checksum. Frames left over from an earlier use of the file do
// not verify: their generation differs in a few bits, which a CRC always detects. Nor does a frame that a
// client has stored in a record, since clients do not know the salt.
func seed(p place, salt uint64) uint32 {
	var b [24]byte
	le.PutUint64(b[:], p.Gen)
	le.PutUint64(b[8:], uint64(p.Pos))
	if salt == 0 {
		return crc32.Checksum(b[:16], castagnoli)
	}
	le.PutUint64(b[16:], salt)
	return crc32.Checksum(b[:], castagnoli)
}

// headCheck returns a checksum of the frame's head, so that a search for frames need not read all the bytes
// that a false head declares. It is 0 without a salt, as in older files.
func headCheck(h []byte, seed uint32, salt uint64) uint32 {
	if salt == 0 {
		return 0
	}
	return crc32.Update(crc32.Update(seed, castagnoli, h[8:13]), castagnoli, h[16:frameHead]) << 8
}

func encodeFrame(head []byte, at place, salt uint64, synced place, payload [][]byte) {
	n := 0
	for _, p := range payload {
		n += len(p)
	}
	le.PutUint32(head, frameMagic)
	le.PutUint32(head[8:], uint32(n))
	le.PutUint64(head[16:], synced.Gen)
	le.PutUint64(head[24:], uint64(synced.Pos))
	crc := seed(at, salt)
	head[12] = recordVersion
	le.PutUint32(head[12:], headCheck(head, crc, salt)|recordVersion)
	crc = crc32.Update(crc, castagnoli, head[8:frameHead])
	for _, p := range payload {
		prefetch(p)
		crc = crc32.Update(crc, castagnoli, p)
	}
	le.PutUint32(head[4:], crc)
}

// prefetch brings b into this CPU's caches, by reading one byte of each line. These reads wait for memory together,
// while those of a checksum mostly wait one after the other. To sum and copy a batch that is in no cache then takes
// a fifth less time, which is 1 % of a busy broker's.
func prefetch(b []byte) {
	const cacheLine = 64
	var sum byte
	for i := 0; i < len(b); i += cacheLine {
		sum += b[i]
	}
	runtime.KeepAlive(sum)
}

// decodeFrame checks the frame at a place in a file's bytes.
func decodeFrame(b []byte, at place, salt uint64) (f frame, payload []byte, ok bool) {
	if at.Pos+frameHead > int64(len(b)) {
		return f, nil, false
	}
	h := b[at.Pos:]
	n := int64(le.Uint32(h[8:]))
	if le.Uint32(h) != frameMagic || at.Pos+frameHead+n > int64(len(b)) {
		return f, nil, false
	}
	crc := seed(at, salt)
	if salt != 0 && headCheck(h, crc, salt) != le.Uint32(h[12:])&^0xff || crc32.Update(crc, castagnoli, h[8:frameHead+n]) != le.Uint32(h[4:]) {
		return f, nil, false
	}
	return frame{int(n), place{le.Uint64(h[16:]), int64(le.Uint64(h[24:]))}, h[12]}, h[frameHead : frameHead+n], true
}

func aligned(n int64) int64 { return (n + frameAlign - 1) / frameAlign * frameAlign }

func frameSize(payload int) int64 { return aligned(frameHead + int64(payload)) }

// recordType tells the records of a frame apart.
type recordType byte

const (
	recEntries   recordType = 1 // new entries; the first truncates what the group has from there on
	recHardState recordType = 2
	recBirth     recordType = 3
	recReset     recordType = 4 // the log begins after this position; all entries are gone
	recRelease   recordType = 5 // everything up to this position is in segments
	recDrop      recordType = 6
	recRewritten recordType = 7 // entries written again at the head: see invariant 6
)

const (
	recHead   = 1 + 8 + 4
	entryHead = 8 + 8 + 1 + 4
)

func appendRecordHead(b []byte, t recordType, g GroupID, size int) []byte {
	b = append(b, byte(t))
	b = le.AppendUint64(b, uint64(g))
	return le.AppendUint32(b, uint32(size))
}

func entriesSize(es []Entry) int { return 4 + len(es)*entryHead + BytesOf(es) }

func appendEntryHead(b []byte, e *Entry) []byte {
	b = le.AppendUint64(b, uint64(e.Index))
	b = le.AppendUint64(b, uint64(e.Term))
	b = append(b, byte(e.Type))
	return le.AppendUint32(b, uint32(len(e.Data)))
}

func appendPosition(b []byte, p Position) []byte {
	return le.AppendUint64(le.AppendUint64(b, uint64(p.Index)), uint64(p.Term))
}

func appendHardState(b []byte, g GroupID, hs HardState) []byte {
	b = appendRecordHead(b, recHardState, g, 24)
	b = le.AppendUint64(b, uint64(hs.Term))
	b = le.AppendUint64(b, uint64(hs.Vote))
	return le.AppendUint64(b, uint64(hs.Commit))
}

func birthSize(x *Birth) int {
	n := 2 + len(x.Name) + 16 + 4 + 4 + 8*len(x.Voters)
	if x.Self != 0 {
		n += 8
	}
	return n
}

func appendBirth(b []byte, x *Birth) []byte {
	b = appendRecordHead(b, recBirth, x.Group, birthSize(x))
	b = le.AppendUint16(b, uint16(len(x.Name)))
	b = append(b, x.Name...)
	b = append(b, x.Topic[:]...)
	b = le.AppendUint32(b, uint32(x.Partition))
	b = le.AppendUint32(b, uint32(len(x.Voters)))
	for _, v := range x.Voters {
		b = le.AppendUint64(b, uint64(v))
	}
	if x.Self != 0 {
		b = le.AppendUint64(b, uint64(x.Self))
	}
	return b
}

// reader decodes a record's body.
type reader struct {
	codec.Reader
	end int // of the body, in the frame's payload
}

func (r *reader) position() Position { return Position{Index(r.U64()), Term(r.U64())} }

func (r *reader) hardState() HardState {
	return HardState{Term(r.U64()), ReplicaID(r.U64()), Index(r.U64())}
}

func (r *reader) birth(g GroupID) *Birth {
	x := &Birth{Group: g}
	x.Name = string(r.Take(int(r.U16())))
	copy(x.Topic[:], r.Take(16))
	x.Partition = int32(r.U32())
	n := int(r.U32())
	if n > len(r.B)/8 {
		r.Bad = true
		return x
	}
	for range n {
		x.Voters = append(x.Voters, ReplicaID(r.U64()))
	}
	if len(r.B) > 0 {
		x.Self = ReplicaID(r.U64())
	}
	return x
}

// entries decodes a run of entries; Data points into the frame. Their locations
// have only the offset in the frame's payload.
func (r *reader) entries() []Entry {
	n := int(r.U32())
	if r.Bad || n > len(r.B)/entryHead {
		r.Bad = true
		return nil
	}
	es := make([]Entry, 0, n)
	for range n {
		e := Entry{Index: Index(r.U64()), Term: Term(r.U64()), Type: EntryType(r.U8())}
		if size := int(r.U32()); size > 0 {
			e.At.Offset = int64(r.end - len(r.B))
			e.Data = r.Take(size)
		}
		es = append(es, e)
	}
	return es
}
