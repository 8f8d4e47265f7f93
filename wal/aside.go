package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"chronik/wal/vfs"
)

const (
	// AsidePrefix is the name prefix of the subdirectories that hold data set aside at startup or by a repair. Only an
	// operator deletes them.
	AsidePrefix = "set-aside-"
	// LossReportName is the file in such a subdirectory that lists the data lost in a repair.
	LossReportName = "lost.txt"
	// RetentionPausedLine is in that file if configs may be outdated. A start looks for it, so it must not change.
	RetentionPausedLine = "After the repair, retention and compaction pause until you delete " + LossReportName + "."
	// GapReportName is the file that lists the data which a repaired node must copy from its peers. Its first line is the
	// directory's id.
	GapReportName = "gaps.txt"
	// RolledBackPrefix is the name prefix of the subdirectories that hold the data of a node's former identity.
	RolledBackPrefix = "rolled-back-"
)

// RolledBackName returns the subdirectory to which a data directory moved its old data when it was given the new id.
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
