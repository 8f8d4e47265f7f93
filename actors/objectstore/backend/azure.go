package backend

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"chronik/actors/objectstore"
	"chronik/protocol/config"
)

// azureStore is a prefix in a container of Azure Blob Storage.
type azureStore struct {
	requester
	pager
	client            *container.Client
	container, prefix string // prefix is "" or ends with a slash
	account           azureAccount
	credentials       azureCredentials
}

func openAzure(location config.Location, o Options) (*azureStore, error) {
	account, err := azureAccountOf(o.Getenv)
	if err != nil {
		return nil, err
	}
	if location.Account != "" && location.Account != account.name {
		return nil, fmt.Errorf("%s is in another storage account than this node's, %s; name %s and its credentials in the "+
			"AZURE_STORAGE_* variables", location, account.name, location.Account)
	}
	transport, err := newTransport(o, "AZURE_CA_BUNDLE")
	if err != nil {
		return nil, err
	}
	s := &azureStore{container: location.Bucket, account: account}
	s.retries, s.classify = defaultRetries, s.explain
	if location.Path != "" {
		s.prefix = location.Path + "/"
	}
	options := &container.ClientOptions{ClientOptions: azureOptions(strictTransport{transport, checkAzureResponse})}
	options.PerCallPolicies = []policy.Policy{versionPolicy{}, startFromPolicy{}}
	s.client, err = s.credentials.connect(account, s.container, o, transport, options)
	return s, err
}

// azureVersion is the service version of all requests. The SDK's default is the newest one, which some regions and
// emulators do not have yet.
const azureVersion = "2023-11-03"

// versionPolicy sets azureVersion, before a request is signed.
type versionPolicy struct{}

func (versionPolicy) Do(r *policy.Request) (*http.Response, error) {
	maps.Copy(r.Raw().Header, http.Header{"x-ms-version": {azureVersion}}) // Header.Set would miss the SDK's lower-case key
	return r.Next()
}

// azureOptions turns the SDK's retries off, since it would neither repeat a broken download nor limit each attempt.
func azureOptions(transport http.RoundTripper) azcore.ClientOptions {
	return azcore.ClientOptions{Transport: &http.Client{Transport: transport, CheckRedirect: noRedirects},
		Retry: policy.RetryOptions{MaxRetries: -1}}
}

// URL returns the prefix with its storage account, since containers of different accounts may have the same name.
func (s *azureStore) URL() string {
	return config.Location{Azure: true, Bucket: s.container, Account: s.account.name, Path: s.prefix}.String()
}

// TableURL returns the prefix as query engines know it.
func (s *azureStore) TableURL() string {
	return strings.TrimSuffix("abfss://"+s.container+"@"+s.account.dataLakeHost()+"/"+s.prefix, "/")
}

// RenewalError implements objectstore.Renewer.
func (s *azureStore) RenewalError() error { return s.credentials.renewalError() }

func (s *azureStore) blob(key string) *blockblob.Client {
	return s.client.NewBlockBlobClient(s.prefix + key)
}

func (s *azureStore) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	first, rest, err := firstPart(ctx, key, size, body)
	if err != nil {
		return err
	}
	defer first.free()
	target := s.blob(key)
	if first.last {
		return s.request(ctx, objectstore.OpPut, key, first.size, func(ctx context.Context) error {
			_, err := target.Upload(ctx, first.openSeeker(ctx),
				&blockblob.UploadOptions{TransactionalValidation: blob.TransferValidationTypeMD5(first.md5)})
			return err
		})
	}
	// There is no request to abort an upload. The service discards uncommitted blocks after a week.
	ids, err := sendParts(ctx, &s.requester, key, first, rest, func(ctx context.Context, number int, p *part) (string, error) {
		id := blockID(number, p)
		_, err := target.StageBlock(ctx, id, p.openSeeker(ctx),
			&blockblob.StageBlockOptions{TransactionalValidation: blob.TransferValidationTypeMD5(p.md5)})
		return id, err
	})
	if err != nil {
		return err
	}
	return s.request(ctx, objectstore.OpPut, key, 0, func(ctx context.Context) error {
		_, err := target.CommitBlockList(ctx, ids, nil)
		return err
	})
}

// blockID names a block by its position and content. All writers of a blob share its uncommitted blocks, and a commit
// discards those that it does not name. With these ids, writers of the same content both succeed, and no blob can mix
// two contents.
func blockID(number int, p *part) string {
	return base64.StdEncoding.EncodeToString(append(binary.BigEndian.AppendUint16(nil, uint16(number)), p.md5...))
}

// download passes a range of a blob to read. The zero range is the whole blob.
func (s *azureStore) download(ctx context.Context, key string, span blob.HTTPRange, read func(download) error) error {
	r, err := s.blob(key).DownloadStream(ctx, &blob.DownloadStreamOptions{Range: span})
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }()
	return read(download{r.Body, valueOr(r.ContentLength, -1), valueOr(r.ContentRange, "")})
}

func (s *azureStore) Get(ctx context.Context, key string, limit int64) (data []byte, err error) {
	if err := objectstore.CheckKey(key); err != nil {
		return nil, err
	}
	err = s.request(ctx, objectstore.OpGet, key, min(limit, 64<<20), func(ctx context.Context) error {
		return s.download(ctx, key, blob.HTTPRange{}, func(d download) (err error) {
			data, err = d.readAll(ctx, key, limit)
			return err
		})
	})
	return data, err
}

func (s *azureStore) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	if err := objectstore.CheckRead(key, p, offset); err != nil {
		return err
	}
	span := blob.HTTPRange{Offset: offset, Count: int64(len(p))}
	return s.request(ctx, objectstore.OpGet, key, span.Count, func(ctx context.Context) error {
		err := s.download(ctx, key, span, func(d download) error { return d.readRange(ctx, key, p, offset) })
		if r, ok := errors.AsType[*azcore.ResponseError](err); ok && r.StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return objectstore.TooShort(key, offset+span.Count)
		}
		return err
	})
}

func (s *azureStore) Stat(ctx context.Context, key string) (o objectstore.Object, err error) {
	if err := objectstore.CheckKey(key); err != nil {
		return o, err
	}
	err = s.request(ctx, objectstore.OpStat, key, 0, func(ctx context.Context) error {
		r, err := s.blob(key).GetProperties(ctx, nil)
		if err == nil {
			o, err = describeBlob(key, r.ContentLength, r.LastModified)
			o.Archived = valueOr(r.AccessTier, "") == string(blob.AccessTierArchive)
		}
		return err
	})
	return o, err
}

func (s *azureStore) Delete(ctx context.Context, key string) error {
	if err := objectstore.CheckKey(key); err != nil {
		return err
	}
	if objectstore.IsTransit(key) {
		return s.deleteTransit(ctx, key)
	}
	return s.remove(ctx, key, s.blob(key))
}

// remove deletes target, which is the blob at key or one of its versions, if it exists.
func (s *azureStore) remove(ctx context.Context, key string, target *blockblob.Client) error {
	err := s.request(ctx, objectstore.OpDelete, key, 0, func(ctx context.Context) error {
		_, err := target.Delete(ctx, nil)
		return err
	})
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil
	}
	return err
}

func valueOr[T any](p *T, fallback T) T {
	if p == nil {
		return fallback
	}
	return *p
}
