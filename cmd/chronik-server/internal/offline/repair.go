package offline

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/urfave/cli/v2"

	"chronik/actors/node/health/remedy"
	"chronik/actors/offline/repair"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/wal/verify"
	"chronik/wal/vfs"
)

// Repair returns the command repair.
func Repair() command.Command {
	return command.Command{
		Name: "repair", Args: "DIR", Summary: "rebuild the corrupt data directory of a stopped node",
		Details: `Without --accept-data-loss, it only shows what is corrupt or missing, and which offsets of which partitions are
lost. It is safe to interrupt; run it again to continue.`,
		Options: []command.Option{
			command.Bool("accept-data-loss",
				"rebuild the directory from everything that is intact; the replaced files are set aside"),
			command.Bool("accept-unsecured",
				"do so even if the metadata of cluster secure are lost, which opens the node to everyone"),
			command.Bool("single-node", "confirm that the node had no peers, if the list of members is lost"),
		},
		Local: onDirectory(func(c *cli.Context, dir string, progress verify.Progress) error {
			o := repair.Options{FS: vfs.OS{}, Dir: dir, Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
				AcceptUnsecured: c.Bool("accept-unsecured"), Progress: progress}
			return runRepair(o, c.Bool("accept-data-loss"), c.Bool("single-node"), c.App.Writer)
		}),
	}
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
	result := "Nothing was changed. To repair the directory, run\n  " +
		remedy.Repair.Losing("what is listed above as lost", o.Dir).Line()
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
