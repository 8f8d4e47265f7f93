package iceberg

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"path"
	"strings"
)

// Signature returns the digits with which the random part begins in the names of files that are written for a
// location or its siblings. They tell those files from ones that were copied there. signer, which may be empty, tells
// writers apart that have used the same location.
func Signature(location, signer string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(path.Dir(location)+signer)))
}

// Sign puts a signature into a name that this package has made.
func Sign(name, signature string) string {
	signed := name[:versionDigits+1] + signature
	return signed + name[len(signed):]
}

// HasSignature reports whether a name that this package has made has a signature.
func HasSignature(name, signature string) bool {
	return signature != "" && strings.HasPrefix(name[versionDigits+1:], signature)
}

// IsSidecar reports whether a name is that of a sidecar.
func IsSidecar(name string) bool { return hasExt(name, sidecarExt) }

// UUID returns the id that all versions of a table share.
func (t *Table) UUID() string { return t.meta.UUID }

// WithNewUUID returns the same version as the start of another table.
func (t *Table) WithNewUUID(r *rand.Rand) *Table {
	other := *t
	other.meta.UUID = New(nil, t.Schema(), r).UUID()
	return &other
}

// CurrentFiles visits the sidecars, and the current snapshot's manifest list, manifests and data files, each before it
// is read. A size of 0 is unknown. If visit returns false for a manifest, its data files are skipped.
func (t *Table) CurrentFiles(visit func(name string, size int64) bool) error {
	for _, name := range t.sidecars() {
		visit(name, 0)
	}
	s := t.meta.current()
	if s.ID == 0 {
		return nil
	}
	visit(baseName(s.List), 0)
	manifests, err := readList(t.files, s)
	if err != nil {
		return err
	}
	for _, m := range manifests {
		if !visit(m.name, m.length) {
			continue
		}
		entries, err := readManifest(t.files, m)
		if err != nil {
			return err
		}
		for _, e := range entries {
			visit(e.Name, e.Size)
		}
	}
	return nil
}

// CurrentNames is like Names, but visits only the metadata file, the sidecars and the files of the current snapshot.
func (t *Table) CurrentNames(visit func(name string)) error {
	if t.name != "" {
		visit(t.name)
	}
	return t.CurrentFiles(func(name string, _ int64) bool {
		visit(name)
		return true
	})
}
