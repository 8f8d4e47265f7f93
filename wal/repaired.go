package wal

import (
	"path"
	"slices"

	"chronik/wal/vfs"
)

// RepairDir has the new files of `chronik-server repair`, until they are moved into place.
const RepairDir = "repairing"

// RepairMoves are in RepairDir while its files are being moved. Nothing else can put a half-moved directory together,
// so there are two copies.
var RepairMoves = []string{"moves", "moves.copy"}

// Repairing reports whether a repair was interrupted while it replaced the files of a data directory.
func Repairing(fsys vfs.FS, dir string) bool {
	return slices.ContainsFunc(RepairMoves, func(name string) bool {
		_, err := fsys.Stat(path.Join(dir, RepairDir, name))
		return err == nil
	})
}

func interruptedRepair(dir string) error {
	return &CorruptionError{File: dir, Offset: -1, What: "a repair was interrupted; run it again"}
}
