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

// partBuffers has buffers of partSize bytes.
var partBuffers = sync.Pool{New: func() any { return new([partSize]byte) }}

// part is the body of one request.
type part struct {
	size int64
	md5  []byte // lets the server verify it. Many compatible stores reject S3's newer checksums
	last bool

	mu     sync.Mutex // the HTTP transport may still read a body after its request has ended
	data   []byte
	pooled *[partSize]byte
}

// readPart reads up to limit bytes, of which about expected will come. It hashes them as they arrive, so that a paced
// body spreads that work too.
func readPart(key string, body *bufio.Reader, limit, expected int64) (*part, error) {
	p, hash := &part{}, md5.New()
	hashed := !objectstore.IsTransit(key)           // their readers authenticate them, and MD5 is slow
	if limit == partSize && expected > partSize/2 { // a smaller body would hold several times the memory that its caller counts
		p.pooled = partBuffers.Get().(*[partSize]byte)
		p.data = p.pooled[:0]
	} else {
		p.data = make([]byte, 0, min(max(expected, 0), limit))
	}
	for {
		if _, err := body.Peek(1); err != nil && err != io.EOF {
			return nil, err
		} else if err == io.EOF || p.size == limit {
			p.last = err == io.EOF
			if hashed {
				p.md5 = hash.Sum(nil)
			}
			return p, nil
		}
		p.data = slices.Grow(p.data, 1)
		room := p.data[p.size:min(int64(cap(p.data)), limit, p.size+hashPiece)]
		n, err := fill(body, room)
		if err != nil {
			return nil, err
		}
		if hashed {
			hash.Write(room[:n])
		}
		p.size += int64(n)
		p.data = p.data[:p.size]
	}
}

// fill reads until p is full or body ends. Unlike io.ReadFull, it distinguishes the end of the body from a body's own
// io.ErrUnexpectedEOF.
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

func (p *part) contentMD5() string { return base64.StdEncoding.EncodeToString(p.md5) }

// open returns the body of one attempt.
func (p *part) open(ctx context.Context) io.Reader { return p.openSeeker(ctx).Reader }

func (p *part) openSeeker(ctx context.Context) readSeeker {
	section := io.NewSectionReader(p, 0, p.size)
	return readSeeker{objectstore.PacersOf(ctx).Send.Reader(ctx, withProgress(ctx, section)), section}
}

type readSeeker struct {
	io.Reader
	io.Seeker
}

func (readSeeker) Close() error { return nil }

func (p *part) free() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pooled != nil {
		partBuffers.Put(p.pooled)
	}
	p.data, p.pooled = nil, nil
}

// firstPart checks the key of a Put and reads the first part of its body. The caller must free the part.
func firstPart(ctx context.Context, key string, size int64, body io.Reader) (first *part, rest *bufio.Reader, err error) {
	if err := objectstore.CheckKey(key); err != nil {
		return nil, nil, err
	}
	rest = bufio.NewReader(source{ctx, objectstore.Exactly(body, size)})
	first, err = readPart(key, rest, max(partSize, size/maxParts+1), size)
	if err != nil {
		return nil, nil, fmt.Errorf("put %s: %w", key, err)
	}
	return first, rest, nil
}

// sendParts sends p and the following parts of an upload, several at a time, and returns their receipts (ETags or block
// ids) in order.
func sendParts[Receipt any](ctx context.Context, r *requester, key string, p *part, rest *bufio.Reader,
	attempt func(ctx context.Context, number int, p *part) (Receipt, error)) (done []Receipt, err error) {
	group, size := objectstore.Group{Width: parallelParts}, p.size
	send := func(number int, p *part) error {
		var sent Receipt
		var failed error
		return group.Go(ctx, size, func(ctx context.Context) {
			defer p.free()
			failed = r.request(ctx, objectstore.OpPut, key, p.size, func(ctx context.Context) (err error) {
				sent, err = attempt(ctx, number, p)
				return err
			})
		}, func() error {
			done = append(done, sent)
			return failed
		})
	}
	for number := 1; err == nil; number++ {
		err = send(number, p)
		if err != nil || p.last {
			break
		}
		if number == maxParts {
			err = fmt.Errorf("put %s: %w: more than %d parts", key, objectstore.ErrInvalid, maxParts)
			break
		}
		p, err = readPart(key, rest, size, size)
		if err != nil {
			err = fmt.Errorf("put %s: %w", key, err)
		}
	}
	err = group.Wait(ctx, err)
	return done, err
}
