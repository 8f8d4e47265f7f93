package recovery

import (
	"errors"
	"io/fs"
	"path"
	"strings"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Gaps describes the missing data that an earlier repair expected the node to copy from its peers. A recovery makes that
// loss permanent.
type Gaps struct {
	Report string
	dir    string
}

// readGaps returns the reports of repairs since the directory got its id. Rejoining has filled earlier gaps.
func readGaps(fsys vfs.FS, dir string, id wal.DirectoryID) (all []Gaps, err error) {
	names, err := fsys.List(dir)
	for _, name := range names {
		if !strings.HasPrefix(name, wal.AsidePrefix) || path.Ext(name) != "" {
			continue
		}
		text, err := wal.ReadFile(vfs.ReadOnly(fsys), path.Join(dir, name, wal.GapReportName))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if report, ok := strings.CutPrefix(string(text), id.String()+"\n"); ok {
			all = append(all, Gaps{report, path.Join(dir, name)})
		}
	}
	return all, err
}
