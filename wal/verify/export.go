package verify

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"unicode/utf8"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs"
)

// exportedRecord is one line of Export, in the form that `chronik-server topic produce --json` reads.
type exportedRecord struct {
	Offset      kafka.Offset     `json:"offset"`
	Timestamp   kafka.Timestamp  `json:"timestamp"`
	Key         exportedBytes    `json:"key"`
	Value       exportedBytes    `json:"value"`
	Headers     []exportedHeader `json:"headers,omitempty"`
	Transaction string           `json:"transaction,omitempty"`
	Unconfirmed bool             `json:"above_high_watermark,omitempty"`
}

type exportedHeader struct {
	Key   exportedBytes `json:"key"`
	Value exportedBytes `json:"value"`
}

// exportedBytes is null, a string if JSON can carry it unchanged and a terminal can show it, or else
// {"base64": "..."}.
type exportedBytes []byte

// MarshalJSON implements json.Marshaler.
func (b exportedBytes) MarshalJSON() ([]byte, error) {
	unescaped := func(r rune) bool { return r >= 0x7f && r <= 0x9f } // control characters that JSON leaves as they are
	switch {
	case b == nil:
		return []byte("null"), nil
	case utf8.Valid(b) && !bytes.ContainsFunc(b, unescaped):
		return json.Marshal(string(b))
	}
	return json.Marshal(map[string][]byte{"base64": b})
}

// transactionEnds has the markers of each producer, by offset.
type transactionEnds map[kafka.ProducerID][]transactionEnd

type transactionEnd struct {
	offset kafka.Offset
	commit bool
}

// outcome returns what became of a batch's transaction, or "" if it has none.
func (t transactionEnds) outcome(h *batch.Header) string {
	ends := t[h.ProducerID]
	at, _ := slices.BinarySearchFunc(ends, h.BaseOffset, func(e transactionEnd, o kafka.Offset) int {
		return cmp.Compare(e.offset, o)
	})
	switch {
	case !h.Transactional():
		return ""
	case at == len(ends):
		return "open"
	case ends[at].commit:
		return "committed"
	}
	return "aborted"
}

// Export writes the records of a partition (TOPIC-P) as JSON lines, in the order of offsets. It takes what it can
// from a corrupt directory: it needs neither manifest nor indexes nor metadata, and skips corrupt batches, which
// are in the report. Errors: those of Dump.
func Export(fsys vfs.FS, dir, name string, progress Progress, w io.Writer) (*Report, error) {
	s, err := openStopped(fsys, dir, progress)
	if err != nil {
		return nil, err
	}
	defer s.close()
	id := wal.GroupID(0)
	for _, g := range s.ids() { // the last one: earlier ones are left over from deleted topics
		if g != wal.MetaGroup && s.name(g) == name {
			id = g
		}
	}
	if id == 0 {
		return s.Report, fmt.Errorf("%w: %s", ErrNoPartition, name)
	}
	s.salvage, s.meter.total = true, 2*s.meter.total
	ends, problems := transactionEnds{}, len(s.Problems)
	err = s.intactBatches(id, func(b *located, _ bool) error {
		if !b.header.Control() {
			return nil
		}
		if m, ok := batch.ParseMarker(b.data); ok {
			ends[b.header.ProducerID] = append(ends[b.header.ProducerID], transactionEnd{b.header.BaseOffset, m.Commit})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.Groups, s.Problems = nil, s.Problems[:problems] // the second pass finds them again
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	err = s.intactBatches(id, func(b *located, committed bool) error {
		if b.header.Control() {
			return nil
		}
		for r, err := range batch.Records(b.data) {
			if err != nil {
				s.problem(b.file, b.pos, "cannot decode the batch at offset %d: %v", b.header.BaseOffset, err)
				break
			}
			if err := lines.Encode(exported(&r, ends.outcome(&b.header), committed)); err != nil {
				return err
			}
		}
		return nil
	})
	if err := errors.Join(err, out.Flush()); err != nil {
		return nil, err
	}
	return s.Report, nil
}

func exported(r *batch.Record, transaction string, committed bool) *exportedRecord {
	x := &exportedRecord{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value,
		Transaction: transaction, Unconfirmed: !committed}
	for _, h := range r.Headers {
		x.Headers = append(x.Headers, exportedHeader{[]byte(h.Key), h.Value})
	}
	return x
}

// intactBatches visits each batch of a group that verifies, once.
func (s *stopped) intactBatches(id wal.GroupID, visit visitor) error {
	next := kafka.Offset(0)
	once := func(b *located, committed bool) error {
		if !b.ok || b.header.BaseOffset < next { // without a manifest, files and log may overlap
			return nil
		}
		next = b.header.NextOffset()
		return visit(b, committed)
	}
	if s.segments[id] == nil {
		segs, err := s.reader.Guess(id)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for i := range segs {
			if err := s.scanSegment(id, &segs[i], once); err != nil {
				return err
			}
		}
	}
	return s.group(id, once)
}

// indexIntact reports whether all rows of a segment's index verify.
func (s *stopped) indexIntact(id wal.GroupID, seg *segment.SegmentInfo) bool {
	intact := true
	return s.reader.Index(id, seg, func(_ int64, r *segment.Row) error {
		intact = intact && r != nil
		return nil
	}) == nil && intact
}

// scanSegment visits the batches of a segment without its index. It ends where a batch's length is corrupt.
func (s *stopped) scanSegment(id wal.GroupID, seg *segment.SegmentInfo, visit visitor) error {
	name, size := path.Join(s.reader.Dir(id), seg.File()), seg.Bytes
	f, err := s.reader.Batches(id, seg)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	r := bufio.NewReader(io.NewSectionReader(f, 0, size))
	for pos := int64(0); pos < size; {
		head, _ := r.Peek(batch.HeaderSize)
		length, ok := batch.Size(head)
		if !ok || pos+int64(length) > size {
			if slices.ContainsFunc(head, func(b byte) bool { return b != 0 }) { // zeros are padding
				s.problem(name, pos, "no batch starts here; the rest of the file is skipped")
			}
			return nil
		}
		b := &located{data: make([]byte, length), file: name, pos: pos}
		if _, err := io.ReadFull(r, b.data); errors.Is(err, io.ErrUnexpectedEOF) {
			s.problem(name, pos, "the file ends within a batch")
			return nil
		} else if err != nil {
			return fmt.Errorf("%s at %d: %w", name, pos, err)
		}
		b.header, _ = batch.ParseHeader(b.data)
		if b.ok = batch.Intact(b.data); !b.ok {
			s.problem(name, pos, "checksum mismatch in the batch at offset %d", b.header.BaseOffset)
		}
		if err := visit(b, true); err != nil {
			return err
		}
		pos += int64(length)
	}
	return nil
}
