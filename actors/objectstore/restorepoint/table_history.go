package restorepoint

import (
	"slices"
	"strings"

	"chronik/actors/cluster"
	"chronik/protocol/iceberg"
)

// tableHistory tells a source's later versions from those that an operator has copied there from another cluster. Only
// a restored cluster can have such copies.
type tableHistory struct {
	source     cluster.TableSource
	signatures []string // known to be the source's; one for each prefix that its cluster has used
	// undecided is the URL of a version that may be the source's, and is higher than all that are known to be.
	undecided string
}

// has reports whether a metadata file belongs to the source's history.
func (h *tableHistory) has(files TableFiles, name string) (bool, error) {
	s := h.source
	if s.Signature == "" && s.Signer == "" {
		return true, nil
	}
	if slices.ContainsFunc(h.signatures, func(signature string) bool { return iceberg.HasSignature(name, signature) }) {
		return true, nil
	}
	if s.Signer == "" {
		return false, nil
	}
	t, err := iceberg.Open(files, name)
	mayBeUnsigned := s.Prefix != ""
	switch {
	case Damaged(err):
		return mayBeUnsigned, nil
	case err != nil:
		return false, err
	}
	// The location may differ from the store's URL: the cluster may have moved its prefix, or the store may be a replica.
	if signature := iceberg.Signature(t.Location(), s.Signer); iceberg.HasSignature(name, signature) {
		h.signatures = append(h.signatures, signature)
		return true, nil
	}
	if !mayBeUnsigned {
		return false, nil
	}
	writtenFor := func(url string) bool { return t.Location()+"/" == url+"/"+files.Dir }
	if writtenFor(s.Prefix) || writtenFor(s.Store) {
		return true, nil
	}
	h.undecided = strings.TrimPrefix(s.Store+"/"+files.Dir+name, "/")
	return false, nil
}
