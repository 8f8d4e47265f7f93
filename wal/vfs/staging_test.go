package vfs

import (
	"bytes"
	"testing"
	"unsafe"
)

// TestStaging: buffers that are in use at the same time are aligned and do not overlap, however many they are.
func TestStaging(t *testing.T) {
	var all []*staging
	for i := range 7 {
		s := takeStaging()
		defer s.release()
		copy(s.buf, bytes.Repeat([]byte{byte(i)}, stagingSize))
		all = append(all, s)
	}
	for i, s := range all {
		if uintptr(unsafe.Pointer(&s.buf[0]))%pageSize != 0 || len(s.buf) != stagingSize || bytes.Count(s.buf, []byte{byte(i)}) != stagingSize {
			t.Errorf("buffer %d at %p, of %d bytes", i, s.buf, len(s.buf))
		}
	}
}
