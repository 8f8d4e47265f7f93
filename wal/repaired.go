package wal

import (
	"path"
	"slices"

	"chronik/wal/vfs"
)

// RepairDir is the staging directory for the new files of `chronik-server repair`, until they are moved into place.
const RepairDir = "repairing"

// RepairMoves names the files in RepairDir that list a repair's moves while they are in progress. Only that list can
// complete a half-moved directory, so there are two copies.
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
