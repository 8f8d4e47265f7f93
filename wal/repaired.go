package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"chronik/wal/vfs"
)

// What `chronik-server repair` leaves in a data directory.
const (
	RepairDir    = "repairing" // the new files, until they are moved into place
	RepairMoves  = "moves"     // in RepairDir, while they are being moved
	RepairedName = "repaired"  // see RepairedTerms
)

// Repairing reports whether a repair was interrupted while it replaced the files of a data directory.
func Repairing(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, RepairDir, RepairMoves))
	return err == nil
}

func interruptedRepair(dir string) error {
	return &CorruptionError{File: dir, Offset: -1, What: "a repair was interrupted; run it again"}
}

// RepairedTerms returns the first term after the latest repair of each tiered partition.
func RepairedTerms(fsys vfs.FS, dir string) (map[GroupID]Term, error) {
	text, err := ReadFile(fsys, path.Join(dir, RepairedName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	terms := map[GroupID]Term{}
	for line := range strings.Lines(string(text)) {
		var g GroupID
		var t Term
		if _, err := fmt.Sscan(line, &g, &t); err != nil {
			return nil, fmt.Errorf("%s is corrupt; delete it: %w", path.Join(dir, RepairedName), err)
		}
		terms[g] = t
	}
	return terms, nil
}

// StoreRepairedTerms durably replaces what RepairedTerms returns.
func StoreRepairedTerms(fsys vfs.FS, dir string, terms map[GroupID]Term) error {
	var text []byte
	for _, g := range slices.Sorted(maps.Keys(terms)) {
		text = fmt.Appendln(text, g, terms[g])
	}
	return ReplaceFile(fsys, dir, RepairedName, text)
}
