package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/urfave/cli/v2"

	"chronik/actors/metadata"
	"chronik/actors/node/health/remedy"
	"chronik/actors/replica"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

// VerifyLog returns the command verify-log.
func VerifyLog() command.Command {
	return command.Command{
		Name: "verify-log", Args: "DIR", Example: "./data --dump orders-0",
		Summary: "check the data directory of a stopped node, or list its data of a partition",
		Details: `Verifies the checksums of the write-ahead log and of every batch, that offsets are contiguous, and that leader
epochs never decrease. Modifies nothing. Exits with 1 if it finds corruption.`,
		Options: []command.Option{
			command.String("dump", "TOPIC-P", "instead of the summary, print one line per batch of this partition and its "+
				`high watermark; the part of each line before "where" is the same on every replica`),
			command.Bool("records", "with --dump: also print each record, with the length and hash of its key and value"),
			command.Bool("json", "with --dump: print the records instead, one JSON object per line, with key, value and "+
				"headers; what is corrupt is skipped and reported"),
		},
		Local: onDirectory(func(c *cli.Context, dir string, progress verify.Progress) error {
			v := verification{fs: vfs.OS{}, out: c.App.Writer, err: c.App.ErrWriter, progress: progress, dir: dir,
				dump: c.String("dump"), records: c.Bool("records"), json: c.Bool("json")}
			return v.run()
		}),
	}
}

// verification is one run of verify-log.
type verification struct {
	fs       vfs.FS
	out, err io.Writer
	progress verify.Progress
	dir      string
	dump     string
	records  bool
	json     bool
}

func (v *verification) run() (err error) {
	switch {
	case v.records && v.dump == "":
		return term.Usage("--records requires --dump TOPIC-P")
	case v.json && (v.dump == "" || v.records):
		return term.Usage("--json requires --dump TOPIC-P, and cannot be combined with --records")
	}
	var r *verify.Report
	if v.json {
		r, err = verify.Export(v.fs, v.dir, v.dump, v.resolve, v.progress, v.out)
	} else if v.dump != "" {
		r, err = verify.Dump(v.fs, v.dir, v.dump, verify.DumpOptions{Records: v.records, Progress: v.progress}, v.out)
	} else if r, err = v.check(); err == nil {
		noteTiered(r)
		err = term.WriteSheet(v.out, func(s *term.Sheet) { summary(s, r) })
	}
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%s is in use; stop the node first (%w)", v.dir, err)
	case r == nil:
		return err
	}
	for _, p := range r.Problems {
		_, _ = fmt.Fprintf(v.err, "corrupt: %s\n", p)
	}
	if err == nil && r.Damaged() {
		err = fmt.Errorf("%s is corrupt (problems found: %d); %s shows what is lost", v.dir, len(r.Problems),
			remedy.PreviewRepair.With(v.dir))
	}
	return err
}

// resolve returns the group that the metadata have for the partition to dump, or 0.
func (v *verification) resolve(found *verify.Salvaged) wal.GroupID {
	snapshot, _, err := metadata.SalvageSnapshot(vfs.ReadOnly(v.fs), v.dir)
	if err != nil || found.Search(wal.MetaGroup) != nil {
		return 0
	}
	if m, err := metadata.Salvage(snapshot, found.Metadata); err == nil {
		for g, ref := range m.Image.ByGroup {
			if fmt.Sprintf("%s-%d", ref.Topic.Name, ref.Partition.Index) == v.dump {
				return g
			}
		}
	}
	return 0
}

func (v *verification) check() (*verify.Report, error) {
	found, err := verify.Inspect(v.fs, v.dir, v.progress)
	if err != nil {
		return nil, err
	}
	v.checkMetadata(found)
	return found.Report, found.Close()
}

// checkMetadata checks the snapshot of the metadata log, which covers the entries that are no longer in
// the log.
func (v *verification) checkMetadata(r *verify.Inspection) {
	name := path.Join(v.dir, metadata.SnapshotName)
	problem := func(format string, args ...any) {
		r.Problems = append(r.Problems, verify.Problem{File: name, Offset: -1, What: fmt.Sprintf(format, args...)})
	}
	b, err := metadata.Load(vfs.ReadOnly(v.fs), v.dir)
	if errors.Is(err, fs.ErrNotExist) {
		if r.Format.ClusterID != "" {
			problem("missing, although the directory belongs to cluster %s", r.Format.ClusterID)
		}
		return
	}
	if err != nil {
		problem("%v", err)
		return
	}
	im, err := metadata.CheckStored(v.dir, r.Format, b, r.Logs)
	if mismatch := (*wal.CorruptionError)(nil); errors.As(err, &mismatch) {
		r.Problems = append(r.Problems, verify.Problem(*mismatch))
	} else if err != nil {
		problem("%v", err)
	}
	if im == nil {
		return
	}
	for _, g := range r.Groups { // only the metadata tell a lost directory from an interrupted deletion
		log, p := r.Logs[g.Group], im.ByGroup[g.Group].Partition
		if p == nil || log == nil || log.Birth == nil || g.Base.Index == 0 || g.SegmentLast.Index > 0 {
			continue
		}
		if p.ReplicaOf(r.Format.Replica) == cmp.Or(log.Birth.Self, r.Format.Replica) {
			r.Problems = append(r.Problems, verify.Problem{File: path.Join(v.dir, "segments", fmt.Sprint(g.Group)), Offset: -1,
				What: fmt.Sprintf("the segments of %s up to entry %d are missing or unusable", g.Name, g.Base.Index)})
		}
	}
}

// noteTiered says which records are in the object store, which verify-log does not contact.
func noteTiered(r *verify.Report) {
	for _, g := range r.Groups {
		state, start, err := replica.TierOf(g.Checkpoint)
		if end := state.Value().End; err == nil && start < end {
			r.Notes = append(r.Notes, fmt.Sprintf(
				"%s: offsets %d..%d are in the object store, which was not verified", g.Name, start, end))
		}
	}
}

// summary prints the result for people.
func summary(s *term.Sheet, r *verify.Report) {
	cluster := r.Format.ClusterID
	if cluster == "" {
		cluster = "none yet"
	}
	s.Row("directory", r.Dir)
	s.Row("node", fmt.Sprintf("%d, directory id %s", r.Format.NodeID, r.Format.Directory))
	s.Row("cluster", cluster)
	rounds, bytes := int64(0), int64(0)
	for _, f := range r.Files {
		rounds, bytes = rounds+f.Rounds, bytes+f.Bytes
	}
	s.Row("log", fmt.Sprintf("%s, %s, %s", term.Plural(len(r.Files), "file"), term.Plural(rounds, "round"), term.Plural(bytes, "byte")))
	s.Line("")
	s.Row("GROUP", "NAME", "TERM", "SEGMENTS", "BYTES", "LOG ENTRIES", "BATCHES", "RECORDS", "OFFSETS", "HIGH WATERMARK")
	batches, records := int64(0), int64(0)
	for _, g := range r.Groups {
		offsets, high := "", ""
		if g.NextOffset >= 0 {
			offsets, high = fmt.Sprintf("%d..%d", max(g.FirstOffset, 0), g.NextOffset), fmt.Sprint(g.HighWatermark)
		}
		s.Cells(g.Group, g.Name, g.HardState.Term, g.Segments, g.SegmentBytes, g.LogEntries, g.Batches, g.Records, offsets, high)
		batches, records = batches+g.Batches, records+g.Records
	}
	s.Line("")
	if r.Torn != nil {
		s.Line("note: a crash left a torn write at the end of the log: %d unacknowledged bytes in %s at "+
			"offset %d; the next start truncates them", r.Torn.Bytes, r.Torn.File, r.Torn.Offset)
	}
	for _, n := range r.Notes {
		s.Line("note: %s", n)
	}
	if !r.Damaged() {
		s.Line("ok: %s, %s, %s, no corruption",
			term.Plural(len(r.Groups), "group"), term.Plural(batches, "batch"), term.Plural(records, "record"))
	}
}
