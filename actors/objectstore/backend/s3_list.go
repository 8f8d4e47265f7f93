package backend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"chronik/actors/objectstore"
)

var errUnordered = errors.New("the server does not list keys in order")

// List leaves out what other programs have stored under names that are not keys.
//
// Some servers, such as rclone's, list in another order than that of keys. From the first sign of that on, each page
// is selected from a complete listing. If that sign comes after the first page, earlier pages may have lacked keys,
// so that the caller must begin again.
func (s *s3Store) List(ctx context.Context, prefix, after string) (page objectstore.Page, err error) {
	if err := objectstore.CheckPrefix(prefix); err != nil {
		return page, err
	}
	var incomplete bool
	err = s.request(ctx, objectstore.OpList, prefix, 1<<20, func(ctx context.Context) (err error) {
		if !s.unordered.Load() {
			if page, err = s.listInOrder(ctx, prefix, after); !errors.Is(err, errUnordered) {
				return err
			}
			s.unordered.Store(true)
			if incomplete = after != ""; incomplete {
				return nil
			}
		}
		page, err = s.listAll(ctx, prefix, after)
		return err
	})
	if incomplete {
		err = fmt.Errorf("list %s: %w: %v; try again", prefix, objectstore.ErrUnavailable, errUnordered)
	}
	if err != nil {
		return objectstore.Page{}, err
	}
	return page, nil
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
		o := objectstore.Object{Key: info.Key[len(s.prefix):], Size: info.Size, Modified: info.LastModified}
		if o.Key != "" && !visit(o) {
			return nil
		}
	}
	return ctx.Err() // the iterator ends without an error when its context does
}

func (s *s3Store) listInOrder(ctx context.Context, prefix, after string) (page objectstore.Page, err error) {
	seen, previous, ordered := 0, after, true
	err = s.each(ctx, prefix, after, func(o objectstore.Object) bool {
		ordered, previous = o.Key > previous, o.Key
		if objectstore.CheckKey(o.Key) == nil {
			page.Objects = append(page.Objects, o)
		}
		if seen++; seen == objectstore.PageSize {
			page.Next = o.Key
		}
		return ordered && page.Next == ""
	})
	if !ordered {
		err = errUnordered
	}
	return page, err
}

func (s *s3Store) listAll(ctx context.Context, prefix, after string) (page objectstore.Page, err error) {
	var first []objectstore.Object // in order; one more than a page shows that there is another
	err = s.each(ctx, prefix, "", func(o objectstore.Object) bool {
		i, found := slices.BinarySearchFunc(first, o.Key, func(o objectstore.Object, key string) int {
			return strings.Compare(o.Key, key)
		})
		if !found && o.Key > after && objectstore.CheckKey(o.Key) == nil {
			first = slices.Insert(first, i, o)
			first = first[:min(len(first), objectstore.PageSize+1)]
		}
		return true
	})
	if page.Objects = first; len(first) > objectstore.PageSize {
		page = objectstore.Page{Objects: first[:objectstore.PageSize], Next: first[objectstore.PageSize-1].Key}
	}
	return page, err
}
