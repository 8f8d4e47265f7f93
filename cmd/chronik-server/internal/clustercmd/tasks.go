package clustercmd

import (
	"fmt"
	"time"

	"chronik/actors/node/background"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func tasksCommand() command.Command {
	return command.Command{
		Name: "tasks", Run: showTasks,
		Summary: "show the progress of each node's background work",
		Details: "The exit code is 1 if a node's tasks are unknown. In JSON, an unknown figure is -1.",
	}
}

func showTasks(r *command.Run) error {
	nodes, err := command.Query(r, r.Client.Cluster.Tasks)
	if err != nil {
		return err
	}
	if err := r.Show(nodes, func(s *term.Sheet) { tasksSheet(s, nodes) }); err != nil {
		return err
	}
	var unknown []int32
	for _, n := range nodes {
		if n.Error != "" {
			unknown = append(unknown, n.Node)
		}
	}
	if len(unknown) > 0 {
		return fmt.Errorf("nodes whose tasks are unknown: %s", term.IDText(unknown))
	}
	return nil
}

func tasksSheet(s *term.Sheet, nodes []admin.NodeTasks) {
	s.Row("NODE", "TASK", "DONE", "TOTAL", "RATE", "TIME LEFT", "STATUS")
	for _, n := range nodes {
		if n.Error != "" {
			s.Row(n.Node, "-", "-", "-", "-", "-", "unknown: "+n.Error)
		} else if len(n.Tasks) == 0 {
			s.Row(n.Node, "-", "-", "-", "-", "-", "no tasks")
		}
		for _, task := range n.Tasks {
			rate := "-"
			if task.Rate != background.Unknown {
				rate = term.SizeText(task.Rate) + "/s"
			}
			s.Row(n.Node, task.Kind, term.SizeText(task.Done), term.SizeText(task.Total), rate, timeLeftText(task.TimeLeft), taskStatus(task))
		}
	}
}

func timeLeftText(left time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case left == background.Unknown:
		return "-"
	case left >= 3*day:
		return fmt.Sprintf("%d days", left.Round(day)/day)
	}
	return term.Roughly(left)
}

func taskStatus(task background.Task) string {
	status := "running"
	if task.Behind != "" {
		status = "behind: " + task.Behind
	}
	if task.Detail != "" {
		status += "; " + task.Detail
	}
	return status
}
