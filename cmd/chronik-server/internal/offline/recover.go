package offline

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"chronik/actors/cluster"
	"chronik/actors/metadata"
	"chronik/actors/node/health/remedy"
	"chronik/actors/offline/recovery"
	"chronik/actors/offline/repair"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kafka"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

// Recover returns the command recover.
func Recover() command.Command {
	return command.Command{
		Name: "recover", Args: "DIR",
		Summary: "rebuild the metadata quorum from one node, after its majority was lost or is outdated",
		Details: `Without an option, it only shows what the data directory of a stopped node holds. Use --keep-members if other
nodes still have their data; --accept-data-loss is the last resort. If only partitions lack a leader, use
cluster unclean-election.

It is safe to interrupt. Run it on one node only.`,
		Options: []command.Option{
			command.Bool("keep-members", "continue from this node's metadata, and keep all brokers and their records"),
			command.Bool("accept-data-loss",
				"make this node a cluster of one, which can grow again; all other members are removed for good")},
		Local: onDirectory(func(c *cli.Context, dir string, progress verify.Progress) error {
			return runRecover(vfs.OS{}, dir, c.Bool("keep-members"), c.Bool("accept-data-loss"), progress, c.App.Writer)
		}),
	}
}

func runRecover(fsys vfs.FS, dir string, keep, accept bool, progress verify.Progress, out io.Writer) error {
	open := recovery.Open
	if keep {
		open = recovery.OpenKeeping
	}
	plan, err := open(fsys, dir, progress)
	switch {
	case errors.Is(err, metadata.ErrAlone):
		_, err = fmt.Fprintf(out, "nothing to recover: %v; start it as usual\n", err)
		return err
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%s is in use; stop its node first", dir)
	case errors.Is(err, recovery.ErrUnusable):
		return fmt.Errorf("%s: %w; run %s first, try another node's directory, or %s", dir, err,
			remedy.PreviewRepair.With(dir), repair.ExportHint)
	case err != nil:
		return err
	}
	defer func() { _ = plan.Close() }()
	if keep {
		return recoverQuorum(plan, out)
	}
	if err := term.WriteSheet(out, func(s *term.Sheet) { printRecovery(plan, s) }); err != nil {
		return err
	}
	if !accept {
		_, err = fmt.Fprint(out, "\nNothing was changed. If other brokers still have their data, run the command with "+
			"--keep-members on the node whose\nmetadata log is the newest; that keeps all their records.\n"+levelWarning(plan)+
			"If the other disks are lost for good, copy this directory and run the command again with --accept-data-loss.\n")
		return err
	}
	if err := plan.Apply(); err != nil {
		return fmt.Errorf("%w; remove the cause and run the command again", err)
	}
	_, err = fmt.Fprintf(out, "\nRecovered: node %d is now a cluster of one. Start it with its usual command. "+
		"To grow, start the other nodes with empty\ndata directories, then run %s.\n",
		plan.Format.NodeID, remedy.SetAllReplicas.With("3"))
	return err
}

// levelWarning is the preview's line on what --keep-members does to nodes of earlier releases, or "".
func levelWarning(plan *recovery.Plan) string {
	if plan.Level < cluster.Level2 || plan.Level >= cluster.Level5 {
		return ""
	}
	return fmt.Sprintf("Warning: --keep-members raises the cluster feature level from %d to %d, which shuts out nodes of "+
		"earlier releases.\nFirst restart them with this release.\n", plan.Level, cluster.Level5)
}

func recoverQuorum(plan *recovery.Plan, out io.Writer) error {
	if err := plan.Apply(); err != nil {
		return fmt.Errorf("%w; remove the cause and run the command again", err)
	}
	return term.WriteSheet(out, func(s *term.Sheet) {
		s.Line("Recovered: the cluster continues from the metadata of node %d, which end at entry %d.",
			plan.Format.NodeID, plan.MetadataEnd)
		s.Line("Start this node with its usual command. The other brokers keep their data directories.")
		if plan.Level < cluster.Level5 {
			s.Line("The cluster feature level is now %d: restart nodes that run an earlier release with this one.", cluster.Level5)
		}
		if len(plan.Controllers) > 0 {
			s.Line("Then start these controllers with empty data directories: %s.", ids(plan.Controllers))
		}
		printSecurity(plan, s)
	})
}

func printSecurity(plan *recovery.Plan, s *term.Sheet) {
	if plan.MayReopen {
		s.Line("On this node, securing is unfinished, so the recovered cluster serves plaintext clients. If it was "+
			"finished, keep clients away until you have run %s again.", remedy.FinishSecuring.With())
	}
	if plan.StoresSecret {
		s.Line("An empty data directory lacks the cluster secret: %s.", remedy.GiveSecret.With())
	}
}

func ids(nodes []kafka.NodeID) string {
	list := make([]int32, len(nodes))
	for i, id := range nodes {
		list[i] = int32(id)
	}
	return term.IDText(list)
}

func printRecovery(plan *recovery.Plan, s *term.Sheet) {
	s.Lines("node %d of cluster %s; other members: %s", plan.Format.NodeID, plan.Format.ClusterID, ids(plan.Removed))
	s.Lines("metadata end at entry %d\n\nAs a cluster of one, with --accept-data-loss:", plan.MetadataEnd)
	s.Row("PARTITION", "REPLICAS", "EPOCH", "RECORDS", "END OFFSET", "MAY BE LOST")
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
			s.Row(p.Name, ids(p.Replicas), "-", "-", "-", "all records: no replica here")
			continue
		}
		end := max(0, p.Stored.NextOffset)
		lost := fmt.Sprintf("offsets from %d", end)
		if len(p.Replicas) == 1 && int32(p.Replicas[0]) == plan.Format.NodeID {
			lost = "nothing"
		}
		s.Row(p.Name, ids(p.Replicas), p.Stored.HardState.Term, p.Stored.Records, end, lost)
	}
	s.Lines("\nPartitions with a replica here: %d. Partitions that would start empty: %d.",
		len(plan.Partitions)-absent, absent)
	s.Line("Also lost: topics, configs, ACLs, committed offsets and transaction outcomes that never reached " +
		"this node.")
	for _, g := range plan.Gaps {
		s.Lines("\nThis directory was repaired, which raised its epochs and left gaps. Prefer a node that needed no repair.\n%s",
			strings.TrimSuffix(g.Report, "\n"))
	}
	if plan.Store != "" {
		s.Lines("Not counted: tiered partitions adopt their intact records in %s when the node starts.\n"+
			"If `cluster doctor` then reports a fenced prefix, run %s.",
			term.Printable(plan.Store), remedy.TakeOverStore.With())
	}
	printSecurity(plan, s)
	for _, p := range plan.Problems {
		s.Line("corrupt, and unavailable after a recovery: %s", p)
	}
	if plan.Level < cluster.Level2 {
		s.Line("A recovery raises the cluster feature level from %d to %d.", plan.Level, cluster.Level2)
	}
}
