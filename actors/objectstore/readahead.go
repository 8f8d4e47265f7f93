package objectstore

import (
	"context"
	"slices"
)

const (
	// spanSize is the most that one request reads ahead, and maxSpans the most such requests in flight for one reader.
	spanSize = 4 << 20
	maxSpans = 16
	// maxGap is how many unwanted bytes are downloaded to save a request.
	maxGap = 256 << 10
)

// ReadAhead downloads ranges in parallel, for a reader that knows in which order it will need them. The zero value is
// ready. It has one owner at a time, may pass from job to job, and must be closed.
type ReadAhead struct {
	// Readers is how many readers share the memory of forks, if the owner knows of others.
	Readers int

	spans  []*span // the reader is at the first
	spare  []byte  // a dropped span's buffer, for reuse
	joined []byte  // buffer for a View that no single span covers
}

// span is a planned byte range [at, end) of one object.
type span struct {
	store   Store
	url     string
	key     string
	at, end int64

	data []byte // nil until it was read
	fork *Forked
	err  error
}

func (s *span) has(url, key string, at int64) bool {
	return s.at <= at && at < s.end && s.key == key && s.url == url
}

// Plan announces the next range that will be read, in the store at a URL. All calls precede the first ReadAt or View.
func (r *ReadAhead) Plan(store Store, url, key string, at, n int64) {
	end := at + n
	if len(r.spans) > 0 {
		last := r.spans[len(r.spans)-1]
		sameObject := last.key == key && last.url == url
		if sameObject && last.at <= at && at <= last.end+maxGap && end-last.at <= spanSize {
			last.end = max(last.end, end)
			return
		}
	}
	r.spans = append(r.spans, &span{store: store, url: url, key: key, at: at, end: end})
}

// split cuts the span at an index down to one request.
func (r *ReadAhead) split(i int) {
	if s := r.spans[i]; s.end-s.at > spanSize {
		rest := *s
		s.end, rest.at = s.at+spanSize, s.at+spanSize
		r.spans = slices.Insert(r.spans, i+1, &rest)
	}
}

// ReadAt is like store.ReadAt, but uses prefetched data. It discards the ranges that were planned before this one.
func (r *ReadAhead) ReadAt(ctx context.Context, store Store, url, key string, p []byte, at int64) error {
	for len(p) > 0 {
		data, err := r.seek(ctx, url, key, at)
		if err != nil {
			return err
		}
		if data == nil {
			return store.ReadAt(ctx, key, p, at)
		}
		n := copy(p, data)
		p, at = p[n:], at+int64(n)
	}
	return nil
}

// View is like ReadAt, but usually saves the copy. The result is valid until the next ReadAt, View or Close,
// and must not be changed.
func (r *ReadAhead) View(ctx context.Context, store Store, url, key string, at, n int64) ([]byte, error) {
	data, err := r.seek(ctx, url, key, at)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) >= n {
		return data[:n:n], nil
	}
	r.joined = slices.Grow(r.joined[:0], int(n))[:n]
	return r.joined, r.ReadAt(ctx, store, url, key, r.joined, at)
}

// seek returns a span's bytes from a position on, or nil if the caller has to read them from the store.
func (r *ReadAhead) seek(ctx context.Context, url, key string, at int64) ([]byte, error) {
	if err := Interrupted(ctx); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(r.spans, func(s *span) bool { return s.has(url, key, at) })
	if i < 0 {
		return nil, nil
	}
	r.drop(i)
	if s := r.spans[0]; s.fork == nil && s.data == nil {
		s.at = at
	}
	switch s := r.load(ctx); {
	case Retriable(s.err):
		return nil, s.err
	case s.err != nil: // it may concern only other bytes of the span
		return nil, nil
	default:
		return s.data[at-s.at:], nil
	}
}

// load requests the next spans, as far as there is memory, and waits for the first.
func (r *ReadAhead) load(ctx context.Context) *span {
	width := min(max(2*maxSpans/max(r.Readers, 1), 2), maxSpans)
	for i := 0; i < min(len(r.spans), width); i++ {
		r.split(i)
	}
	if j := jobsOf(ctx); j != nil {
		lasting := WithPacers(j.ctx, PacersOf(ctx)) // the requests may outlive this job
		for _, s := range r.spans[:min(len(r.spans), width)] {
			if s.fork == nil && s.data == nil && !r.fork(lasting, s) {
				break
			}
		}
	}
	s := r.spans[0]
	if s.fork != nil {
		s.fork.Wait(ctx)
	} else if s.data == nil {
		s.read(ctx, r.reusable(s))
	}
	r.spare = nil
	return s
}

func (r *ReadAhead) fork(ctx context.Context, s *span) bool {
	buffer := r.reusable(s)
	s.fork = Fork(ctx, s.end-s.at, func(ctx context.Context) { s.read(ctx, buffer) })
	if s.fork != nil && buffer != nil {
		r.spare = nil
	}
	return s.fork != nil
}

func (r *ReadAhead) reusable(s *span) []byte {
	if int64(len(r.spare)) != s.end-s.at {
		return nil
	}
	return r.spare
}

func (s *span) read(ctx context.Context, buffer []byte) {
	if buffer == nil {
		buffer = make([]byte, s.end-s.at)
	}
	s.data, s.err = buffer, s.store.ReadAt(ctx, s.key, buffer, s.at)
}

// drop discards the first n spans.
func (r *ReadAhead) drop(n int) {
	for _, s := range r.spans[:n] {
		if s.fork == nil || s.fork.ended.Err() != nil {
			r.spare = s.data
		}
		if s.fork != nil {
			s.fork.Release()
		}
	}
	clear(r.spans[:n])
	r.spans = r.spans[n:]
}

// Close discards all ranges. It does not block.
func (r *ReadAhead) Close() {
	r.drop(len(r.spans))
	*r = ReadAhead{}
}
