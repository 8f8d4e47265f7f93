package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// The top-level directories of a prefix.
const (
	OwnerDir    = "owner/"
	SegmentsDir = "segments/"
	BackupsDir  = "backups/"
	TransitDir  = "transit/"
)

// IsTransit reports whether a key is in TransitDir. Such an object lives for seconds, and losing it loses nothing.
func IsTransit(key string) bool { return strings.HasPrefix(key, TransitDir) }

const (
	// UnknownSize is the size of a Put whose length is not known in advance.
	UnknownSize = -1
	// PageSize is the most objects that List returns at a time.
	PageSize = 1000
	// MaxKey is the longest key, in bytes. S3 allows 1,024 for it and the prefix together.
	MaxKey = 512
)

// Store holds the objects under one prefix; keys are relative to it, and must pass CheckKey. All methods block,
// end within a deadline of their own, and are safe for concurrent use. Their errors wrap one of this package's.
type Store interface {
	// Put stores the content of body. It stores nothing if body does not have exactly size bytes, or if reading fails; in
	// the latter case the error wraps the read error.
	Put(ctx context.Context, key string, size int64, body io.Reader) error
	// Get returns a whole object, or ErrRange if it has more than limit bytes.
	Get(ctx context.Context, key string, limit int64) ([]byte, error)
	// ReadAt fills p, which is not empty, from an offset, or returns ErrRange if the object ends too early.
	ReadAt(ctx context.Context, key string, p []byte, offset int64) error
	Stat(ctx context.Context, key string) (Object, error)
	// List returns the first objects whose keys begin with prefix and are greater than after, in key order. after must
	// not be the name of a directory, since SeaweedFS then skips the keys in it.
	List(ctx context.Context, prefix, after string) (Page, error)
	// Delete also succeeds if there is no such object. For a transit key it deletes all versions, or fails.
	Delete(ctx context.Context, key string) error
}

// Object describes an object.
type Object struct {
	Key      string
	Size     int64
	Modified time.Time // by the store's clock
	// Archived is true in an archive tier or storage class. Only a read tells whether the object is offline, since S3
	// keeps the class of a restored object.
	Archived bool
}

// Page is a part of a listing.
type Page struct {
	Objects []Object
	Next    string // the argument "after" for the next page; "" if this is the last
}

// The kinds of errors; test for them with errors.Is.
var (
	// ErrNotFound means that the store works and does not have the object.
	ErrNotFound = errors.New("no such object")
	// ErrRange means that the object is shorter or longer than the request allows.
	ErrRange = errors.New("unexpected object size")
	// ErrUnavailable is an outage, a timeout or throttling, after the store's own retries. A canceled request returns it too.
	ErrUnavailable = errors.New("object store unavailable")
	// ErrDenied means missing or wrong credentials, or a missing permission.
	ErrDenied = errors.New("access denied")
	// ErrMisconfigured means a wrong bucket, directory, region or endpoint.
	ErrMisconfigured = errors.New("object store misconfigured")
	// ErrArchived is the ErrMisconfigured of an object that cannot be read until it is rehydrated.
	ErrArchived = fmt.Errorf("%w: the object is archived", ErrMisconfigured)
	// ErrInvalid is the caller's mistake: a bad key, a body of the wrong size, a write to a read-only store.
	ErrInvalid = errors.New("invalid object store request")
)

// TooLarge returns the error of a Get whose object exceeds the limit.
func TooLarge(key string, limit int64) error {
	return fmt.Errorf("%w: %s has more than %d bytes", ErrRange, key, limit)
}

// TooShort returns the error of a ReadAt that ends beyond its object.
func TooShort(key string, end int64) error {
	return fmt.Errorf("%w: %s has fewer than %d bytes", ErrRange, key, end)
}

// Retriable reports whether the same request may succeed later, if need be after an operator's repair. Such an
// error says nothing about the object.
func Retriable(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrDenied) || errors.Is(err, ErrMisconfigured) ||
		errors.Is(err, ErrFenced)
}

// SplitAdvice separates an error from the remedy with which it ends, after a semicolon. If it has none, the advice is
// fallback.
func SplitAdvice(err error, fallback string) (problem, advice string) {
	text := err.Error()
	if i := strings.LastIndex(text, "; "); i >= 0 {
		return text[:i], text[i+2:]
	}
	return text, fallback
}

// CheckKey accepts names of letters, digits and "._-=+@" that are joined by slashes. No name is empty, begins
// with a dot or has more than 255 bytes. Callers must not use one key as the directory of another.
func CheckKey(key string) error {
	if len(key) > MaxKey {
		return fmt.Errorf("%w: key of %d bytes; the limit is %d", ErrInvalid, len(key), MaxKey)
	}
	for name := range strings.SplitSeq(key, "/") {
		if name == "" || name[0] == '.' || len(name) > 255 || strings.ContainsFunc(name, notInKey) {
			return fmt.Errorf("%w: key %q", ErrInvalid, key)
		}
	}
	return nil
}

func notInKey(r rune) bool {
	alphanumeric := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z') || ('0' <= r && r <= '9')
	return !alphanumeric && !strings.ContainsRune("._-=+@", r)
}

// CheckPrefix validates a listing prefix: "", or a valid key with an optional trailing slash.
func CheckPrefix(prefix string) error {
	if prefix == "" {
		return nil
	}
	return CheckKey(strings.TrimSuffix(prefix, "/"))
}

// CheckRead checks the arguments of ReadAt.
func CheckRead(key string, p []byte, offset int64) error {
	if len(p) == 0 || offset < 0 || offset+int64(len(p)) < 0 {
		return fmt.Errorf("%w: read of %d bytes at offset %d", ErrInvalid, len(p), offset)
	}
	return CheckKey(key)
}

// Interrupted returns the error of a request whose context has ended, or nil.
func Interrupted(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(ctx))
}

// Exactly returns a reader that fails with ErrInvalid unless body has size bytes. Stores read it to its end before
// they commit an object.
func Exactly(body io.Reader, size int64) io.Reader {
	if size == UnknownSize {
		return body
	}
	return &exactReader{body: body, size: size}
}

type exactReader struct {
	body       io.Reader
	size, read int64
}

func (r *exactReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	r.read += int64(n)
	if r.read > r.size || (err == io.EOF && r.read < r.size) {
		return 0, fmt.Errorf("%w: the body does not have the announced %d bytes", ErrInvalid, r.size)
	}
	return n, err
}

// Walk calls visit for every object whose key begins with prefix, in order, until visit returns an error.
func Walk(ctx context.Context, s Store, prefix string, visit func(Object) error) error {
	for after := ""; ; {
		page, err := s.List(ctx, prefix, after)
		if err != nil {
			return err
		}
		for _, o := range page.Objects {
			if err := visit(o); err != nil {
				return err
			}
		}
		after = page.Next
		if after == "" {
			return nil
		}
	}
}
