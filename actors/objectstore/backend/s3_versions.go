package backend

import (
	"context"
	"fmt"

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
	if info.VersionID == "" || !isRefusal(err) {
		return err
	}
	// The policy lacks s3:DeleteObjectVersion, or the bucket locks its objects.
	err = s.remove(ctx, key, "")
	s.keepsVersions.Store(err == nil)
	return err
}

// deleteTransit deletes an object version by version, since each attempt of its Put may have stored one. It never
// falls back to a delete marker, behind which the bucket would keep all replicated bytes for days.
func (s *s3Store) deleteTransit(ctx context.Context, key string) error {
	info, err := s.stat(ctx, key)
	if err != nil {
		return err
	}
	if info.VersionID == "" {
		return s.remove(ctx, key, "")
	}
	for range s.retries.throttled { // the most attempts of a Put
		err = s.remove(ctx, key, info.VersionID)
		if isRefusal(err) {
			return versionsKept(err, "allow s3:DeleteObjectVersion for arn:aws:s3:::"+s.bucket+"/"+s.prefix+
				objectstore.TransitDir+"*, in a bucket without a default Object Lock retention")
		} else if err != nil {
			return err
		}
		// The bucket exists, so this needs no second request, as stat does, to interpret a 404.
		err = s.request(ctx, objectstore.OpStat, key, 0, func(ctx context.Context) (err error) {
			info, err = s.core.StatObject(ctx, s.bucket, s.prefix+key, minio.StatObjectOptions{})
			return err
		})
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("delete %s: %w: the server still has a version after each was deleted; use a bucket without versioning",
		key, objectstore.ErrMisconfigured)
}

// remove deletes one version or, if version is "", the object.
func (s *s3Store) remove(ctx context.Context, key, version string) error {
	return s.request(ctx, objectstore.OpDelete, key, 0, func(ctx context.Context) error {
		return s.core.RemoveObject(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{VersionID: version})
	})
}
