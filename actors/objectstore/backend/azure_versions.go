package backend

import (
	"context"
	"errors"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"chronik/actors/objectstore"
)

// deleteTransit deletes a blob and then its versions. The service does not delete a current version by its id.
func (s *azureStore) deleteTransit(ctx context.Context, key string) error {
	current, versioned := s.blob(key), false
	err := s.request(ctx, objectstore.OpStat, key, 0, func(ctx context.Context) error {
		r, err := current.GetProperties(ctx, nil)
		versioned = r.VersionID != nil
		return err
	})
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	if err := s.remove(ctx, key, current); err != nil || !versioned {
		return err
	}
	versions, err := s.versionsOf(ctx, key)
	if err != nil {
		return err
	}
	for _, id := range versions {
		version, err := current.WithVersionID(id)
		if err == nil {
			err = s.remove(ctx, key, version)
		}
		if isRefusal(err) {
			return versionsKept(err, "give the credentials the role Storage Blob Data Owner or the SAS permission x, "+
				"or turn off blob versioning")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// versionsOf returns the ids of a blob's versions. Each attempt of its Put may have stored one.
func (s *azureStore) versionsOf(ctx context.Context, key string) (ids []string, err error) {
	name := s.prefix + key
	options := &container.ListBlobsFlatOptions{Prefix: &name, Include: container.ListBlobsInclude{Versions: true}}
	err = s.request(ctx, objectstore.OpList, key, 0, func(ctx context.Context) error {
		ids = nil
		for pages := s.client.NewListBlobsFlatPager(options); pages.More(); {
			r, err := pages.NextPage(ctx)
			if err != nil {
				return err
			}
			for _, item := range valueOr(r.Segment, container.BlobFlatListSegment{}).BlobItems {
				if valueOr(item.Name, "") == name && item.VersionID != nil {
					ids = append(ids, *item.VersionID)
				}
			}
		}
		return nil
	})
	return ids, err
}
