package backend

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

const (
	// partSize is the size of the parts of a larger object, unless it would need more than maxParts.
	partSize = 8 << 20
	maxParts = 10_000
)

// s3Store is a prefix in a bucket.
type s3Store struct {
	core           *minio.Core
	bucket, prefix string // prefix is "" or ends with a slash
	endpoint       string
	keys           *provider
	retries        retryPolicy
	unordered      atomic.Bool // the server was seen to list keys out of order
}

// addressingStyles has the values of AWS_S3_ADDRESSING_STYLE.
var addressingStyles = map[string]minio.BucketLookupType{"": minio.BucketLookupAuto, "auto": minio.BucketLookupAuto,
	"path": minio.BucketLookupPath, "virtual": minio.BucketLookupDNS}

func openS3(location config.Location, o Options) (*s3Store, error) {
	region := cmp.Or(o.Getenv("AWS_REGION"), o.Getenv("AWS_DEFAULT_REGION"))
	if !regionName.MatchString(region) {
		return nil, errors.New("invalid AWS_REGION; use a name such as eu-west-1")
	}
	endpoint, err := endpointOf("s3", region, o.Getenv)
	if err != nil {
		return nil, err
	}
	if region == "" && !s3utils.IsAmazonEndpoint(*endpoint) {
		region = "us-east-1" // AWS is asked for the bucket's region; other servers mostly ignore it
	}
	lookup, ok := addressingStyles[o.Getenv("AWS_S3_ADDRESSING_STYLE")]
	if !ok {
		return nil, errors.New("invalid AWS_S3_ADDRESSING_STYLE; use auto, path or virtual")
	}
	if lookup == minio.BucketLookupDNS && s3utils.IsValidIP(endpoint.Hostname()) {
		return nil, errors.New("AWS_S3_ADDRESSING_STYLE=virtual needs a host name in AWS_ENDPOINT_URL, not an IP address")
	}
	transport, err := newTransport(o)
	if err != nil {
		return nil, err
	}
	s := &s3Store{bucket: location.Bucket, endpoint: endpoint.String(), retries: defaultRetries}
	if location.Path != "" {
		s.prefix = location.Path + "/"
	}
	if s.keys, err = newProvider(o, region, transport); err != nil {
		return nil, err
	}
	// The library does not retry, since it would neither repeat a broken download nor limit each attempt.
	s.core, err = minio.NewCore(endpoint.Host, &minio.Options{Creds: credentials.New(s.keys), Region: region,
		Secure: endpoint.Scheme == "https", Transport: strictTransport{transport}, MaxRetries: 1, BucketLookup: lookup})
	if err != nil {
		return nil, fmt.Errorf("invalid AWS_ENDPOINT_URL: %w", err)
	}
	s.core.SetS3EnableDualstack(false) // private endpoints and firewalls know the plain name
	return s, nil
}

// contentMD5 lets the server verify an upload. Many compatible stores reject S3's newer checksums.
func contentMD5(data []byte) string {
	sum := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// partReader cuts a body into parts, each of which is valid until the next is read.
type partReader struct {
	body   io.Reader
	size   int
	buffer bytes.Buffer // a part, and the first byte of the next
}

func (r *partReader) next() (part []byte, last bool, err error) {
	if _, err := r.buffer.ReadFrom(io.LimitReader(r.body, int64(r.size+1-r.buffer.Len()))); err != nil {
		return nil, false, err
	}
	last = r.buffer.Len() <= r.size
	return r.buffer.Next(r.size), last, nil
}

func (s *s3Store) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	if err := objectstore.CheckKey(key); err != nil {
		return err
	}
	parts := &partReader{body: source{ctx, objectstore.Exactly(body, size)}, size: int(max(partSize, size/maxParts+1))}
	parts.buffer.Grow(int(min(max(size, 0), int64(parts.size))) + 1 + bytes.MinRead)
	part, last, err := parts.next()
	if err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	if !last {
		return s.putParts(ctx, key, part, parts)
	}
	sum := contentMD5(part)
	return s.request(ctx, objectstore.OpPut, key, int64(len(part)), func(ctx context.Context) error {
		_, err := s.core.PutObject(ctx, s.bucket, s.prefix+key, bytes.NewReader(part), int64(len(part)), sum, "",
			minio.PutObjectOptions{DisableContentSha256: true})
		return err
	})
}

// putParts makes a multipart upload of the first part and the rest.
func (s *s3Store) putParts(ctx context.Context, key string, part []byte, rest *partReader) (err error) {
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
	var done []minio.CompletePart
	for last := false; ; {
		number := len(done) + 1
		options := minio.PutObjectPartOptions{Md5Base64: contentMD5(part), DisableContentSha256: true}
		if number > maxParts {
			return fmt.Errorf("put %s: %w: more than %d parts", key, objectstore.ErrInvalid, maxParts)
		}
		err = s.request(ctx, objectstore.OpPut, key, int64(len(part)), func(ctx context.Context) error {
			body := bytes.NewReader(part)
			p, err := s.core.PutObjectPart(ctx, s.bucket, name, id, number, body, body.Size(), options)
			done = append(done[:number-1], minio.CompletePart{PartNumber: number, ETag: p.ETag})
			return err
		})
		if err != nil {
			return err
		}
		if last {
			break
		}
		if part, last, err = rest.next(); err != nil {
			return fmt.Errorf("put %s: %w", key, err)
		}
	}
	// Some servers copy the parts now, which takes time.
	return s.request(ctx, objectstore.OpPut, key, int64(len(done))*partSize/32, func(ctx context.Context) error {
		_, err := s.core.CompleteMultipartUpload(ctx, s.bucket, name, id, done, minio.PutObjectOptions{})
		return err
	})
}

func (s *s3Store) Get(ctx context.Context, key string, limit int64) (data []byte, err error) {
	if err := objectstore.CheckKey(key); err != nil {
		return nil, err
	}
	err = s.request(ctx, objectstore.OpGet, key, min(limit, 64<<20), func(ctx context.Context) error {
		body, info, _, err := s.core.GetObject(ctx, s.bucket, s.prefix+key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		if info.Size > limit {
			return objectstore.TooLarge(key, limit)
		}
		whole, err := io.ReadAll(io.LimitReader(body, max(limit, limit+1)))
		if int64(len(whole)) > limit {
			return objectstore.TooLarge(key, limit)
		} else if err == nil {
			data = whole
		}
		return err
	})
	return data, err
}

func (s *s3Store) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	if err := objectstore.CheckRead(key, p, offset); err != nil {
		return err
	}
	end := offset + int64(len(p))
	return s.request(ctx, objectstore.OpGet, key, int64(len(p)), func(ctx context.Context) error {
		var options minio.GetObjectOptions
		if err := options.SetRange(offset, end-1); err != nil {
			return err
		}
		body, info, header, err := s.core.GetObject(ctx, s.bucket, s.prefix+key, options)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return objectstore.TooShort(key, end)
		} else if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		got := header.Get("Content-Range")
		if offset > 0 && info.Size != 0 && !strings.HasPrefix(got, fmt.Sprintf("bytes %d-", offset)) {
			return fmt.Errorf("%w: it ignores the range of a request", errNotS3)
		}
		if info.Size >= 0 && info.Size < int64(len(p)) {
			return objectstore.TooShort(key, end)
		}
		_, err = io.ReadFull(body, p)
		return err
	})
}

func (s *s3Store) Stat(ctx context.Context, key string) (o objectstore.Object, err error) {
	if err := objectstore.CheckKey(key); err != nil {
		return o, err
	}
	err = s.request(ctx, objectstore.OpStat, key, 0, func(ctx context.Context) error {
		info, err := s.core.StatObject(ctx, s.bucket, s.prefix+key, minio.StatObjectOptions{})
		if status := minio.ToErrorResponse(err).StatusCode; status >= 300 && status < 500 {
			// The response to HEAD has no body, so a missing bucket looks like a missing object.
			var body io.ReadCloser
			body, info, _, err = s.core.GetObject(ctx, s.bucket, s.prefix+key, minio.GetObjectOptions{})
			if err == nil {
				_ = body.Close()
			}
		}
		if err == nil {
			o = objectstore.Object{Key: key, Size: info.Size, Modified: info.LastModified}
		}
		return err
	})
	return o, err
}

func (s *s3Store) Delete(ctx context.Context, key string) error {
	if err := objectstore.CheckKey(key); err != nil {
		return err
	}
	err := s.request(ctx, objectstore.OpDelete, key, 0, func(ctx context.Context) error {
		return s.core.RemoveObject(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{})
	})
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil
	}
	return err
}
