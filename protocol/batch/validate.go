package batch

import (
	"encoding/binary"
	"errors"

	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// Options are the rules for a produced batch, from the topic's configuration and the request.
type Options struct {
	Partition kafka.TopicPartition // for error texts only
	Version   int16                // of the Produce request; 3 or higher
	Now       kafka.Timestamp
	// LogAppendTime is message.timestamp.type=LogAppendTime. The records' own timestamps are not checked
	// then; the replica sets the batch's timestamp when it appends it (StampAppendTime).
	LogAppendTime bool
	// TimestampBeforeMaxMs and TimestampAfterMaxMs are message.timestamp.before.max.ms and .after.max.ms.
	// math.MaxInt64 and negative values mean no limit.
	TimestampBeforeMaxMs int64
	TimestampAfterMaxMs  int64
	// MaxBytes is max.message.bytes, the limit for the whole batch, both as sent and as stored. 0 means
	// no limit.
	MaxBytes int32
	// MaxRecordBytes is max.decompressed.message.bytes, the limit for each record of a compressed batch. 0 means
	// no limit.
	MaxRecordBytes int32
	// SegmentBytes is segment.bytes: a batch must fit into one segment. 0 means no limit.
	SegmentBytes int64
	// Compression is compression.type, KeepCodec for "producer".
	Compression Codec
	// Level is the compression.gzip.level, .lz4.level or .zstd.level that belongs to Compression; 0 is
	// the codec's default.
	Level int
	// KeysRequired is set for compacted topics. Records without a key are refused.
	KeysRequired bool
	Limits       Limits
	// Inspection, unless it is nil, sees the records as they are read.
	Inspection *Inspection
}

// Validate checks the record set of one partition of a Produce request like Apache Kafka 4.4: it must be
// exactly one batch of magic 2 with valid sizes, CRC-32C, offsets and sequence, and with valid records,
// which must decompress within Options.Limits. err is nil on success.
//
// out is the batch to append, and h its header. It is raw itself, corrected in place if MaxTimestamp or
// the timestamp type was wrong, or a new buffer if the topic has another compression type.
//
// Error codes: INVALID_RECORD, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE,
// INVALID_TIMESTAMP, UNSUPPORTED_COMPRESSION_TYPE, and UNKNOWN_SERVER_ERROR for an unknown codec.
func Validate(raw []byte, o *Options) (out []byte, h Header, err *Error) {
	h, err = frame(raw, o)
	if err != nil {
		err.Framing = true
		return nil, h, err
	}
	if h.BaseOffset != 0 {
		return nil, h, refuse(kerror.InvalidRecord, "The baseOffset of the record batch in the append to %s should be 0, but it is %d", o.Partition, h.BaseOffset)
	}
	if err := tooLarge(len(raw), o); err != nil {
		return nil, h, err
	}
	if crc := Checksum(raw); crc != h.CRC {
		return nil, h, refuse(kerror.CorruptMessage, "Record is corrupt (stored crc = %d, computed crc = %d) in topic partition %s.", h.CRC, crc, o.Partition)
	}
	if err := headerRules(&h, o); err != nil {
		return nil, h, err
	}
	newest, err := records(raw, &h, o)
	if err != nil {
		return nil, h, err
	}
	if o.Compression != KeepCodec && o.Compression != h.Codec() {
		if raw, err = recompress(raw, o); err != nil {
			return nil, h, err
		}
		if err := tooLarge(len(raw), o); err != nil {
			return nil, h, err
		}
		h, _ = ParseHeader(raw)
	}
	if !o.LogAppendTime && (h.MaxTimestamp != newest || h.LogAppendTime()) {
		setTimestamp(raw, false, newest)
		h, _ = ParseHeader(raw)
	}
	if o.SegmentBytes > 0 && int64(len(raw)) > o.SegmentBytes {
		return nil, h, refuse(kerror.RecordListTooLarge, "Message batch size is %d bytes in append to partition %s, which exceeds the maximum configured segment size of %d.", len(raw), o.Partition, o.SegmentBytes)
	}
	return raw, h, nil
}

func tooLarge(size int, o *Options) *Error {
	if o.MaxBytes > 0 && size > int(o.MaxBytes) {
		return refuse(kerror.MessageTooLarge, "The record batch size in the append to %s is %d bytes which exceeds the maximum configured value of %d.", o.Partition, size, o.MaxBytes)
	}
	return nil
}

// frame parses the header of the one batch that raw must consist of. An impossible magic or length is
// CORRUPT_MESSAGE. Anything else that is not one batch of magic 2 is INVALID_RECORD (KIP-98: Produce
// v3+).
func frame(raw []byte, o *Options) (Header, *Error) {
	size, magic, err := peek(raw)
	if err != nil {
		return Header{}, err
	}
	if size == 0 {
		return Header{}, refuse(kerror.InvalidRecord, "Produce requests with version %d must have at least one record batch per partition", o.Version)
	}
	if magic != 2 {
		return Header{}, refuse(kerror.InvalidRecord, "Produce requests with version %d are only allowed to contain record batches with magic version 2", o.Version)
	}
	h, ok := ParseHeader(raw)
	if !ok {
		return h, refuse(kerror.CorruptMessage, "Record batch of %d bytes is smaller than its header (%d)", size, HeaderSize)
	}
	switch {
	case o.Version >= 7:
	case !h.Codec().Valid():
		return h, unknownCodec(&h, o)
	case h.Codec() == Zstd:
		return h, refuse(kerror.UnsupportedCompressionType, "Produce requests with version %d are not allowed to use ZStandard compression", o.Version)
	}
	if size == len(raw) {
		return h, nil
	}
	if _, _, err := peek(raw[size:]); err != nil {
		return h, err
	}
	return h, refuse(kerror.InvalidRecord, "Produce requests with version %d are only allowed to contain exactly one record batch per partition", o.Version)
}

// smallest is the size of the smallest message of the oldest format, in bytes.
const smallest = 14

// peek returns the size and the magic of the batch at the start of b. size is 0 if that batch is
// incomplete.
func peek(b []byte) (size int, magic int8, err *Error) {
	if len(b) < LengthPrefix {
		return 0, 0, nil
	}
	length := int(int32(binary.BigEndian.Uint32(b[offLength:])))
	if length < smallest {
		return 0, 0, refuse(kerror.CorruptMessage, "Record size %d is less than the minimum record overhead (%d)", length, smallest)
	}
	if len(b) <= offMagic {
		return 0, 0, nil
	}
	magic = int8(b[offMagic])
	if magic < 0 || magic > 2 {
		return 0, 0, refuse(kerror.CorruptMessage, "Invalid magic found in record: %d", magic)
	}
	if len(b) < length+LengthPrefix {
		return 0, 0, nil
	}
	return length + LengthPrefix, magic, nil
}

// headerRules checks the rules that concern only the header.
func headerRules(h *Header, o *Options) *Error {
	inRange := int64(h.LastDelta) + 1
	switch {
	case !h.Codec().Valid():
		return unknownCodec(h, o)
	case inRange <= 0:
		return refuse(kerror.InvalidRecord, "Batch has an invalid offset range: [%d, %d] in topic partition %s", h.BaseOffset, h.LastOffset(), o.Partition)
	case h.RecordCount <= 0:
		return refuse(kerror.InvalidRecord, "Invalid reported count for record batch: %d in topic partition %s", h.RecordCount, o.Partition)
	case inRange != int64(h.RecordCount):
		return refuse(kerror.InvalidRecord, "Inconsistent batch offset range [%d, %d] and count of records %d in topic partition %s", h.BaseOffset, h.LastOffset(), h.RecordCount, o.Partition)
	case h.Control():
		return refuse(kerror.InvalidRecord, "Clients are not allowed to write control records in topic partition %s", o.Partition)
	case h.ProducerID > kafka.NoProducer && h.BaseSequence < 0:
		return refuse(kerror.InvalidRecord, "Invalid sequence number %d in record batch with producerId %d in topic partition %s", h.BaseSequence, h.ProducerID, o.Partition)
	case h.ProducerID < kafka.NoProducer, h.ProducerID > kafka.NoProducer && h.ProducerEpoch < 0:
		return refuse(kerror.InvalidRecord, "Invalid producer id %d with epoch %d in record batch in topic partition %s", h.ProducerID, h.ProducerEpoch, o.Partition)
	}
	return nil
}

// unknownCodec returns the error for a codec that does not exist. It is not UNSUPPORTED_COMPRESSION_TYPE,
// since Apache Kafka does not check for this and fails with an internal error.
func unknownCodec(h *Header, o *Options) *Error {
	return refuse(kerror.UnknownServerError, "Unknown compression type id: %d in topic partition %s", int8(h.Codec()), o.Partition)
}

// recordCheck collects the errors of single records. After such an error, the remaining records are still
// checked.
type recordCheck struct {
	o          Options // a pointer would move the caller's to the heap, together with found
	appendTime bool    // the batch claims to have the broker's timestamp
	total      int
	timestamps bool
	found      []RecordError
}

// records checks all records and returns the newest of their own timestamps, or NoTimestamp if none has
// one.
func records(raw []byte, h *Header, o *Options) (kafka.Timestamp, *Error) {
	var c cursor
	if err := c.open(h.Codec(), raw[HeaderSize:], o.Limits.orDefaults()); err != nil {
		return 0, damaged(err, o)
	}
	defer c.close()
	c.inspection = o.Inspection
	if h.Codec() == LZ4 {
		if err := checkLZ4Frame(raw[HeaderSize:]); err != nil {
			return 0, damaged(err, o)
		}
	}
	if h.Codec() != Uncompressed {
		c.largest = int(o.MaxRecordBytes)
	}
	check := recordCheck{o: *o, appendTime: h.LogAppendTime()}
	fast := check.skimmer(h.BaseTimestamp, c.largest)
	newest := kafka.NoTimestamp
	for i := int32(0); i < h.RecordCount; i++ {
		if !check.appendTime {
			size, next := fast.skim(c.window[c.pos:], i, h.RecordCount)
			c.pos, i = c.pos+size, next
			if i == h.RecordCount {
				break
			}
		}
		r, ok := c.record()
		if !ok {
			return 0, damaged(c.err, o)
		}
		if r.offsetDelta != i {
			return 0, refuse(kerror.InvalidRecord, "Record %d of the batch has offset delta %d; deltas must count from 0 in topic partition %s", i, r.offsetDelta, o.Partition)
		}
		own := h.BaseTimestamp + kafka.Timestamp(r.timestampDelta)
		claimed := own
		if check.appendTime {
			claimed = h.MaxTimestamp
		}
		check.record(i, &r, claimed)
		if o.Inspection != nil {
			o.Inspection.visit(i)
		}
		newest = max(newest, own) // the batch is stored with the producer's timestamps, whatever it claims
	}
	if !c.atEnd() {
		return 0, damaged(c.err, o)
	}
	if check.total > 0 {
		return 0, rejected(check.found, check.total, check.timestamps)
	}
	return max(newest, fast.newest), nil
}

// damaged translates an error of reading records for the client.
func damaged(err error, o *Options) *Error {
	beyond := func(limit Limit, what string, size int64) *Error {
		e := refuse(kerror.MessageTooLarge, "The record batch in the append to %s "+what, o.Partition, size)
		e.Limit = limit
		return e
	}
	switch l := o.Limits.orDefaults(); {
	case errors.Is(err, ErrLargeRecord):
		return refuse(kerror.InvalidRecord, "A record exceeds max.decompressed.message.bytes (%d) in topic partition %s",
			o.MaxRecordBytes, o.Partition)
	case errors.Is(err, errTooMuch):
		return beyond(DecompressedLimit, "exceeds the limit of %d bytes when decompressed", l.Decompressed)
	case errors.Is(err, errMemory):
		return beyond(MemoryLimit, "exceeds the limit of %d bytes of memory for decompression", l.Memory)
	case errors.Is(err, errWindow):
		return beyond(FormatLimit, "exceeds the limit of %d bytes for the zstd window", widestWindow)
	case errors.Is(err, errOutputTooLarge):
		return beyond(FormatLimit, "exceeds max.message.bytes (%d) with the topic's compression.type", int64(o.MaxBytes))
	}
	return refuse(kerror.InvalidRecord, "%s in topic partition %s", err, o.Partition)
}

func (c *recordCheck) record(index int32, r *rawRecord, timestamp kafka.Timestamp) {
	switch {
	case c.o.KeysRequired && r.keyLength < 0:
		c.add(index, false, func() string {
			return "Compacted topic cannot accept message without key in topic partition " + c.o.Partition.String() + "."
		})
	case !c.o.LogAppendTime && timestamp != kafka.NoTimestamp:
		if !c.timely(timestamp) {
			c.add(index, true, func() string { return c.rangeText(index, timestamp) })
		}
	case c.appendTime:
		c.add(index, true, func() string {
			return "Invalid timestamp type in message. Producer should not set timestamp type to LogAppendTime."
		})
	}
}

// add counts a record at fault. Only the first maxRecordErrors get a text.
func (c *recordCheck) add(index int32, timestamp bool, text func() string) {
	c.total++
	c.timestamps = c.timestamps || timestamp
	if len(c.found) < maxRecordErrors {
		c.found = append(c.found, RecordError{index, text()})
	}
}
