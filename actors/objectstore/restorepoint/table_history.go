package restorepoint

import (
	"path"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/objectstore"
	"chronik/protocol/iceberg"
)

// authorship says whether a table version was written by the cluster of a restore's source.
type authorship int

const (
	ownVersion authorship = iota
	foreignVersion
	// unknownVersion may be from after a move of the prefix by release 0.4.0, or a copy from another cluster.
	unknownVersion
)

// tableHistory tells a source's later versions from those that an operator has copied there from another cluster. Only
// a restored cluster can have such copies.
type tableHistory struct {
	source     cluster.TableSource
	signatures []string // known to be the source's; one for each prefix that its cluster has used
}

// classify returns who wrote a metadata file.
func (h *tableHistory) classify(files TableFiles, name string) (authorship, error) {
	s := h.source
	signed := func(signature string) bool { return iceberg.HasSignature(name, signature) }
	if (s.Signature == "" && s.Signer == "") || slices.ContainsFunc(h.signatures, signed) {
		return ownVersion, nil
	}
	if s.Signer == "" {
		return foreignVersion, nil
	}
	unproven := foreignVersion
	if s.Prefix != "" {
		unproven = unknownVersion
	}
	t, err := iceberg.Open(files, name)
	if Damaged(err) {
		return unproven, nil
	}
	if err != nil {
		return unproven, err
	}
	// The location may differ from the store's URL: the cluster may have moved its prefix, or the store may be a replica.
	if signature := iceberg.Signature(t.Location(), s.Signer); signed(signature) {
		h.signatures = append(h.signatures, signature)
		return ownVersion, nil
	}
	if s.Prefix != "" && t.Location()+"/" == s.Prefix+"/"+files.Dir {
		return ownVersion, nil
	}
	return unproven, nil
}

// addUnknown puts a later version of unknown authorship before the source's own, if it has all their data files.
// Otherwise it is only named in them. sizes are those of a listing, by key.
func addUnknown(own []*TableVersion, unknown *TableVersion, sizes map[string]int64) []*TableVersion {
	has := map[string]bool{}
	for _, f := range unknown.Files {
		has[path.Base(f.Key)] = true
	}
	lacks := func(f objectstore.Object) bool { return iceberg.IsDataFile(path.Base(f.Key)) && !has[path.Base(f.Key)] }
	mayHaveMore := func(v *TableVersion) bool {
		_, listed := sizes[v.Files[0].Key] // if not, it was swept after a later commit
		return listed && (v.Err != nil || slices.ContainsFunc(v.Files, lacks))
	}
	if !slices.ContainsFunc(own, mayHaveMore) {
		return slices.Insert(own, 0, unknown)
	}
	for _, v := range own {
		v.Later = []string{unknown.URL()}
	}
	return own
}
