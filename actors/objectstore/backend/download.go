package backend

import (
	"context"
	"fmt"
	"io"
	"strings"

	"chronik/actors/objectstore"
)

// download is the response to a GET.
type download struct {
	body         io.Reader
	size         int64 // of the body; -1 if unknown
	contentRange string
}

func (d download) readAll(ctx context.Context, key string, limit int64) ([]byte, error) {
	if d.size > limit {
		return nil, objectstore.TooLarge(key, limit)
	}
	whole, err := io.ReadAll(io.LimitReader(withProgress(ctx, d.body), max(limit, limit+1)))
	if int64(len(whole)) > limit {
		return nil, objectstore.TooLarge(key, limit)
	}
	if err != nil {
		return nil, err
	}
	return whole, nil
}

func (d download) readRange(ctx context.Context, key string, p []byte, offset int64) error {
	if offset > 0 && d.size != 0 && !strings.HasPrefix(d.contentRange, fmt.Sprintf("bytes %d-", offset)) {
		return fmt.Errorf("%w an object store: it ignores the range of a request", errProtocol)
	}
	if d.size >= 0 && d.size < int64(len(p)) {
		return objectstore.TooShort(key, offset+int64(len(p)))
	}
	_, err := io.ReadFull(withProgress(ctx, d.body), p)
	return err
}
