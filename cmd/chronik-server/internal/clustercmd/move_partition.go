package clustercmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"chronik/actors/autopilot/placement"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func movePartitionCommand() command.Command {
	return reassigning(movePartition, command.Command{
		Name: "move-partition", Args: "TOPIC-PARTITION NODES",
		Summary: "move one partition's replicas to these nodes, and pin it; the first node leads",
		Example: "orders-0 3,2,1",
	})
}

func movePartition(r *command.Run, result *moveResult) error {
	id, err := parsePartition(r.CLI.Args().First())
	if err != nil {
		return err
	}
	var to []int32
	for word := range strings.SplitSeq(r.CLI.Args().Get(1), ",") {
		node, err := parseNode(strings.TrimSpace(word))
		if err != nil {
			return err
		}
		if slices.Contains(to, node) {
			return term.Usage("node %d is named more than once", node)
		}
		to = append(to, node)
	}
	v, err := look(r)
	if err != nil {
		return err
	}
	p := v.Part(id)
	if p == nil {
		return noPartition(v, id)
	}
	if n := len(p.Target()); n != len(to) { // a node left out by mistake must not cost a replica
		return fmt.Errorf("%s has %s, on nodes %s; name as many nodes, or first run %s", id, term.Plural(n, "replica"),
			term.IDText(p.Target()), r.Remedy(remedy.SetReplicas.With(id.Topic, strconv.Itoa(len(to)))).Line())
	}
	if err := checkTargets(v, placement.Missing(to, p.Replicas)); err != nil {
		return err
	}
	if leader := v.Node(to[0]); leader == nil || !leader.Reachable() {
		return fmt.Errorf("node %d is to lead, but is not running; start it, or name another node first", to[0])
	}
	plan := []placement.Change{{PartitionID: id, From: placement.Missing(p.Replicas, p.Adding), To: to}}
	printPlan(r, result, v, plan)
	if r.CLI.Bool("dry-run") {
		r.Say("no changes made (--dry-run)")
		return nil
	}
	if err := carryOutWith(r, v, plan, nil); err != nil {
		return err
	}
	return electAndReport(r, result, map[placement.PartitionID]int32{id: to[0]})
}

// checkTargets refuses nodes that could not take a new replica now.
func checkTargets(v *admin.View, nodes []int32) error {
	for _, id := range nodes {
		switch state := v.States[id]; {
		case state.Controller || state.Removing || state.Cordoned:
			return fmt.Errorf("node %d takes no new replicas (%s); choose another node", id, stateText(state))
		case v.Node(id) == nil:
			return fmt.Errorf("node %d is not a running member of the cluster; choose another node", id)
		case !v.Node(id).Reachable():
			return fmt.Errorf("node %d is unreachable (%s); start it first", id, v.Node(id).Why)
		}
	}
	return nil
}
