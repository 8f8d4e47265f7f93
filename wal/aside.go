package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"chronik/wal/vfs"
)

const (
	// AsidePrefix begins the subdirectories of a data directory with what a start or a repair has set aside. Only an
	// operator deletes them.
	AsidePrefix = "set-aside-"
	// LossReportName is the file in such a subdirectory that lists what a repair has given up.
	LossReportName = "lost.txt"
	// RetentionPausedLine is in that file if configs may be outdated. A start looks for it, so it must not change.
	RetentionPausedLine = "After the repair, retention and compaction pause until you delete " + LossReportName + "."
	// GapReportName is the report of a repair that counts on other nodes, after a line with the directory's id.
	GapReportName = "gaps.txt"
	// RolledBackPrefix begins the subdirectories with the data of a former identity.
	RolledBackPrefix = "rolled-back-"
)

// RolledBackName returns the subdirectory with the data that a directory has set aside when it got an id.
func RolledBackName(id DirectoryID) string { return RolledBackPrefix + id.String()[:8] }

// NextAside returns the path of a subdirectory for data to set aside, which does not exist yet.
func NextAside(fsys vfs.FS, dir string) (string, error) {
	for n := 1; ; n++ {
		name := path.Join(dir, fmt.Sprint(AsidePrefix, n))
		if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
			return name, nil
		} else if err != nil {
			return "", err
		}
	}
}
