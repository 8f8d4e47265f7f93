package segment

import (
	"crypto/sha256"
	"encoding/binary"
)

// keyMap has the newest offset of every key in the part of a log that is being compacted. It stores 16 bytes
// of each key's hash, so that its size does not depend on the length of keys. Its size is limited; when it is
// full, the rest of the log has to wait for the next compaction.
type keyMap struct {
	slots []keySlot
	used  int
	limit int // keys
}

// keySlot has one key; next is 0 if it is free.
type keySlot struct {
	a, b uint64
	next int64 // the newest offset, plus 1
}

const (
	slotSize     = 24
	minSlots     = 1 << 10
	fillNum      = 3 // slots are used up to fillNum / fillDen
	fillDen      = 4
	minKeyBuffer = minSlots * slotSize
)

// newKeyMap returns a map that grows up to a size in bytes.
func newKeyMap(bytes int64) *keyMap {
	slots := int64(minSlots)
	for slots*2 <= bytes/slotSize {
		slots *= 2
	}
	return &keyMap{slots: make([]keySlot, minSlots), limit: int(slots * fillNum / fillDen)}
}

func hashOf(key []byte) (a, b uint64) {
	sum := sha256.Sum256(key)
	return binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])
}

// find returns the slot of a key, or the free one where it belongs.
func (m *keyMap) find(a, b uint64) *keySlot {
	mask := uint64(len(m.slots) - 1)
	for i := a & mask; ; i = (i + 1) & mask {
		s := &m.slots[i]
		if s.next == 0 || s.a == a && s.b == b {
			return s
		}
	}
}

// put records that a key has a record at an offset. It returns false if there is no room for another key.
func (m *keyMap) put(key []byte, offset int64) bool {
	a, b := hashOf(key)
	s := m.find(a, b)
	if s.next > 0 {
		s.next = max(s.next, offset+1)
		return true
	}
	if m.used == m.limit {
		return false
	}
	if m.used++; m.used > len(m.slots)*fillNum/fillDen {
		old := m.slots
		m.slots = make([]keySlot, 2*len(old))
		for i := range old {
			if old[i].next > 0 {
				*m.find(old[i].a, old[i].b) = old[i]
			}
		}
		s = m.find(a, b)
	}
	*s = keySlot{a, b, offset + 1}
	return true
}

// newest returns the newest known offset of a key, or -1.
func (m *keyMap) newest(key []byte) int64 { return m.find(hashOf(key)).next - 1 }
