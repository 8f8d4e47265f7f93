package backend

import (
	"context"
	"fmt"
	"strings"

	"github.com/minio/minio-go/v7"

	"chronik/actors/objectstore"
)

func (s *s3Store) List(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	return s.list(s.each, prefix, after, func(attempt func(context.Context) error) error {
		return s.request(ctx, objectstore.OpList, prefix, 1<<20, attempt)
	})
}

// each calls visit with the objects that the server lists, until visit returns false.
func (s *s3Store) each(ctx context.Context, prefix, after string, visit func(objectstore.Object) bool) error {
	options := minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true, MaxKeys: objectstore.PageSize,
		FetchOwner: new(false)}
	if after != "" {
		options.StartAfter = s.prefix + after
	}
	for info := range s.core.ListObjectsIter(ctx, s.bucket, options) {
		if info.Err != nil {
			return info.Err
		}
		if !strings.HasPrefix(info.Key, options.Prefix) {
			return fmt.Errorf("%w: it lists keys of another prefix", errNotS3)
		}
		o := describeObject(info.Key[len(s.prefix):], &info)
		if o.Key != "" && !visit(o) {
			return nil
		}
	}
	return ctx.Err() // the iterator ends without an error when its context does
}
