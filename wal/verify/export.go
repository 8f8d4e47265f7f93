package verify

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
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

// Export writes the records of a partition (TOPIC-P) as JSON lines, in the order of offsets. It takes what it can from a
// corrupt directory: it needs neither manifest nor indexes nor metadata, and skips corrupt batches, which are in the report.
// Errors: those of Dump. If a group was renamed, or has lost both its creation record and its manifest, its name is only in
// the metadata; resolve, which may be nil, looks it up there.
func Export(fsys vfs.FS, dir, name string, resolve func(*Salvaged) wal.GroupID, progress Progress, w io.Writer) (*Report, error) {
	format, lock, unknown := wal.InspectDir(vfs.ReadOnly(fsys), dir)
	if lock == nil {
		return nil, unknown
	}
	defer func() { _ = lock.Close() }()
	s, err := Salvage(fsys, dir, format, progress)
	if err == nil {
		err = s.failed(unknown)
	}
	if err != nil {
		return nil, err
	}
	id := wal.GroupID(0)
	for g, r := range s.Replicas { // the last one: earlier ones are left over from deleted topics
		if cmp.Or(r.Name, FallbackName(g)) == name {
			id = max(id, g)
		}
	}
	if id == 0 && resolve != nil {
		id = resolve(s)
	}
	if id == 0 || (s.Replicas[id] == nil && !s.Damaged()) {
		return s.Report, fmt.Errorf("%w: %s", ErrNoPartition, name)
	}
	return s.export(s.Replica(id), w)
}

func (x *Salvaged) export(replica *Replica, w io.Writer) (*Report, error) {
	if err := errors.Join(x.Search(replica.Group), replica.Collect()); err != nil {
		return nil, err
	}
	for _, lost := range replica.Lost {
		x.problem(x.Reader.Dir(replica.Group), -1, "offsets %d to %d are missing", lost.From, lost.To-1)
	}
	ends := transactionEnds{}
	err := replica.Each(func(h *batch.Header, data []byte, _ bool) error {
		if !h.Control() {
			return nil
		}
		if m, ok := batch.ParseMarker(data); ok {
			ends[h.ProducerID] = append(ends[h.ProducerID], transactionEnd{h.BaseOffset, m.Commit})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	err = replica.Each(func(h *batch.Header, data []byte, committed bool) error {
		if h.Control() {
			return nil
		}
		for r, err := range batch.Records(data) {
			if err != nil {
				x.problem(x.Reader.Dir(replica.Group), -1, "cannot decode the batch at offset %d: %v", h.BaseOffset, err)
				break
			}
			if err := lines.Encode(exported(&r, ends.outcome(h), committed)); err != nil {
				return err
			}
		}
		return nil
	})
	if err := errors.Join(err, out.Flush()); err != nil {
		return nil, err
	}
	return x.Report, nil
}

func exported(r *batch.Record, transaction string, committed bool) *exportedRecord {
	x := &exportedRecord{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value,
		Transaction: transaction, Unconfirmed: !committed}
	for _, h := range r.Headers {
		x.Headers = append(x.Headers, exportedHeader{[]byte(h.Key), h.Value})
	}
	return x
}
