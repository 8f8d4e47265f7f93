package offline

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"chronik/actors/metadata"
	"chronik/actors/replica"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/wal"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

const verifyLogUsage = `chronik-server verify-log DIR [--dump TOPIC-P [--records | --json]]

Verifies the data directory of a stopped node without modifying it: the checksums of the write-ahead log and of every
batch, that offsets are contiguous, and that leader epochs never decrease. Exits with 1 if it finds corruption.

  --dump TOPIC-P   instead of the summary, print one line per batch of this partition and its high watermark;
                   the part of each line before "where" is the same on every replica
  --records        with --dump: also print each record, with the length and hash of its key and value
  --json           with --dump: print the records instead, one JSON object per line, with key, value and headers;
                   what is corrupt is skipped and reported
`

func VerifyLogCommand() *cli.Command {
	return &cli.Command{
		Name:               "verify-log",
		Usage:              "check the data directory of a stopped node",
		ArgsUsage:          "DIR [--dump TOPIC-P [--records | --json]]",
		CustomHelpTemplate: verifyLogUsage,
		SkipFlagParsing:    true, // options may follow DIR
		Action: func(c *cli.Context) error {
			v := verification{fs: vfs.OS{}, out: c.App.Writer, err: c.App.ErrWriter}
			if term.IsTerminal(os.Stderr) {
				v.progress = showProgress(os.Stderr)
			}
			return v.run(c.Args().Slice())
		},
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

// parse parses the arguments. Options may come before or after DIR.
func (v *verification) parse(args []string) error {
	set := flag.NewFlagSet("verify-log", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.StringVar(&v.dump, "dump", "", "")
	set.BoolVar(&v.records, "records", false, "")
	set.BoolVar(&v.json, "json", false, "")
	var dirs []string
	for {
		if err := set.Parse(args); err != nil {
			if errors.Is(err, flag.ErrHelp) {
				return err
			}
			return term.Usage("%s\n%s", term.Misread(err), verifyLogUsage)
		}
		if args = set.Args(); len(args) == 0 {
			break
		}
		dirs, args = append(dirs, args[0]), args[1:]
	}
	switch {
	case len(dirs) != 1:
		return term.Usage("verify-log requires exactly one directory\n%s", verifyLogUsage)
	case v.records && v.dump == "":
		return term.Usage("--records requires --dump TOPIC-P")
	case v.json && (v.dump == "" || v.records):
		return term.Usage("--json requires --dump TOPIC-P, and cannot be combined with --records")
	}
	v.dir = dirs[0]
	return nil
}

func (v *verification) run(args []string) error {
	err := v.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		_, err = io.WriteString(v.out, verifyLogUsage)
		return err
	}
	if err != nil {
		return err
	}
	var r *verify.Report
	if v.json {
		r, err = verify.Export(v.fs, v.dir, v.dump, v.resolve, v.progress, v.out)
	} else if v.dump != "" {
		r, err = verify.Dump(v.fs, v.dir, v.dump, verify.DumpOptions{Records: v.records, Progress: v.progress}, v.out)
	} else if r, err = v.check(); err == nil {
		noteTiered(r)
		err = v.summary(r)
	}
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%s is in use; stop the node first (%w)", v.dir, err)
	case r == nil:
		return err
	}
	for _, p := range r.Problems {
		fmt.Fprintf(v.err, "corrupt: %s\n", p)
	}
	if err == nil && r.Damaged() {
		err = fmt.Errorf("%s is corrupt (problems found: %d); `chronik-server repair DIR` shows what is lost", v.dir, len(r.Problems))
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
func (v *verification) summary(r *verify.Report) error {
	w := tabwriter.NewWriter(v.out, 0, 8, 2, ' ', 0)
	cluster := r.Format.ClusterID
	if cluster == "" {
		cluster = "none yet"
	}
	fmt.Fprintf(w, "directory\t%s\nnode\t%d, directory id %s\ncluster\t%s\n", r.Dir, r.Format.NodeID, r.Format.Directory, cluster)
	rounds, bytes := int64(0), int64(0)
	for _, f := range r.Files {
		rounds, bytes = rounds+f.Rounds, bytes+f.Bytes
	}
	fmt.Fprintf(w, "log\t%s, %s, %s\n\n", term.Plural(len(r.Files), "file"), term.Plural(rounds, "round"), term.Plural(bytes, "byte"))
	fmt.Fprintln(w, "GROUP\tNAME\tTERM\tSEGMENTS\tBYTES\tLOG ENTRIES\tBATCHES\tRECORDS\tOFFSETS\tHIGH WATERMARK")
	batches, records := int64(0), int64(0)
	for _, g := range r.Groups {
		offsets, high := "", ""
		if g.NextOffset >= 0 {
			offsets, high = fmt.Sprintf("%d..%d", max(g.FirstOffset, 0), g.NextOffset), fmt.Sprint(g.HighWatermark)
		}
		fmt.Fprintf(w, "%d\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%s\t%s\n", g.Group, g.Name, g.HardState.Term, g.Segments, g.SegmentBytes, g.LogEntries, g.Batches, g.Records, offsets, high)
		batches, records = batches+g.Batches, records+g.Records
	}
	fmt.Fprintln(w)
	if r.Torn != nil {
		fmt.Fprintf(w, "note: a crash left a torn write at the end of the log: %d unacknowledged bytes in %s at "+
			"offset %d; the next start truncates them\n", r.Torn.Bytes, r.Torn.File, r.Torn.Offset)
	}
	for _, n := range r.Notes {
		fmt.Fprintf(w, "note: %s\n", n)
	}
	if !r.Damaged() {
		fmt.Fprintf(w, "ok: %s, %s, %s, no corruption\n",
			term.Plural(len(r.Groups), "group"), term.Plural(batches, "batch"), term.Plural(records, "record"))
	}
	return w.Flush()
}

func showProgress(w io.Writer) verify.Progress {
	return func(done, total int64) {
		fmt.Fprintf(w, "\r%3d %% of %d MB", 100*done/max(total, 1), total>>20)
		if done >= total {
			fmt.Fprint(w, "\r\033[K")
		}
	}
}
