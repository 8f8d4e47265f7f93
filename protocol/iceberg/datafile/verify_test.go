package datafile

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
)

// TestVerifiedReader has the checksum before, across and after the end of a chunk.
func TestVerifiedReader(t *testing.T) {
	read := func(file []byte) ([]byte, error) {
		return io.ReadAll(NewVerifiedReader(int64(len(file)), func(p []byte, offset int64) error {
			_, err := bytes.NewReader(file).ReadAt(p, offset)
			return err
		}))
	}
	for _, at := range []int{10, verifyChunk - 2, verifyChunk + 1} {
		file := slices.Concat(make([]byte, at+4), []byte("footer"), le.AppendUint32(nil, 6), []byte(magic))
		le.PutUint32(file[at:], checksum(file, at))
		if got, err := read(file); err != nil || !bytes.Equal(got, file) {
			t.Errorf("checksum at %d: read %d of %d bytes: %v", at, len(got), len(file), err)
		}
		for _, flipped := range []int{0, at + 3, len(file) - 5} {
			file[flipped]++
			if got, err := read(file); !errors.Is(err, ErrCorrupt) || len(got) == len(file) {
				t.Errorf("checksum at %d, byte %d changed: %v", at, flipped, err)
			}
			file[flipped]--
		}
	}
	if _, err := read([]byte(magic)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a file without a footer: %v", err)
	}
}
