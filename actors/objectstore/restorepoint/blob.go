package restorepoint

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"chronik/actors/objectstore"
	"chronik/protocol/must"
)

const (
	maxBlob     = 1 << 30
	maxInflated = 8 << 30
	// inflation is about how much more memory a blob takes once it is decoded.
	inflation = 16
)

// Blob refers to a catalog or a part: JSON values, compressed with gzip.
type Blob struct {
	Key    string `json:"Key"`
	Size   int64  `json:"Size"`
	SHA256 string `json:"SHA256"`
}

// blobWriter builds a blob in memory, where writes cannot fail.
type blobWriter struct {
	buffer bytes.Buffer
	zip    *gzip.Writer
}

func (w *blobWriter) add(v any) {
	if w.zip == nil {
		w.zip, _ = gzip.NewWriterLevel(&w.buffer, gzip.BestSpeed)
	}
	_, _ = w.zip.Write(append(must.JSON(v), '\n'))
}

func (w *blobWriter) finish() []byte {
	_ = w.zip.Close()
	return w.buffer.Bytes()
}

func (w *blobWriter) store(ctx context.Context, s objectstore.Store, id, kind string) (Blob, error) {
	data := w.finish()
	if len(data) > maxBlob {
		return Blob{}, fmt.Errorf("the %s has %d bytes; the limit is %d", kind, len(data), maxBlob)
	}
	b := blobOf(id, kind, data)
	return b, put(ctx, s, b.Key, data)
}

func blobOf(id, kind string, data []byte) Blob {
	hash := hashOf(data)
	return Blob{Key: DataDir + id + "/" + kind + "-" + hash[:32], Size: int64(len(data)), SHA256: hash}
}

// open downloads and verifies the blob.
func (b Blob) open(ctx context.Context, s objectstore.Store) (*json.Decoder, error) {
	data, err := s.Get(ctx, b.Key, min(b.Size, maxBlob))
	if err != nil {
		return nil, fmt.Errorf("object %s: %w", b.Key, err)
	}
	if hashOf(data) != b.SHA256 {
		return nil, corrupt(b.Key, "hash mismatch")
	}
	return inflate(b.Key, data)
}

func inflate(key string, data []byte) (*json.Decoder, error) {
	zip, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, corrupt(key, "%v", err)
	}
	return json.NewDecoder(io.LimitReader(zip, maxInflated)), nil
}

// readHashed decodes a blob that no other object names. The hash at the end of its key verifies it.
func readHashed[T []SavedPiece | map[string]PackCheck](ctx context.Context, s objectstore.Store, key string) (value T, err error) {
	data, err := s.Get(ctx, key, maxBlob)
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(key, hashOf(data)[:32]) {
		return nil, corrupt(key, "hash mismatch")
	}
	d, err := inflate(key, data)
	if err != nil {
		return nil, err
	}
	if err := d.Decode(&value); err != nil {
		return nil, corrupt(key, "%v", err)
	}
	return value, nil
}
