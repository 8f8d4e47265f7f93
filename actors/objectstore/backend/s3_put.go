package backend

import (
	"bufio"
	"context"
	"io"

	"github.com/minio/minio-go/v7"

	"chronik/actors/objectstore"
)

func (s *s3Store) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	first, rest, err := firstPart(ctx, key, size, body)
	if err != nil {
		return err
	}
	defer first.free()
	if !first.last {
		return s.putParts(ctx, key, first, rest)
	}
	return s.request(ctx, objectstore.OpPut, key, first.size, func(ctx context.Context) error {
		_, err := s.core.PutObject(ctx, s.bucket, s.prefix+key, first.open(ctx), first.size, first.contentMD5(), "",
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
	done, err := sendParts(ctx, &s.requester, key, first, rest, func(ctx context.Context, number int, p *part) (minio.CompletePart, error) {
		sent, err := s.core.PutObjectPart(ctx, s.bucket, name, id, number, p.open(ctx), p.size,
			minio.PutObjectPartOptions{Md5Base64: p.contentMD5(), DisableContentSha256: true})
		return minio.CompletePart{PartNumber: number, ETag: sent.ETag}, err
	})
	if err != nil {
		return err
	}
	// Some servers copy the parts now, which takes time.
	return s.request(ctx, objectstore.OpPut, key, int64(len(done))*partSize/32, func(ctx context.Context) error {
		_, err := s.core.CompleteMultipartUpload(ctx, s.bucket, name, id, done, minio.PutObjectOptions{})
		return err
	})
}
