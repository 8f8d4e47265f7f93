package batch

import (
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

var errOutputTooLarge = errors.New("the batch is too large after recompression")

// compressRest compresses prefix and the cursor's remaining input as a stream, and appends the result to dst. It fails
// with errOutputTooLarge once dst exceeds maxBytes.
func (c *cursor) compressRest(codec Codec, level int, dst, prefix []byte, maxBytes int) ([]byte, error) {
	const step = 1 << 20
	out := bytes.NewBuffer(dst)
	w := newCompressor(codec, effort(codec, level), out)
	for part := prefix; ; part, c.pos = c.window[c.pos:], len(c.window) {
		for len(part) > 0 {
			n, err := w.Write(part[:min(step, len(part))])
			finish(err)
			part = part[n:]
			if out.Len() > maxBytes {
				return nil, errOutputTooLarge
			}
		}
		if c.src == nil || !c.more() {
			finish(w.Close())
			return out.Bytes(), c.err
		}
	}
}

// newCompressor returns a writer with the same format as compress. Batches that need it are too rare for a pool.
func newCompressor(codec Codec, effort int, out *bytes.Buffer) io.WriteCloser {
	switch codec {
	case Gzip:
		level := gzip.DefaultCompression
		if effort > 0 {
			level = effort
		}
		w, err := gzip.NewWriterLevel(out, level)
		finish(err)
		return w
	case LZ4:
		level := lz4.Fast
		if effort > 0 {
			level = lz4.Level1 << (effort - 1)
		}
		w := lz4.NewWriter(out)
		finish(w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ConcurrencyOption(1), lz4.ChecksumOption(false),
			lz4.CompressionLevelOption(level)))
		return w
	case Zstd:
		level := zstd.SpeedDefault
		if effort > 0 {
			level = zstd.EncoderLevel(effort)
		}
		w, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
			zstd.WithEncoderLevel(level), zstd.WithWindowSize(maxWindow))
		finish(err)
		return w
	case Snappy:
		out.Write(compressSnappy(nil, nil))
		return blockWriter(func(p []byte) { out.Write(compressSnappy(nil, p)[xerialHeader:]) })
	}
	return blockWriter(func(p []byte) { out.Write(p) })
}

// blockWriter is a compressor without state.
type blockWriter func([]byte)

func (w blockWriter) Write(p []byte) (int, error) {
	w(p)
	return len(p), nil
}

func (blockWriter) Close() error { return nil }
