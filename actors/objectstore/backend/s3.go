package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

// s3Store is a prefix in a bucket.
type s3Store struct {
	requester
	pager
	core           *minio.Core
	bucket, prefix string // prefix is "" or ends with a slash
	endpoint       string
	public         objectstore.Endpoint
	keys           *provider
	keepsVersions  atomic.Bool // the server has refused to delete a version of a claim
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
	transport, err := newTransport(o, "AWS_CA_BUNDLE")
	if err != nil {
		return nil, err
	}
	s := &s3Store{bucket: location.Bucket, endpoint: endpoint.String()}
	s.retries, s.classify = defaultRetries, s.explain
	s.public.Region = region
	if !s3utils.IsAmazonEndpoint(*endpoint) {
		s.public.URL, s.public.PathStyle = s.endpoint, lookup != minio.BucketLookupDNS
		s.public.Region = cmp.Or(region, "us-east-1") // without one, engines ask AWS for the bucket's region
	}
	if location.Path != "" {
		s.prefix = location.Path + "/"
	}
	if s.keys, err = newProvider(o, region, transport); err != nil {
		return nil, err
	}
	// The library's retries are off, since it would neither repeat a broken download nor limit each attempt.
	s.core, err = minio.NewCore(endpoint.Host, &minio.Options{Creds: credentials.New(s.keys), Region: region,
		Secure: endpoint.Scheme == "https", Transport: strictTransport{transport, checkResponse}, MaxRetries: 1, BucketLookup: lookup})
	if err != nil {
		return nil, fmt.Errorf("invalid AWS_ENDPOINT_URL: %w", err)
	}
	s.core.SetS3EnableDualstack(false) // private endpoints and firewalls know the plain name
	return s, nil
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
		data, err = download{body: body, size: info.Size}.readAll(ctx, key, limit)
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
		return download{body, info.Size, header.Get("Content-Range")}.readRange(ctx, key, p, offset)
	})
}

func (s *s3Store) Stat(ctx context.Context, key string) (objectstore.Object, error) {
	if err := objectstore.CheckKey(key); err != nil {
		return objectstore.Object{}, err
	}
	info, err := s.stat(ctx, key)
	if err != nil {
		return objectstore.Object{}, err
	}
	return describeObject(key, &info), nil
}

// describeObject converts a listing's entry or the response to HEAD. Only the latter shows the archive tiers of
// Intelligent-Tiering.
func describeObject(key string, info *minio.ObjectInfo) objectstore.Object {
	class := cmp.Or(info.StorageClass, info.Headers.Get("X-Amz-Storage-Class"))
	return objectstore.Object{Key: key, Size: info.Size, Modified: info.LastModified,
		Archived: class == "GLACIER" || class == "DEEP_ARCHIVE" || info.Headers.Get("X-Amz-Archive-Status") != ""}
}

func (s *s3Store) stat(ctx context.Context, key string) (info minio.ObjectInfo, err error) {
	err = s.request(ctx, objectstore.OpStat, key, 0, func(ctx context.Context) (err error) {
		info, err = s.core.StatObject(ctx, s.bucket, s.prefix+key, minio.StatObjectOptions{})
		if status := minio.ToErrorResponse(err).StatusCode; status >= 300 && status < 500 {
			// The response to HEAD has no body, so a missing bucket looks like a missing object.
			var body io.ReadCloser
			body, info, _, err = s.core.GetObject(ctx, s.bucket, s.prefix+key, minio.GetObjectOptions{})
			if err == nil {
				_ = body.Close()
			}
		}
		return err
	})
	return info, err
}

func (s *s3Store) Delete(ctx context.Context, key string) error {
	if err := objectstore.CheckKey(key); err != nil {
		return err
	}
	var err error
	switch {
	case objectstore.IsTransit(key):
		err = s.deleteTransit(ctx, key)
	case objectstore.IsClaim(key) && !s.keepsVersions.Load():
		err = s.deleteClaim(ctx, key)
	default:
		err = s.remove(ctx, key, "")
	}
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil
	}
	return err
}

// Endpoint tells query engines where the files of tables are.
func (s *s3Store) Endpoint() objectstore.Endpoint { return s.public }
