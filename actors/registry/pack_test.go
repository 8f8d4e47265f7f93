package registry

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// Stored schemas pass through pack. The dictionary applies only to the first 64 KiB of a text.
func TestPackKeepsEveryByte(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for round := range 420 {
		var text []byte
		size := random.IntN(1 << (round % 21))
		for len(text) < size {
			from := random.IntN(len(phrases))
			text = append(text, phrases[from:min(from+random.IntN(80), len(phrases))]...)
			text = append(text, byte(random.Uint32()))
		}
		if !bytes.Equal(unpack(pack(text[:size])), text[:size]) {
			t.Fatalf("round %d: a text of %d bytes has changed", round, size)
		}
	}
}
