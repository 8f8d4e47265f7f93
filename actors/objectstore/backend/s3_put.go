package backend

import (
	"bufio"
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/minio/minio-go/v7"

	"chronik/actors/objectstore"
)

const (
	// partSize is the size of the parts of a larger object, unless it would need more than maxParts.
	partSize = 8 << 20
	maxParts = 10_000
	// parallelParts is how many parts of an object may be in flight.
	parallelParts = 8
	// hashPiece is how many bytes are hashed at a time.
	hashPiece = 256 << 10
)

// partBuffers has those of partSize.
var partBuffers = sync.Pool{New: func() any { return new([partSize]byte) }}

// part is the body of one request.
type part struct {
	size int64
	md5  string // lets the server verify it. Many compatible stores reject S3's newer checksums
	last bool

	mu     sync.Mutex // the HTTP transport may still read a body after its request has ended
	data   []byte
	pooled *[partSize]byte
}

// readPart reads up to limit bytes, of which about expected will come. It hashes them as they arrive, so that a paced
// body spreads that work too.
func readPart(body *bufio.Reader, limit, expected int64) (*part, error) {
	p, hash := &part{}, md5.New()
	if limit == partSize && expected > partSize/8 {
		p.pooled = partBuffers.Get().(*[partSize]byte)
		p.data = p.pooled[:0]
	} else {
		p.data = make([]byte, 0, min(max(expected, 0), limit))
	}
	for {
		if _, err := body.Peek(1); err != nil && err != io.EOF {
			return nil, err
		} else if err == io.EOF || p.size == limit {
			p.last, p.md5 = err == io.EOF, base64.StdEncoding.EncodeToString(hash.Sum(nil))
			return p, nil
		}
		p.data = slices.Grow(p.data, 1)
		room := p.data[p.size:min(int64(cap(p.data)), limit, p.size+hashPiece)]
		n, err := fill(body, room)
		if err != nil {
			return nil, err
		}
		hash.Write(room[:n])
		p.size += int64(n)
		p.data = p.data[:p.size]
	}
}

// fill reads until p is full or body ends. Unlike io.ReadFull, it tells that from a body's own io.ErrUnexpectedEOF.
func fill(body io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var read int
		read, err = body.Read(p[n:])
		n += read
	}
	if err == io.EOF {
		return n, nil
	}
	return n, err
}

func (p *part) ReadAt(b []byte, at int64) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return bytes.NewReader(p.data).ReadAt(b, at)
}

func (p *part) open(ctx context.Context) io.Reader {
	return objectstore.PacersOf(ctx).Send.Reader(ctx, withProgress(ctx, io.NewSectionReader(p, 0, p.size)))
}

func (p *part) free() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pooled != nil {
		partBuffers.Put(p.pooled)
	}
	p.data, p.pooled = nil, nil
}

func (s *s3Store) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	if err := objectstore.CheckKey(key); err != nil {
		return err
	}
	rest := bufio.NewReader(source{ctx, objectstore.Exactly(body, size)})
	first, err := readPart(rest, max(partSize, size/maxParts+1), size)
	if err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	defer first.free()
	if !first.last {
		return s.putParts(ctx, key, first, rest)
	}
	return s.request(ctx, objectstore.OpPut, key, first.size, func(ctx context.Context) error {
		_, err := s.core.PutObject(ctx, s.bucket, s.prefix+key, first.open(ctx), first.size, first.md5, "",
			minio.PutObjectOptions{DisableContentSha256: true})
		return err
	})
}

// putParts makes a multipart upload of the first part and the rest.
func (s *s3Store) putParts(ctx context.Context, key string, first *part, rest *bufio.Reader) (err error) {
	var id string
	name := s.prefix + key
	err = s.request(ctx, objectstore.OpPut, key, 0, func(ctx context.Context) (err error) {
		id, err = s.core.NewMultipartUpload(ctx, s.bucket, name, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil { // if this fails too, the bucket's lifecycle rule removes the parts
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_ = s.request(ctx, objectstore.OpDelete, key, 0, func(ctx context.Context) error {
				return s.core.AbortMultipartUpload(ctx, s.bucket, name, id)
			})
		}
	}()
	done, err := s.sendParts(ctx, key, id, first, rest)
	if err != nil {
		return err
	}
	// Some servers copy the parts now, which takes time.
	return s.request(ctx, objectstore.OpPut, key, int64(len(done))*partSize/32, func(ctx context.Context) error {
		_, err := s.core.CompleteMultipartUpload(ctx, s.bucket, name, id, done, minio.PutObjectOptions{})
		return err
	})
}

// sendParts sends p and the following parts of an upload, several at a time.
func (s *s3Store) sendParts(ctx context.Context, key, id string, p *part, rest *bufio.Reader,
) (done []minio.CompletePart, err error) {
	group, size := objectstore.Group{Width: parallelParts}, p.size
	send := func(number int, p *part) error {
		var sent minio.ObjectPart
		var failure error
		return group.Go(ctx, size, func(ctx context.Context) {
			defer p.free()
			failure = s.request(ctx, objectstore.OpPut, key, p.size, func(ctx context.Context) (err error) {
				sent, err = s.core.PutObjectPart(ctx, s.bucket, s.prefix+key, id, number, p.open(ctx), p.size,
					minio.PutObjectPartOptions{Md5Base64: p.md5, DisableContentSha256: true})
				return err
			})
		}, func() error {
			done = append(done, minio.CompletePart{PartNumber: number, ETag: sent.ETag})
			return failure
		})
	}
	for number := 1; err == nil; number++ {
		if err = send(number, p); err != nil || p.last {
			break
		}
		if number == maxParts {
			err = fmt.Errorf("put %s: %w: more than %d parts", key, objectstore.ErrInvalid, maxParts)
		} else if p, err = readPart(rest, size, size); err != nil {
			err = fmt.Errorf("put %s: %w", key, err)
		}
	}
	err = group.Wait(ctx, err)
	return done, err
}
