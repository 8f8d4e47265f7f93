package vfs

import "sync/atomic"

// readAhead is how much a sequential read loads at least, as with Linux's default.
const readAhead = 128 << 10

// UseDevice charges all further I/O to a device, or to none if it is nil.
func (f *Faults) UseDevice(d *Device) { f.device.Store(d) }

// fileState is what the model of a device remembers of an open file.
type fileState struct {
	direct                   bool
	readEnd, writeEnd        atomic.Int64
	dirtyExtents, dirtyBytes atomic.Int64
	reserved                 *reservation // nil unless the file is from Reserve
}

// reservation tracks the unwritten blocks of a file that is written from its beginning.
type reservation struct {
	written   atomic.Int64 // where they begin
	converted atomic.Bool  // some were written since the last sync
}

// noteWrite records a write, also while there is no Device: one may be attached later.
func (s *fileState) noteWrite(offset int64, parts ...[]byte) {
	r := s.reserved
	if r == nil {
		return
	}
	end := (offset + totalLength(parts) + modelPage - 1) / modelPage * modelPage
	for written := r.written.Load(); written < end; written = r.written.Load() {
		r.written.CompareAndSwap(written, end)
		r.converted.Store(true)
	}
}

func totalLength(parts [][]byte) (length int64) {
	for _, p := range parts {
		length += int64(len(p))
	}
	return length
}

// modelledFile translates the operations on a file into transfers of a Device. It implements PageCache.
type modelledFile struct {
	*faultyFile
	device *Device
}

// modelled returns a file's model, if it is on a Device.
func modelled(f File) (modelledFile, bool) {
	x, ok := f.(*faultyFile)
	if !ok {
		return modelledFile{}, false
	}
	d := x.fs.device.Load()
	return modelledFile{x, d}, d != nil
}

// clip shortens a range to the end of the file.
func (m modelledFile) clip(offset, length int64) int64 {
	size, err := m.Size()
	if err != nil {
		return length
	}
	return min(length, size-offset)
}

func (m modelledFile) chargeRead(offset, length int64) {
	previousEnd := m.state.readEnd.Swap(offset + length)
	sequential := offset > 0 && offset == previousEnd
	if sequential && !m.device.resident(m.name, offset, length) {
		length = m.clip(offset, max(length, readAhead))
	}
	m.device.await(m.device.load(m.name, offset, length)...)
}

// chargeRanges reads adjacent ranges together, as ReadRanges does on a real disk.
func (m modelledFile) chargeRanges(ranges []Range) {
	for len(ranges) > 0 {
		from := ranges[0].Offset
		end := from
		for len(ranges) > 0 && ranges[0].Offset >= end && ranges[0].Offset <= end+maxGap {
			end = ranges[0].Offset + int64(len(ranges[0].Into))
			ranges = ranges[1:]
		}
		m.chargeRead(from, end-from)
	}
}

// chargeBuffered records a write to the page cache, which costs nothing until writeBack.
func (m modelledFile) chargeBuffered(offset, length int64) {
	m.device.fill(&transfer{}, m.name, offset, length)
	previousEnd := m.state.writeEnd.Swap(offset + length)
	if offset != previousEnd || m.state.dirtyExtents.Load() == 0 {
		m.state.dirtyExtents.Add(1)
	}
	m.state.dirtyBytes.Add(length)
}

func (m modelledFile) chargeWriteV(parts [][]byte, offset int64) {
	length := totalLength(parts)
	if m.state.direct {
		m.device.writeThrough(length)
	} else {
		m.chargeBuffered(offset, length)
	}
}

// writeBack submits the dirty pages, and some further pages of metadata.
func (m modelledFile) writeBack(metadata int64) *transfer {
	extents := m.state.dirtyExtents.Swap(0) + metadata
	if extents == 0 {
		return &transfer{}
	}
	bytes := m.state.dirtyBytes.Swap(0)
	return m.device.submit(&transfer{}, OpWrite, extents, bytes+metadata*modelPage)
}

// beginSync submits the first transfer of a sync. finish waits for it, and for the journal.
func (m modelledFile) beginSync(metadata int64) (finish func()) {
	journal := 0
	if r := m.state.reserved; r != nil {
		converted := r.converted.Swap(false)
		if converted {
			journal = m.device.limits.JournalWrites
		}
	}
	if journal > 0 { // the first one goes with the dirty pages
		metadata = 1
		journal--
	}
	first := m.writeBack(metadata)
	return func() {
		m.device.await(first)
		for range journal {
			m.device.writeThrough(modelPage)
		}
	}
}

func (m modelledFile) Resident(offset, length int64) bool {
	return m.device.resident(m.name, offset, length)
}

func (m modelledFile) Prefetch(offset, length int64) {
	m.device.load(m.name, offset, m.clip(offset, length))
	Prefetch(m.File, offset, length)
}

func (m modelledFile) LoadChunk(offset int64) {
	m.chargeRead(offset, m.clip(offset, ChunkSize))
	LoadChunk(m.File, offset)
}

// Evict does nothing: the model has no bad sectors.
func (m modelledFile) Evict(int64, int64) {}
