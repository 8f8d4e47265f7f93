package segment

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// keyMap has the newest offset of every key in the part of a log that is being compacted. It stores 16 bytes
// of each key's hash, so that its size does not depend on the length of keys. Its size is limited; when it is
// full, the rest of the log has to wait for the next compaction.
type keyMap struct {
	slots []keySlot
	used  int
	most  int64 // slots of the largest table
}

// keySlot has one key; next is 0 if it is free.
type keySlot struct {
	a, b uint64
	next int64 // the newest offset, plus 1
}

const (
	slotSize = 24
	minSlots = 1 << 10
	fillNum  = 17 // slots are used up to fillNum / fillDen
	fillDen  = 20
	// A table is replaced by one that is growth times as large, so little memory is needed for having both.
	growth       = 8
	minKeyBuffer = minSlots * slotSize
)

// newKeyMap returns a map that takes at most some bytes, also while it grows.
func newKeyMap(bytes int64) *keyMap {
	m := &keyMap{most: bytes / slotSize * growth / (growth + 1)}
	m.slots = m.tableAbove(minSlots / growth)
	return m
}

// keyMapBytes returns the memory that is enough for a number of keys.
func keyMapBytes(keys int64) int64 { return min(keys, 1<<50)*32 + minKeyBuffer }

// tableAbove returns the next table with more than some slots.
func (m *keyMap) tableAbove(slots int) []keySlot {
	n := m.most
	for n/growth > int64(slots) {
		n /= growth
	}
	return make([]keySlot, n)
}

func hashOf(key []byte) (a, b uint64) {
	sum := sha256.Sum256(key)
	return binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])
}

// find returns the slot of a key, or the free one where it belongs.
func (m *keyMap) find(a, b uint64) *keySlot {
	for i, _ := bits.Mul64(a, uint64(len(m.slots))); ; i++ {
		if i == uint64(len(m.slots)) {
			i = 0
		}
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
	if m.used == len(m.slots)*fillNum/fillDen {
		if int64(len(m.slots)) == m.most {
			return false
		}
		old := m.slots
		m.slots = m.tableAbove(len(old))
		for i := range old {
			if old[i].next > 0 {
				*m.find(old[i].a, old[i].b) = old[i]
			}
		}
		s = m.find(a, b)
	}
	m.used++
	*s = keySlot{a, b, offset + 1}
	return true
}

// newest returns the newest known offset of a key, or -1.
func (m *keyMap) newest(key []byte) int64 { return m.find(hashOf(key)).next - 1 }
