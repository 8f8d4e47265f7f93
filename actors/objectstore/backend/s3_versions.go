package backend

import (
	"context"
	"errors"

	"github.com/minio/minio-go/v7"

	"chronik/actors/objectstore"
)

// deleteClaim deletes an object by its version. A claim is replaced every minute, and in a versioned bucket each plain
// deletion would leave a delete marker that every later listing of the owner directory has to skip.
func (s *s3Store) deleteClaim(ctx context.Context, key string) error {
	info, err := s.stat(ctx, key)
	if err != nil {
		return err // skip the delete even if the object is missing: it would leave a delete marker too
	}
	err = s.remove(ctx, key, info.VersionID)
	if info.VersionID == "" || (!errors.Is(err, objectstore.ErrDenied) && !errors.Is(err, objectstore.ErrMisconfigured)) {
		return err
	}
	// The policy lacks s3:DeleteObjectVersion, or the bucket locks its objects.
	err = s.remove(ctx, key, "")
	s.keepsVersions.Store(err == nil)
	return err
}

// remove deletes one version or, if version is "", the object.
func (s *s3Store) remove(ctx context.Context, key, version string) error {
	return s.request(ctx, objectstore.OpDelete, key, 0, func(ctx context.Context) error {
		return s.core.RemoveObject(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{VersionID: version})
	})
}
