package offline

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"chronik/actors/repair"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/wal/vfs"
)

const repairUsage = `chronik-server repair DIR [--accept-data-loss]

Shows what is corrupt or missing in the data directory of a stopped node, and which offsets of which partitions are
lost, without modifying it.

  --accept-data-loss   rebuild the directory from everything that is intact; the replaced files are set aside
  --accept-unsecured   do so even if the metadata of cluster secure are lost, which opens the node to everyone
  --single-node        confirm that the node had no peers, if the list of members is lost

It is safe to interrupt; run it again to continue.
`

func RepairCommand() *cli.Command {
	return &cli.Command{
		Name:               "repair",
		Usage:              "rebuild the corrupt data directory of a stopped node",
		ArgsUsage:          "DIR [--accept-data-loss]",
		CustomHelpTemplate: repairUsage,
		SkipFlagParsing:    true, // options may follow DIR
		Action: func(c *cli.Context) error {
			args, unsecured := cutSwitch(c.Args().Slice(), "--accept-unsecured")
			args, alone := cutSwitch(args, "--single-node")
			dir, accept, err := parseLastResort("repair", repairUsage, args, c.App.Writer)
			if dir == "" {
				return err
			}
			o := repair.Options{FS: vfs.OS{}, Dir: dir, Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
			o.AcceptUnsecured = unsecured
			if term.IsTerminal(os.Stderr) {
				o.Progress = showProgress(os.Stderr)
			}
			return runRepair(o, accept, alone, c.App.Writer)
		},
	}
}

// cutSwitch removes an option without a value from args.
func cutSwitch(args []string, name string) (rest []string, found bool) {
	rest = slices.DeleteFunc(args, func(a string) bool { return a == name })
	return rest, len(rest) < len(args)
}

func runRepair(o repair.Options, accept, alone bool, out io.Writer) error {
	plan, err := repair.Open(o)
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%s is in use; stop its node first", o.Dir)
	} else if err != nil {
		return fmt.Errorf("cannot repair %s: %w", o.Dir, err)
	}
	defer func() { _ = plan.Close() }()
	if _, err := io.WriteString(out, plan.Report()); err != nil {
		return err
	}
	result := "Nothing was changed. To repair the directory, run the command again with --accept-data-loss."
	if !plan.Needed {
		result = "Nothing to repair offline; start the node as usual."
	} else if accept && plan.AssumesAlone && !alone {
		return errors.New("nothing was changed: the list of members may be lost, and a member must not become a second " +
			"cluster. If this node had no peers, add --single-node; otherwise move the directory aside and start " +
			"the node with an empty one")
	} else if accept {
		aside, err := plan.Apply()
		if errors.Is(err, repair.ErrUnsecured) {
			return err
		} else if err != nil {
			return fmt.Errorf("%w; remove the cause and run the command again", err)
		}
		result = "Repaired; start the node as usual. The replaced files are in " + aside + "."
	}
	_, err = fmt.Fprintln(out, result)
	return err
}
