package batch

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

// TestWhole compares Whole with the CRC of all bytes, for batches of any size and for other data. For a batch
// that was damaged in memory, they must differ.
func TestWhole(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		b := make([]byte, HeaderSize+r.IntN(200_000))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		direct := func() uint32 { return crc32.Checksum(b, castagnoli) }
		if Whole(b) != direct() {
			t.Fatalf("%d bytes that are no batch: %08x, not %08x", len(b), Whole(b), direct())
		}
		b[offMagic] = 2
		seal(b)
		if Whole(b) != direct() {
			t.Fatalf("a batch of %d bytes: %08x, not %08x", len(b), Whole(b), direct())
		}
		if len(b) < worthIt {
			continue
		}
		before := Whole(b)
		b[HeaderSize+r.IntN(len(b)-HeaderSize)] ^= 1 << r.IntN(8)
		if Whole(b) != before || direct() == before {
			t.Fatalf("damage of a batch of %d bytes does not show", len(b))
		}
	}
}

func BenchmarkWhole(b *testing.B) {
	big := make([]byte, 64<<10)
	big[offMagic] = 2
	seal(big)
	for b.Loop() {
		Whole(big)
	}
}

// TestPower covers lengths that are too large for TestWhole.
func TestPower(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		if a, b := r.IntN(1<<30), r.IntN(1<<30); power(a+b) != times(power(a), power(b)) {
			t.Fatalf("power(%d + %d) is not the product of the powers", a, b)
		}
	}
}
