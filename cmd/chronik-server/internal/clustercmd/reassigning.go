package clustercmd

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

// moveResult is the output of the commands that reassign partitions.
type moveResult struct {
	Reassignments []plannedMove  `json:"reassignments"`
	Leaders       []leaderChange `json:"leaders"`
	Applied       bool           `json:"applied"`
	// Removed is set by remove-node.
	Removed *bool `json:"removed,omitempty"`
}

type plannedMove struct {
	Partition string  `json:"partition"`
	Current   []int32 `json:"current"`
	New       []int32 `json:"new"`
	CopyBytes int64   `json:"copy_bytes"`
	Reason    string  `json:"reason,omitempty"`
}

type leaderChange struct {
	Partition string `json:"partition"`
	Leader    int32  `json:"leader"`
	// Problem says why the node was not elected.
	Problem string `json:"problem,omitempty"`
}

func (m *moveResult) addLeaders(want map[placement.PartitionID]int32, left map[placement.PartitionID]string) {
	for _, id := range slices.SortedFunc(maps.Keys(want), placement.Compare) {
		m.Leaders = append(m.Leaders, leaderChange{id.String(), want[id], left[id]})
	}
}

// reassigning adds the options and the output that the commands which reassign partitions share.
func reassigning(action func(*command.Run, *moveResult) error, c command.Command) command.Command {
	c.Details = "Started reassignments continue after Ctrl-C or a timeout. Run the same command again to resume."
	c.AfterInterrupt = "started reassignments continue, and `chronik-server cluster status` shows them"
	c.Timeout, c.WaitsFor = 24*time.Hour, "all reassignments"
	c.Options = append(c.Options, command.DryRun(),
		command.IntOr("parallel", "N", 10, "maximum number of concurrent reassignments"))
	c.Run = func(r *command.Run) error {
		if n := r.CLI.Int("parallel"); n < 1 {
			return term.Usage("--parallel %d: must be at least 1", n)
		}
		if r.Format == "table" { // scripts read this progress on standard output
			r.Progress = term.NewStatusLine(r.Out)
		}
		result := &moveResult{Reassignments: []plannedMove{}, Leaders: []leaderChange{}, Applied: !r.CLI.Bool("dry-run")}
		if err := action(r, result); err != nil {
			return err
		}
		return r.Show(result, nil)
	}
	return c
}

// printPlan adds a plan to the result and prints it; only its first changes, unless this is a dry run.
func printPlan(r *command.Run, result *moveResult, v *admin.View, plan []placement.Change) {
	if len(plan) == 0 {
		return
	}
	var moves []plannedMove
	copies, bytes := 0, int64(0)
	for _, c := range plan {
		n := len(c.Adding())
		size := int64(n) * v.Part(c.PartitionID).Size
		copies, bytes = copies+n, bytes+size
		moves = append(moves, plannedMove{c.String(), noNil(c.From), noNil(c.To), size, c.Reason})
	}
	result.Reassignments = append(result.Reassignments, moves...)
	r.Print(func(s *term.Sheet) {
		s.Row("PARTITION", "CURRENT REPLICAS", "NEW REPLICAS", "TO COPY")
		for i, m := range moves {
			if i == mostNamed && !r.CLI.Bool("dry-run") {
				s.Line("and %d more; --dry-run prints all", len(moves)-i)
				break
			}
			size := "nothing"
			if len(plan[i].Adding()) > 0 {
				size = term.SizeText(m.CopyBytes)
			}
			s.Row(m.Partition, term.IDText(m.Current), term.IDText(m.New), size)
		}
		s.Line("plan: reassign %s, copy %s, %s", term.Plural(len(plan), "partition"), term.Plural(copies, "replica"),
			term.SizeText(bytes))
	})
	for _, warning := range roomWarnings(v, plan) {
		r.Note("warning: %s", warning)
	}
}

// roomWarnings names the nodes whose disks a plan would fill.
func roomWarnings(v *admin.View, plan []placement.Change) (warnings []string) {
	incoming := map[int32]int64{}
	for _, c := range plan {
		for _, id := range c.Adding() {
			incoming[id] += v.Part(c.PartitionID).Size
		}
	}
	for _, n := range v.Nodes {
		bytes, receives := incoming[n.ID]
		if receives && !v.PlanNode(n).Disk.HasRoom(bytes) {
			warnings = append(warnings, fmt.Sprintf("node %d lacks room: it has %s free of %s, and is to receive %s. "+
				"On a full disk, the copy waits and the node refuses writes; choose another node, or free space there",
				n.ID, term.SizeText(n.Usable), term.SizeText(n.Total), term.SizeText(bytes)))
		}
	}
	return warnings
}
