package clustercmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func maintenanceCommand() command.Command {
	return command.Command{
		Name: "maintenance", Summary: "keep leadership away from a node, across restarts",
		Subcommands: []command.Command{
			{
				Name: "on", Args: "NODE", Run: maintenanceOn, Example: "1",
				Summary: "transfer all leadership away from NODE, and keep it away",
				Details: "The node keeps its replicas, and they are not rebuilt elsewhere while it is down.",
				Timeout: 2 * time.Minute, WaitsFor: "the transfers",
				AfterInterrupt: "cluster status shows whether the node is in maintenance",
			},
			{Name: "off", Args: "NODE", Run: maintenanceOff, Example: "1", Summary: "let NODE lead again"},
		},
	}
}

type maintenanceResult struct {
	Node int32 `json:"node"`
	admincall.NodeState
}

// setMaintenance changes the flag, and waits for the transfers if it is set.
func setMaintenance(r *command.Run, on bool) (out maintenanceResult, err error) {
	out.Node, err = parseNode(r.CLI.Args().First())
	if err != nil {
		return out, err
	}
	if err := r.Do(func(ctx context.Context) error { return r.Client.Nodes.SetMaintenance(ctx, out.Node, on) }); err != nil {
		return out, err
	}
	err = poll(r, r.Timeout, func() (bool, error) {
		states, err := command.Query(r, r.Client.Nodes.States)
		if err != nil {
			return true, err
		}
		out.NodeState = states.Nodes[out.Node]
		if !on || out.Leaders == out.Unreplicated {
			return false, nil
		}
		left := term.Plural(out.Leaders-out.Unreplicated, "replicated partition")
		r.Progress.Update("node %d still leads %s", out.Node, left)
		return true, fmt.Errorf("node %d is in maintenance, but still leads %s; each moves once it has an in-sync replica "+
			"on a healthy node that is not in maintenance; see %s", out.Node, left, r.Suggest("cluster status"))
	})
	return out, err
}

func maintenanceOn(r *command.Run) error {
	out, err := setMaintenance(r, true)
	if err != nil {
		return err
	}
	leads := "nothing"
	if out.Leaders > 0 {
		leads = "only " + term.Plural(out.Leaders, "partition") + " without another replica"
	}
	r.Say("node %d is in maintenance, and leads %s", out.Node, leads)
	r.Say("before you stop it, run %s", r.Suggest("cluster can-stop %d", out.Node))
	return r.Show(out, nil)
}

func maintenanceOff(r *command.Run) error {
	out, err := setMaintenance(r, false)
	if err != nil {
		return err
	}
	r.Say("node %d is out of maintenance, and may lead again", out.Node)
	return r.Show(out, nil)
}

// stateText lists a node's flags for `cluster status`.
func stateText(s admincall.NodeState) string {
	var flags []string
	if s.Controller {
		flags = append(flags, "dedicated controller")
	}
	if s.Maintenance {
		flags = append(flags, "maintenance")
	}
	if s.Removing {
		flags = append(flags, "removing")
	}
	if s.Cordoned {
		flags = append(flags, "cordoned")
	}
	return strings.Join(flags, ", ")
}
