package clustercmd

import (
	"context"
	"strings"
	"time"

	"chronik/actors/message"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func autopilotCommand() command.Command {
	return command.Command{
		Name: "autopilot", Run: showAutopilot,
		Summary: "show what the autopilot does and plans, and why",
		Details: "Change its mode with `cluster config set autopilot.mode=off|advise|heal|balance`.",
	}
}

func showAutopilot(r *command.Run) error {
	a, err := command.Query(r, r.Client.Cluster.Autopilot)
	if err != nil {
		return err
	}
	return r.Show(a, func(s *term.Sheet) {
		s.Line("mode %s, running on node %d; %s pinned", a.Mode, a.Leader, term.Plural(a.PinnedCount, "partition"))
		if a.Paused != "" {
			s.Line("paused: %s", a.Paused)
		}
		autopilotNodes(s, a.Nodes)
		autopilotMoves(s, "MOVING", a.Moving, a.MovingCount)
		autopilotMoves(s, "PLANNED", a.Planned, a.PlannedCount)
		s.Line("")
		if a.Voters != nil {
			s.Line("the voters should be nodes %s: %s", term.IDText(a.Voters.To), a.Voters.Reason)
		}
		for _, b := range a.Blocked {
			s.Line("%s", blockedText(b))
		}
		s.Line("%s under way, %d planned", term.Plural(a.MovingCount, "move"), a.PlannedCount)
		if len(a.Recent) > 0 {
			s.Line("")
			s.Row("TIME", "ACTION", "SUBJECT", "DETAIL")
		}
		for _, x := range a.Recent[max(0, len(a.Recent)-mostNamed):] {
			s.Row(x.Time.UTC().Format(time.RFC3339), x.Kind, x.Subject, x.Detail)
		}
	})
}

func autopilotNodes(s *term.Sheet, nodes []message.NodeStatus) {
	s.Line("")
	s.Row("NODE", "RACK", "STATE", "REPLICAS", "SIZE", "TRAFFIC", "DISK FREE")
	for _, n := range nodes {
		state := n.State
		if state == "down" && n.DownMs > 0 {
			state += " for " + term.Roughly(time.Duration(n.DownMs)*time.Millisecond)
		}
		add := func(set bool, word string) {
			if set {
				state += ", " + word
			}
		}
		add(n.ControllerOnly, "controller only")
		add(n.Voter, "voter")
		add(n.Maintenance, "maintenance")
		add(n.Removing, "removing")
		add(n.Cordoned, "cordoned")
		size := "-"
		traffic := "-"
		free := "-"
		if n.State == "up" && n.DiskTotal > 0 {
			size = term.SizeText(n.Bytes)
			traffic = term.SizeText(n.Traffic) + "/s"
			free = term.SizeText(n.DiskFree)
		}
		s.Row(n.ID, term.Dash(n.Rack), state, n.Replicas, size, traffic, free)
	}
}

func autopilotMoves(s *term.Sheet, title string, moves []message.PartitionMove, count int) {
	if count == 0 {
		return
	}
	s.Line("")
	s.Row(title, "FROM", "TO", "SIZE", "REASON", "WAITING")
	for _, m := range moves {
		s.Row(m.Partition, term.IDText(m.From), term.IDText(m.To), term.SizeText(m.Bytes), m.Kind+": "+m.Reason,
			term.Dash(m.Waiting))
	}
	if more := count - len(moves); more > 0 {
		s.Line("and %d more", more)
	}
}

func blockedText(b message.BlockedMoves) string {
	text := "blocked (" + b.Kind
	if b.Node >= 0 {
		text += ", node " + term.IDText([]int32{b.Node})
	}
	text += "): " + b.Reason
	if b.Count > 0 {
		text += "; " + term.Plural(b.Count, "partition") + ": " + strings.Join(b.Partitions, ", ")
	}
	if b.Count > len(b.Partitions) {
		text += ", ..."
	}
	return text
}

func pinCommand() command.Command {
	return pinning("pin", true, "keep the autopilot from balancing a topic's partitions")
}

func unpinCommand() command.Command {
	return pinning("unpin", false, "let the autopilot balance partitions that were assigned explicitly")
}

func pinning(name string, pinned bool, summary string) command.Command {
	run := func(r *command.Run) error {
		topic := r.CLI.Args().First()
		partitions, err := command.ParsePartitions(r.CLI.Args().Tail()...)
		if err != nil {
			return err
		}
		n, err := command.Query(r, func(ctx context.Context) (int, error) {
			return r.Client.Replicas.Pin(ctx, topic, partitions, pinned)
		})
		if err != nil {
			return err
		}
		return r.Show(struct {
			Topic   string `json:"topic"`
			Pinned  bool   `json:"pinned"`
			Changed int    `json:"changed"`
		}{topic, pinned, n}, func(s *term.Sheet) { s.Line("%sned %s of %s", name, term.Plural(n, "partition"), topic) })
	}
	return command.Command{Name: name, Args: "TOPIC [PARTITION...]", Run: run, Complete: command.TopicNames,
		Summary: summary, Example: "orders"}
}
