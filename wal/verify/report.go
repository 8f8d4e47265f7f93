package verify

import (
	"errors"
	"fmt"
	"sort"

	"chronik/wal"
	"chronik/wal/vfs"
)

// Problem is damage that Verify found. Offset is a byte position in File; -1: the file as a whole.
type Problem struct {
	File   string
	Offset int64
	What   string
}

func (p Problem) String() string {
	if p.Offset < 0 {
		return p.File + ": " + p.What
	}
	return fmt.Sprintf("%s at offset %d: %s", p.File, p.Offset, p.What)
}

// Report is what Verify found in the data directory of a stopped node.
type Report struct {
	Dir      string
	Format   wal.Format
	Files    []wal.FileReport // of the log, oldest first
	Torn     *wal.Torn        // nil: the last round is whole
	Groups   []GroupReport    // by id
	Problems []Problem        // damage
	Notes    []string         // what a person should know and a start repairs or ignores
}

// Damaged reports whether any damage was found.
func (r *Report) Damaged() bool { return len(r.Problems) > 0 }

// Group finds a group by its id.
func (r *Report) Group(id wal.GroupID) *GroupReport {
	i := sort.Search(len(r.Groups), func(i int) bool { return r.Groups[i].Group >= id })
	if i == len(r.Groups) || r.Groups[i].Group != id {
		return nil
	}
	return &r.Groups[i]
}

// GroupReport is one group. Offsets are -1 where the group has none, as that of the metadata log.
type GroupReport struct {
	Group         wal.GroupID
	Name          string
	HardState     wal.HardState
	Base          wal.Position // the log begins after it
	LogEntries    int          // entries in the log that are not in segments
	LastIndex     wal.Index
	Commit        wal.Index // the newest that this directory knows of
	Segments      int
	SegmentBytes  int64
	SegmentLast   wal.Position
	Checkpoint    []byte // the replica's state as of SegmentLast
	Batches       int64  // in segments and log
	Records       int64
	FirstOffset   int64
	NextOffset    int64
	HighWatermark int64
}

func (r *Report) problem(file string, offset int64, format string, args ...any) {
	r.Problems = append(r.Problems, Problem{file, offset, fmt.Sprintf(format, args...)})
}

func (r *Report) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// failed adds a *CorruptionError to the problems and returns nil. It returns other errors as they are.
func (r *Report) failed(err error) error {
	var damage *wal.CorruptionError
	if errors.As(err, &damage) {
		r.problem(damage.File, damage.Offset, "%s", damage.What)
		return nil
	}
	return err
}

// Progress is called from time to time with how much of the work is done, in bytes.
type Progress func(done, total int64)

// meter counts the checked bytes.
type meter struct {
	done, total int64
	report      Progress
	reported    int64
}

func (m *meter) add(n int64) {
	m.done += n
	if m.report != nil && m.done-m.reported >= 4<<20 {
		m.reported = m.done
		m.report(m.done, m.total)
	}
}

func sizeOf(fsys vfs.FS, name string) int64 {
	n, err := fsys.Stat(name)
	if err != nil {
		return 0
	}
	return n
}
