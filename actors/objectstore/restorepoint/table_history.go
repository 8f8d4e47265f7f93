package restorepoint

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
	"chronik/protocol/kafka"
)

// tableHistory separates a source's later versions from versions that an operator has copied into its directory from
// another cluster. It does so only for a restored cluster; any other cluster owns all files in its directories.
//
// Below feature level 6, an unsigned version with another location is ambiguous: it is a copy, or release 0.4.0 wrote it
// after a move of the prefix. The choice is then a guess, so the result names every version that may have other rows.
type tableHistory struct {
	source     cluster.TableSource
	signatures []string // known to be the source's; one for each prefix that its cluster has used
	// ambiguous maps each table location to its highest ambiguous version.
	ambiguous map[string]cluster.TableSource
}

func newTableHistory(source cluster.TableSource) *tableHistory {
	return &tableHistory{source: source, signatures: []string{source.Signature}, ambiguous: map[string]cluster.TableSource{}}
}

// owns reports whether a version counts as the source's. It records new signatures and ambiguous versions, so it must
// be called in ascending order.
func (h *tableHistory) owns(ctx context.Context, store objectstore.Store, v cluster.TableSource) (bool, error) {
	s := h.source
	signed := func(signature string) bool { return iceberg.HasSignature(v.Metadata, signature) }
	if (s.Signature == "" && s.Signer == "") || slices.ContainsFunc(h.signatures, signed) {
		return true, nil
	}
	if s.Signer == "" {
		return false, nil
	}
	var location string // it may differ from the store's URL: the prefix may have moved, or the store may be a replica
	t, err := iceberg.Open(TableFiles{ctx, store, v.Dir()}, v.Metadata)
	switch {
	case err == nil:
		location = t.Location()
	case !Damaged(err):
		return false, err
	}
	if signature := iceberg.Signature(location, s.Signer); signed(signature) {
		h.signatures = append(h.signatures, signature)
		return true, nil
	}
	switch {
	case s.Prefix == "":
	case objectstore.StoreURL(location)+"/" == s.Prefix+"/"+v.Dir():
		return true, nil
	default:
		h.ambiguous[location] = v
	}
	return false, nil
}

// ambiguousAfter returns the ambiguous versions that are higher than top.
func (h *tableHistory) ambiguousAfter(top cluster.TableSource) (later []cluster.TableSource) {
	for _, location := range slices.Sorted(maps.Keys(h.ambiguous)) {
		if v := h.ambiguous[location]; CompareVersions(v, top) > 0 {
			later = append(later, v)
		}
	}
	return later
}

// merge returns own, preceded by the ambiguous version with the highest leader epoch if that exceeds all of own's.
// Epochs indicate recency, since moving the prefix restarts the nodes, and a restored cluster's epochs exceed its
// original's. merge records the omitted versions in Later. sizes has the size of each listed file, by key.
func (h *tableHistory) merge(own, ambiguous []*TableVersion, sizes map[string]int64) []*TableVersion {
	if len(ambiguous) == 0 {
		return own
	}
	for _, v := range own {
		v.nameOthers(ambiguous)
	}
	best := slices.MaxFunc(ambiguous, func(a, b *TableVersion) int {
		return cmp.Or(slices.Compare(a.epochs(), b.epochs()), CompareVersions(a.TableSource, b.TableSource))
	})
	if slices.ContainsFunc(own, func(v *TableVersion) bool { return slices.Compare(v.epochs(), best.epochs()) >= 0 }) {
		return own
	}
	best.nameOthers(slices.Concat(ambiguous, own))
	if best.lacksDataFile(slices.Collect(maps.Keys(sizes))) { // such a file may belong to a version that is lost
		best.Later = append(best.Later, strings.TrimPrefix(h.source.Store+"/"+h.source.Root(), "/"))
	}
	return slices.Insert(own, 0, best)
}

// epochs returns the leader epochs of the version's positions, the highest first.
func (v *TableVersion) epochs() (all []kafka.LeaderEpoch) {
	for _, p := range v.Progress.Positions {
		all = append(all, p.Epoch)
	}
	slices.Sort(all)
	slices.Reverse(all)
	return all
}

// nameOthers adds to v.Later the versions that are unreadable, or have data files that v lacks.
func (v *TableVersion) nameOthers(others []*TableVersion) {
	for _, other := range others {
		if other != v && (other.Err != nil || v.lacksDataFile(other.keys())) {
			v.Later = append(v.Later, other.URL())
		}
	}
}

func (v *TableVersion) lacksDataFile(keys []string) bool {
	own := v.keys()
	slices.Sort(own)
	return slices.ContainsFunc(keys, func(key string) bool {
		_, found := slices.BinarySearch(own, key)
		return !found && iceberg.IsDataFile(path.Base(key))
	})
}

func (v *TableVersion) keys() (keys []string) {
	for _, f := range v.Files {
		keys = append(keys, f.Key)
	}
	return keys
}
