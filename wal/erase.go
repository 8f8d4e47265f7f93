package wal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"syscall"

	"chronik/wal/vfs"
)

// ErrNotErasable means that a kept file contains bytes outside valid frames, which cannot be attributed to a group.
var ErrNotErasable = errors.New("the file has data outside of valid frames")

// EraseEntries zeros the data of the entries in a kept file for which dead returns true. It scans about budget bytes from
// pos, which is 0 on the first call. It returns where to continue, or 0 at the end. Frames get new checksums; a crash may
// leave one invalid, but changes no other entry. dead must not keep the data.
func EraseEntries(f vfs.File, gen uint64, pos, budget int64, dead func(GroupID, []byte) bool) (next int64, err error) {
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	b, _ := readAll(f, headerSize) // a short header does not verify
	h, live, err := decodeHeader(b, "")
	if err != nil || !live || h.Gen != gen {
		return 0, ErrNotErasable
	}
	pos = max(pos, headerSize)
	changed := false
	in := &readAhead{file: f, size: size}
	for end := min(pos+budget, size); pos < end; pos += aligned(int64(len(b))) {
		if b, err = readInto(b, io.NewSectionReader(in, pos, size), min(frameHead, size-pos)); err != nil {
			return 0, err
		}
		n, framed := end-pos, len(b) == frameHead && le.Uint32(b) == frameMagic
		n = aligned(n)
		if framed {
			n = frameHead + int64(le.Uint32(b[8:]))
		}
		if b, err = readInto(b, io.NewSectionReader(in, pos, size), min(n, size-pos)); err != nil {
			return 0, err
		}
		if !framed {
			if !erased(b) {
				return 0, ErrNotErasable
			}
			continue
		}
		wrote, err := eraseFrame(f, b, place{gen, pos}, h.Salt, dead)
		if err != nil {
			return 0, err
		}
		changed = changed || wrote
	}
	// The last sync is for zeros that an earlier process has left in the page cache.
	if changed || pos >= size {
		if err := f.Sync(); errors.Is(err, syscall.ENOSPC) { // copy-on-write: the old blocks are untouched
			return 0, err
		} else if err != nil {
			return 0, &FatalError{fmt.Errorf("syncing erased records: %w", err)}
		}
	}
	if pos >= size {
		return 0, nil
	}
	return pos, nil
}

// readAhead serves the small reads of a forward scan from larger ones.
type readAhead struct {
	file   io.ReaderAt
	size   int64
	window []byte
	from   int64
}

const readAheadBytes = 256 << 10

func (r *readAhead) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		if at < r.from || at >= r.from+int64(len(r.window)) {
			r.from = at
			r.window, err = readInto(r.window, io.NewSectionReader(r.file, at, readAheadBytes), min(readAheadBytes, r.size-at))
			if len(r.window) == 0 {
				return n, cmp.Or(err, io.EOF)
			}
		}
		n += copy(p[n:], r.window[at-r.from:])
	}
	return n, nil
}

func erased(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

func eraseFrame(f vfs.File, b []byte, at place, salt uint64, dead func(GroupID, []byte) bool) (bool, error) {
	head, payload := make([]byte, frameHead), b[frameHead:]
	synced := place{le.Uint64(b[16:]), int64(le.Uint64(b[24:]))}
	encodeFrame(head, at, salt, synced, [][]byte{payload})
	if !bytes.Equal(head, b[:frameHead]) {
		return false, ErrNotErasable
	}
	var parts []vfs.Range
	err := eachRecord(payload, func(t recordType, id GroupID, body *reader) {
		if t != recEntries && t != recRewritten {
			return
		}
		for _, e := range body.entries() {
			if e.Type == EntryNormal && !erased(e.Data) && dead(id, e.Data) {
				parts = append(parts, vfs.Range{Offset: e.At.Offset, Into: payload[e.At.Offset:][:len(e.Data)]})
			}
		}
	})
	if err != nil || len(parts) == 0 {
		return false, err
	}
	for _, p := range parts {
		clear(p.Into)
		if err := vfs.Erase(f, at.Pos+frameHead+p.Offset, int64(len(p.Into))); err != nil {
			return false, err
		}
	}
	encodeFrame(head, at, salt, synced, [][]byte{payload})
	_, err = f.WriteAt(head, at.Pos)
	return true, err
}
