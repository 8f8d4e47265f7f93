package offline

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/recovery"
	"chronik/actors/repair"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kafka"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

const recoverUsage = `chronik-server recover DIR [--accept-data-loss]

The last resort after a majority of the cluster's disks was lost. Shows what the data directory of a stopped node holds
and what may be lost, without modifying it. If the metadata quorum still has a leader, use cluster unclean-election.

  --accept-data-loss   make this node a cluster of one, which can grow again; all other members are removed for good

It is safe to interrupt. Run it on one node only.
`

func RecoverCommand() *cli.Command {
	return &cli.Command{
		Name:               "recover",
		Usage:              "make a surviving node a cluster of one, after the majority was lost",
		ArgsUsage:          "DIR [--accept-data-loss]",
		CustomHelpTemplate: recoverUsage,
		SkipFlagParsing:    true, // options may follow DIR
		Action: func(c *cli.Context) error {
			var progress verify.Progress
			if term.IsTerminal(os.Stderr) {
				progress = showProgress(os.Stderr)
			}
			return runRecover(vfs.OS{}, c.Args().Slice(), progress, c.App.Writer)
		},
	}
}

// parseLastResort parses DIR [--accept-data-loss]. The directory is "" after an error, or if it has printed the help.
func parseLastResort(command, help string, args []string, out io.Writer) (string, bool, error) {
	set := flag.NewFlagSet(command, flag.ContinueOnError)
	set.SetOutput(io.Discard)
	accept := set.Bool("accept-data-loss", false, "")
	var dirs []string
	for ; ; dirs, args = append(dirs, set.Arg(0)), set.Args()[1:] {
		if err := set.Parse(args); errors.Is(err, flag.ErrHelp) {
			_, err = io.WriteString(out, help)
			return "", false, err
		} else if err != nil {
			return "", false, term.Usage("%s\n%s", term.Misread(err), help)
		}
		if set.NArg() == 0 {
			break
		}
	}
	if len(dirs) != 1 || dirs[0] == "" {
		return "", false, term.Usage("%s requires one data directory\n%s", command, help)
	}
	return dirs[0], *accept, nil
}

func runRecover(fsys vfs.FS, args []string, progress verify.Progress, out io.Writer) error {
	dir, accept, err := parseLastResort("recover", recoverUsage, args, out)
	if dir == "" {
		return err
	}
	plan, err := recovery.Open(fsys, dir, progress)
	switch {
	case errors.Is(err, metadata.ErrAlone):
		_, err = fmt.Fprintf(out, "nothing to recover: %v; start it as usual\n", err)
		return err
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%s is in use; stop its node first", dir)
	case errors.Is(err, recovery.ErrUnusable):
		return fmt.Errorf("%s: %w; run `chronik-server repair DIR` first, try another node's directory, or %s", dir, err, repair.ExportHint)
	case err != nil:
		return err
	}
	defer func() { _ = plan.Close() }()
	if err := printRecovery(plan, out); err != nil {
		return err
	}
	if !accept {
		_, err = fmt.Fprint(out, "\nNothing was changed. If the other disks are lost for good, copy this directory "+
			"and run the command again with --accept-data-loss.\n")
		return err
	}
	if err := plan.Apply(); err != nil {
		return fmt.Errorf("%w; remove the cause and run the command again", err)
	}
	_, err = fmt.Fprintf(out, "\nRecovered: node %d is now a cluster of one. Start it with its usual command. "+
		"To grow, start the other nodes with empty\ndata directories, then run `chronik-server cluster "+
		"set-replication-factor --all 3`.\n", plan.Format.NodeID)
	return err
}

func printRecovery(plan *recovery.Plan, out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	printf := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) } // Flush has the error
	ids := func(nodes []kafka.NodeID) string {
		list := make([]int32, len(nodes))
		for i, id := range nodes {
			list[i] = int32(id)
		}
		return term.IDText(list)
	}
	printf("node %d of cluster %s; other members: %s\n\n", plan.Format.NodeID, plan.Format.ClusterID, ids(plan.Removed))
	printf("PARTITION\tREPLICAS\tEPOCH\tRECORDS\tEND OFFSET\tMAY BE LOST\n")
	absent := 0
	var own, internal []int // users' topics come first
	for i, p := range plan.Partitions {
		if strings.HasPrefix(p.Name, "__") {
			internal = append(internal, i)
		} else {
			own = append(own, i)
		}
	}
	for _, i := range append(own, internal...) {
		p := plan.Partitions[i]
		if p.Stored == nil {
			absent++
			printf("%s\t%s\t-\t-\t-\tall records: no replica here\n", p.Name, ids(p.Replicas))
			continue
		}
		end := max(0, p.Stored.NextOffset)
		lost := fmt.Sprintf("offsets from %d", end)
		if len(p.Replicas) == 1 && int32(p.Replicas[0]) == plan.Format.NodeID {
			lost = "nothing"
		}
		printf("%s\t%s\t%d\t%d\t%d\t%s\n", p.Name, ids(p.Replicas), p.Stored.HardState.Term, p.Stored.Records, end,
			lost)
	}
	printf("\nPartitions with a replica here: %d. Partitions that would start empty: %d.\n",
		len(plan.Partitions)-absent, absent)
	printf("Also lost: topics, configs, ACLs, committed offsets and transaction outcomes that never reached " +
		"this node.\n")
	for _, g := range plan.Gaps {
		printf("\nThis directory was repaired, which raised its epochs and left gaps. Prefer a node that needed no repair.\n%s",
			g.Report)
	}
	if plan.Store != "" {
		printf("Not counted: tiered partitions adopt their intact records in %s when the node starts.\n"+
			"If `cluster doctor` then reports a fenced prefix, run `chronik-server cluster take-over-store`.\n",
			term.Printable(plan.Store))
	}
	for _, p := range plan.Problems {
		printf("corrupt, and unavailable after a recovery: %s\n", p)
	}
	if plan.Level < cluster.Level2 {
		printf("A recovery raises the cluster feature level from %d to %d.\n", plan.Level, cluster.Level2)
	}
	return w.Flush()
}
