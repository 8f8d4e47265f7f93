package cluster

import "slices"

// MaxAppliedFiles bounds AppliedFiles.Digests. Beyond it, the file that was applied least recently is forgotten.
const MaxAppliedFiles = 4096

// AppliedFiles records the cluster files that `apply` has seen, so that a container that applies its file at every
// start does not repeat a change that deletes data. It needs feature level 6.
type AppliedFiles struct {
	// Digests identify the files, least recently applied first.
	Digests []string `json:"Digests,omitempty"`
	// Complete is set if a file that is not in Digests is new. In a cluster that was formed below feature level 6,
	// that holds only once a container has recorded the file that it starts with.
	Complete bool `json:"Complete,omitempty"`
}

// AppliedFile is one application of a cluster file.
type AppliedFile struct {
	Digest  string `json:"Digest"`
	AtStart bool   `json:"AtStart,omitempty"` // by a container that applies it at every start
}

// With returns the record after a file has been applied.
func (a AppliedFiles) With(f AppliedFile) AppliedFiles {
	others := slices.DeleteFunc(slices.Clone(a.Digests), func(digest string) bool { return digest == f.Digest })
	excess := max(0, len(others)+1-MaxAppliedFiles)
	return AppliedFiles{Digests: append(others[excess:], f.Digest), Complete: a.Complete || f.AtStart}
}
