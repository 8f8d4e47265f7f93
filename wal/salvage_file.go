package wal

import (
	"bytes"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"

	"chronik/wal/vfs"
)

// salvagedFile is a file of a log that may be corrupt. If its header is corrupt, only Gen and Salt are known.
type salvagedFile struct {
	fileHeader
	name string
	end  int64 // according to the next header; 0: unknown

	shared *SharedFile
}

func (f *salvagedFile) readHeader(fsys vfs.FS) error {
	file, err := fsys.Open(f.name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	head, err := readAll(file, frameAlign)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if h, live, _ := decodeHeader(head, f.name); live {
		f.fileHeader = h
	}
	return nil
}

// guessHeader recovers Gen and Salt for a file without a valid header. A kept file's name contains its file generation.
// Otherwise it tries candidates until a frame verifies, starting at the frame's synced mark, which is at most slightly
// older.
func (f *salvagedFile) guessHeader(fsys vfs.FS, salt uint64) error {
	if gen, err := strconv.ParseUint(strings.TrimSuffix(path.Base(f.name), keptSuffix), 10, 62); err == nil {
		f.Gen, f.Salt = gen, salt
		return nil
	}
	raw, err := ReadFile(fsys, f.name)
	for pos := int64(headerSize); pos+frameHead <= int64(len(raw)); pos += frameAlign {
		for ahead := range uint64(3) {
			at := place{le.Uint64(raw[pos+16:]) + ahead, pos}
			for _, salt := range [...]uint64{salt, le.Uint64(raw[56:])} {
				if salt == 0 { // a client could forge an unsalted frame inside a record
					continue
				}
				if _, _, ok := decodeFrame(raw, at, salt); ok {
					f.Gen, f.Salt = at.Gen, salt
					return err
				}
			}
		}
	}
	return err
}

// part is the payload of a frame, or the corrupt bytes between two frames.
type part struct {
	pos                int64
	bytes              []byte
	corrupt, corrected bool
}

// parts reads the file up to its end, or to a round that was torn before it was synced.
func (f *salvagedFile) parts(fsys vfs.FS) (parts []part, err error) {
	raw, err := ReadFile(fsys, f.name)
	if err != nil {
		return nil, err
	}
	size := int64(len(raw))
	synced := f.Synced
	next := int64(headerSize)
	if f.end > 0 && !IsKept(f.name) { // references to a kept file may lead beyond its end
		size, synced = min(size, f.end), f.end
	}
	for pos := next; pos+frameHead <= size; pos = max(next, pos+frameAlign) {
		at := place{f.Gen, pos}
		fr, payload, ok := decodeFrame(raw, at, f.Salt)
		corrected := !ok && pos == next && correctFrame(raw, at, f.Salt)
		if corrected {
			fr, payload, ok = decodeFrame(raw, at, f.Salt)
		}
		if !ok {
			continue
		}
		if pos > next {
			parts = append(parts, part{pos: next, bytes: raw[next:pos], corrupt: true})
		}
		if fr.synced.Gen == f.Gen {
			synced = max(synced, fr.synced.Pos)
		}
		parts, next = append(parts, part{pos: pos, bytes: payload, corrected: corrected}), pos+frameSize(fr.length)
	}
	synced = max(synced, f.end)
	if f.end == 0 && size < f.Size && !IsKept(f.name) && cutAt(raw, next) {
		synced = f.Size
	}
	for i, p := range parts {
		if p.corrupt && p.pos >= synced {
			return parts[:i], nil
		}
	}
	if next < synced {
		parts = append(parts, part{pos: next, bytes: raw[min(next, size):min(synced, size)], corrupt: true})
	}
	return parts, nil
}

// eachEntry visits the part's entries. In corrupt bytes it searches for records.
func (p *part) eachEntry(file *SharedFile, visit func(*Found)) {
	record := func(t recordType, id GroupID, body *reader) {
		if t != recEntries && t != recRewritten {
			return
		}
		for _, e := range body.entries() {
			e.Data = bytes.Clone(e.Data)
			e.At = Location{file, p.pos + frameHead + e.At.Offset}
			if p.corrupt || p.corrected {
				e.At = Location{}
			}
			visit(&Found{e, id, t == recEntries && !p.corrupt, p.corrupt})
		}
	}
	if !p.corrupt {
		_ = eachRecord(p.bytes, record) // replay reports a malformed frame
		return
	}
	for b := p.bytes; len(b) > 0; {
		n := entriesRecordSize(b)
		_ = eachRecord(b[:n], record) // the entries before a malformed one still count
		b = b[max(n, 1):]
	}
}

// entriesRecordSize returns the size of the record at the start of b if it looks like one with entries, or else 0.
func entriesRecordSize(b []byte) int {
	if len(b) < recHead+4+entryHead || (recordType(b[0]) != recEntries && recordType(b[0]) != recRewritten) {
		return 0
	}
	size, count := int(le.Uint32(b[9:])), int(le.Uint32(b[recHead:]))
	first := b[recHead+4:]
	small := le.Uint64(b[1:])>>40 == 0 && le.Uint64(first)>>48 == 0 && le.Uint64(first[8:])>>31 == 0
	least := 4 + count*entryHead + int(le.Uint32(first[17:]))
	wrongSize := least > size || (count == 1 && least != size)
	if !small || count == 0 || wrongSize || recHead+size > len(b) {
		return 0
	}
	return recHead + size
}
