package batch

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"

	"chronik/actors/actortest/suite"
	"chronik/protocol/kerror"
)

// zstdWithWindow compresses as the Java client does: as a stream that declares a window and no content size.
func zstdWithWindow(t *testing.T, plain []byte, log2Window byte) []byte {
	t.Helper()
	var out bytes.Buffer
	e, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	if err != nil {
		t.Fatal(err)
	}
	_, err = e.Write(plain)
	if closed := e.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	out.Bytes()[5] = (log2Window - 10) << 3
	return out.Bytes()
}

func TestLargeRecords(t *testing.T) {
	const size = 20_000_000
	plain := oneRecord(size)
	for _, c := range []struct {
		name   string
		batch  []byte
		memory int64 // roughly
	}{
		{"snappy of librdkafka", wrap(Snappy, snappy.Encode(nil, plain)), size},
		{"snappy of Java", wrap(Snappy, compressSnappy(nil, plain)), 0},
		{"zstd level 3", wrap(Zstd, zstdWithWindow(t, plain, 21)), 0},
		{"zstd, window below the size", wrap(Zstd, zstdWithWindow(t, plain, 24)), 16 << 20},
		{"zstd level 22", wrap(Zstd, zstdWithWindow(t, plain, 27)), size},
		{"lz4", wrap(LZ4, compress(LZ4, 0, nil, plain)), 0},
	} {
		need := WorkingMemory(c.batch)
		if need < c.memory || need > c.memory+256<<10 {
			t.Errorf("%s: WorkingMemory is %d, want about %d", c.name, need, c.memory)
		}
		o := lenient()
		o.MaxBytes, o.Limits.Memory = 32<<20, 32<<20
		var err *Error
		if got := allocated(func() { _, _, err = Validate(c.batch, o) }); err != nil || int64(got) > need+4<<20 {
			t.Errorf("%s: %v; %d bytes allocated", c.name, err, got)
		}
		if _, _, found, err := FindTimestamp(c.batch, 0); !found {
			t.Errorf("%s: the stored batch is unreadable: %v", c.name, err)
		}
		limits := map[string]Limits{"10000000 bytes when decompressed": {Decompressed: size / 2, Memory: size * 2}}
		if need > 0 {
			limits["10000000 bytes of memory"] = Limits{Memory: size / 2}
		}
		for want, l := range limits {
			o.Limits = l
			_, _, err := Validate(c.batch, o)
			if err == nil || err.Code != kerror.MessageTooLarge {
				t.Fatalf("%s with %+v: %v", c.name, l, err)
			}
			if text, _ := err.ClientText(); !strings.Contains(text, want) {
				t.Errorf("%s: the client is told %q, want %q", c.name, text, want)
			}
		}
	}
}

func TestRecompressLargeRecords(t *testing.T) {
	suite.Require(t, suite.Integration)
	plain := oneRecord(20_000_000)
	for _, to := range codecs {
		from := map[bool]Codec{true: Zstd, false: LZ4}[to == LZ4]
		in, o := wrap(from, compress(from, 0, nil, plain)), lenient()
		o.Compression, o.MaxBytes = to, 32<<20
		out, h, err := Validate(in, o)
		if err != nil || h.Codec() != to || !Intact(out) {
			t.Fatalf("%s: %v", to, err)
		}
		if got, err := Unpack(to, out[HeaderSize:], 32<<20); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%s: other content: %v", to, err)
		}
		if to == LZ4 && checkLZ4Frame(out[HeaderSize:]) != nil {
			t.Error("clients cannot read the LZ4 frame")
		}
	}
	o := lenient()
	o.Compression, o.MaxBytes = Uncompressed, 1<<20
	in := wrap(Zstd, compress(Zstd, 0, nil, plain))
	if _, _, err := Validate(in, o); err == nil || err.Code != kerror.MessageTooLarge {
		t.Errorf("20 MB are stored with a limit of 1 MiB: %v", err)
	}
}

// TestLZ4Frames: Apache Kafka 4.3.1 refuses the first three with INVALID_RECORD. It stores the others, at which
// librdkafka's consumers then stop.
func TestLZ4Frames(t *testing.T) {
	plain := oneRecord(50)
	frame := func(b []byte) []byte { return compress(LZ4, 0, nil, b) }
	one := frame(plain)
	for name, section := range map[string][]byte{
		"two frames":            slices.Concat(frame(plain[:20]), frame(plain[20:])),
		"an empty frame first":  slices.Concat(frame(nil), one),
		"an empty block first":  slices.Concat(one[:7], []byte{0, 0, 0, 0x80}, one[7:]),
		"an empty frame after":  slices.Concat(one, frame(nil)),
		"a skippable one after": slices.Concat(one, []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7}),
	} {
		b := wrap(LZ4, section)
		if _, _, err := Validate(b, lenient()); err == nil || err.Code != kerror.InvalidRecord {
			t.Errorf("%s: %v", name, err)
		}
		for _, err := range Records(b) { // earlier releases stored such batches
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func FuzzWorkingMemory(f *testing.F) {
	for _, codec := range codecs {
		f.Add(int8(codec), compress(codec, 0, nil, oneRecord(100)))
	}
	f.Fuzz(func(t *testing.T, codec int8, section []byte) {
		_ = checkLZ4Frame(section)
		if n := WorkingMemory(wrap(codecs[uint8(codec)%5], section)); n < 0 {
			t.Errorf("%d bytes", n)
		}
	})
}
