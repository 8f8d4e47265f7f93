package objectstore

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Marker is an object that identifies the cluster that owns a prefix. A cluster records one marker in its metadata, and
// owns the prefix that contains that marker. The random ID tells apart two stores at the same URL, such as a directory
// that is not shared.
type Marker struct{ Cluster, ID string }

// Key returns the marker's key.
func (m Marker) Key() string { return OwnerDir + m.Cluster + "/" + m.ID }

// ErrForeign means that a prefix has the marker or the data of another cluster.
var ErrForeign = errors.New("the prefix belongs to another cluster")

// ClaimKind is the name prefix of claim objects, which are stored next to the marker and replaced periodically.
const ClaimKind = "claim"

// IsClaim reports whether a key is that of a claim. No old version of one is ever needed.
func IsClaim(key string) bool {
	return strings.HasPrefix(key, OwnerDir) && strings.HasPrefix(path.Base(key), ClaimKind+"-")
}

// Owners returns the ids of the clusters that have markers in a prefix.
func Owners(ctx context.Context, s Store) ([]string, error) {
	var clusters []string
	err := Walk(ctx, s, OwnerDir, func(o Object) error {
		cluster, _, _ := strings.Cut(strings.TrimPrefix(o.Key, OwnerDir), "/")
		if !slices.Contains(clusters, cluster) {
			clusters = append(clusters, cluster)
		}
		return nil
	})
	return clusters, err
}

// onlyOwner reports whether the cluster has a marker in the prefix, and fails if another cluster has one.
func onlyOwner(ctx context.Context, s Store, cluster string) (bool, error) {
	owners, err := Owners(ctx, s)
	if err != nil {
		return false, err
	}
	for _, other := range owners {
		if other != cluster {
			return false, fmt.Errorf("%w, %s", ErrForeign, other)
		}
	}
	return len(owners) > 0, nil
}

// Claim puts a new marker into a prefix that no other cluster uses. If it succeeds, the cluster may record the
// marker. It needs no conditional write: each claimant lists after its Put, so of two at least one sees the other.
func (m Marker) Claim(ctx context.Context, s Store) error {
	// List data before markers: a cluster puts its marker before it writes data, so the marker of any data seen here is
	// listed below.
	var data []Object
	for _, dir := range []string{SegmentsDir, BackupsDir} {
		page, err := s.List(ctx, dir, "")
		if err != nil {
			return err
		}
		data = append(data, page.Objects...)
	}
	if marked, err := onlyOwner(ctx, s, m.Cluster); err != nil {
		return err
	} else if !marked && len(data) > 0 {
		return fmt.Errorf("%w: it has no owner marker, but objects such as %s", ErrForeign, data[0].Key)
	}
	text := "This prefix belongs to the Chronik cluster " + m.Cluster + ". Do not delete this object.\n"
	if err := s.Put(ctx, m.Key(), int64(len(text)), strings.NewReader(text)); err != nil {
		return err
	}
	marked, err := onlyOwner(ctx, s, m.Cluster)
	if err == nil && !marked {
		err = fmt.Errorf("%w: a listing lacks an object that was just stored; use a strongly consistent store",
			ErrMisconfigured)
	}
	if err != nil {
		_ = s.Delete(ctx, m.Key()) // a marker that no cluster has recorded only keeps others out
	}
	return err
}

// Verify checks that a prefix has the marker that the cluster has recorded. If not, it returns ErrForeign or ErrNotFound.
// Markers of other clusters beside it are left over from failed calls of Claim.
func (m Marker) Verify(ctx context.Context, s Store) error {
	_, err := s.Stat(ctx, m.Key())
	if !errors.Is(err, ErrNotFound) {
		return err
	}
	if _, foreign := onlyOwner(ctx, s, m.Cluster); errors.Is(foreign, ErrForeign) {
		return foreign
	}
	return err
}
