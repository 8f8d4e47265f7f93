package backend

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"chronik/actors/objectstore"
)

func (s *azureStore) List(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	return s.list(s.each, prefix, after, func(attempt func(context.Context) error) error { return attempt(ctx) })
}

// listedBlob is an entry of a listing.
type listedBlob struct {
	objectstore.Object
	hierarchical bool // the account has a hierarchical namespace
}

// sortsAfter reports whether the service sorts the blob after a key. A hierarchical namespace sorts slashes first.
func (b listedBlob) sortsAfter(key string) bool {
	if b.hierarchical {
		return strings.ReplaceAll(b.Key, "/", "\x00") > strings.ReplaceAll(key, "/", "\x00")
	}
	return b.Key > key
}

// each is a lister. Each response has its own timeout, since any number of them may be empty or have only directories.
func (s *azureStore) each(ctx context.Context, prefix, after string, visit func(objectstore.Object) bool) error {
	for marker := ""; ; {
		var blobs []listedBlob
		var next string
		err := s.request(ctx, objectstore.OpList, prefix, 1<<20, func(ctx context.Context) (err error) {
			blobs, next, err = s.listOnce(ctx, prefix, after, marker)
			return err
		})
		if err != nil {
			return err
		}
		for _, b := range blobs {
			if !b.sortsAfter(after) { // startFrom is inclusive, and older servers ignore it
				continue
			}
			if !visit(b.Object) {
				return nil
			}
		}
		if next == "" {
			return nil
		}
		marker = next
	}
}

// listOnce returns the blobs of one response, without directories, and the marker for the next.
func (s *azureStore) listOnce(ctx context.Context, prefix, after, marker string) (blobs []listedBlob, next string, _ error) {
	options := &container.ListBlobsFlatOptions{Prefix: new(s.prefix + prefix), MaxResults: new(int32(objectstore.PageSize + 1)),
		Include: container.ListBlobsInclude{Metadata: true}}
	if marker != "" {
		options.Marker = &marker
	} else if after > prefix {
		ctx = context.WithValue(ctx, startFromKey{}, s.prefix+after)
	}
	r, err := s.client.NewListBlobsFlatPager(options).NextPage(ctx)
	if err != nil {
		return nil, "", err
	}
	next = valueOr(r.NextMarker, "")
	if r.Segment == nil || (next != "" && next == marker) {
		return nil, "", fmt.Errorf("%w: its listing is incomplete or does not advance", errNotAzure)
	}
	for _, item := range r.Segment.BlobItems {
		name := valueOr(item.Name, "")
		if !strings.HasPrefix(name, *options.Prefix) || item.Properties == nil {
			return nil, "", fmt.Errorf("%w: it lists blobs of another prefix, or without properties", errNotAzure)
		}
		if isDirectory(item) {
			continue
		}
		o, err := describeBlob(name[len(s.prefix):], item.Properties.ContentLength, item.Properties.LastModified)
		if err != nil {
			return nil, "", err
		}
		o.Archived = valueOr(item.Properties.AccessTier, "") == container.AccessTierArchive
		blobs = append(blobs, listedBlob{o, item.Properties.ResourceType != nil})
	}
	return blobs, next, nil
}

// isDirectory reports whether a listed item is a directory. It also recognizes the empty blobs that Hadoop and AzCopy
// leave for directories in a flat namespace.
func isDirectory(item *container.BlobItem) bool {
	return valueOr(item.Properties.ResourceType, "") == "directory" || valueOr(item.Metadata["hdi_isfolder"], "") == "true"
}

func describeBlob(key string, size *int64, modified *time.Time) (objectstore.Object, error) {
	if size == nil || modified == nil {
		return objectstore.Object{}, fmt.Errorf("%w: it omits the size or time of a blob", errNotAzure)
	}
	return objectstore.Object{Key: key, Size: *size, Modified: *modified}, nil
}

type startFromKey struct{}

// startFromPolicy adds the parameter startFrom, before a request is signed. azblob 1.8.0 has an option for it, but
// never sends it. Later releases do, but add Apache Arrow to the binary.
type startFromPolicy struct{}

func (startFromPolicy) Do(r *policy.Request) (*http.Response, error) {
	if name, ok := r.Raw().Context().Value(startFromKey{}).(string); ok {
		r.Raw().URL.RawQuery += "&startFrom=" + strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
	}
	return r.Next()
}
