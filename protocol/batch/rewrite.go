package batch

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"math"

	"chronik/protocol/kafka"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C that the header of b should have, which covers everything from the
// attributes on. b is one whole batch.
func Checksum(b []byte) uint32 { return crc32.Checksum(b[offAttributes:], castagnoli) }

// Intact reports whether b is exactly one batch of magic 2 with a correct CRC. Nothing else is checked.
func Intact(b []byte) bool {
	h, ok := ParseHeader(b)
	return ok && h.Size == len(b) && Checksum(b) == h.CRC
}

const (
	appendTimeBit = 0x08
)

// StampAppendTime sets the timestamp of b, one whole batch, to the broker's time
// (message.timestamp.type=LogAppendTime). The records keep their own timestamps, but readers use now for
// all of them. The CRC is updated.
func StampAppendTime(b []byte, now kafka.Timestamp) { setTimestamp(b, true, now) }

func setTimestamp(b []byte, appendTime bool, newest kafka.Timestamp) {
	attributes := binary.BigEndian.Uint16(b[offAttributes:]) &^ appendTimeBit
	if appendTime {
		attributes |= appendTimeBit
	}
	binary.BigEndian.PutUint16(b[offAttributes:], attributes)
	binary.BigEndian.PutUint64(b[offMaxTime:], uint64(newest))
	seal(b)
}

// seal sets the length and the CRC of a finished batch.
func seal(b []byte) {
	binary.BigEndian.PutUint32(b[offLength:], uint32(len(b)-LengthPrefix))
	binary.BigEndian.PutUint32(b[offCRC:], Checksum(b))
}

// recompress returns a copy of b, one whole batch, with its records compressed by a topic's codec and level. Apart
// from the records, only attributes, length and CRC change. The error is MESSAGE_TOO_LARGE for a batch beyond the
// topic's Limits. Any other error means that b is damaged.
func recompress(b []byte, o *Options) ([]byte, *Error) {
	codec, level := o.Compression, o.Level
	h, ok := ParseHeader(b)
	if !ok || h.Size != len(b) || !codec.Valid() {
		panic("BUG: Recompress wants one whole batch and a codec")
	}
	var c cursor
	if err := c.open(h.Codec(), b[HeaderSize:], o.Limits.orDefaults()); err != nil {
		return nil, damaged(err, o)
	}
	defer c.close()
	section, err := c.rest()
	if err != nil {
		return nil, damaged(err, o)
	}
	out := make([]byte, HeaderSize, HeaderSize+min(len(section), maxWindow)/2+64)
	copy(out, b)
	attributes := binary.BigEndian.Uint16(b[offAttributes:])&^codecMask | uint16(codec)
	binary.BigEndian.PutUint16(out[offAttributes:], attributes)
	if len(section) <= maxWindow {
		out = compress(codec, level, out, section)
	} else if out, err = c.compressRest(codec, level, out, section, int(cmp.Or(o.MaxBytes, math.MaxInt32))); err != nil {
		return nil, damaged(err, o)
	}
	seal(out)
	return out, nil
}

// rest returns everything that follows in one piece, or a first piece of more than maxWindow bytes.
func (c *cursor) rest() ([]byte, error) {
	if c.src == nil {
		return c.window[c.pos:], c.err
	}
	var out []byte
	for {
		out = append(out, c.window[c.pos:]...)
		c.pos = len(c.window)
		if c.src == nil || len(out) > maxWindow || !c.more() {
			return out, c.err
		}
	}
}
