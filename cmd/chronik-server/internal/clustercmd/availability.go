package clustercmd

import (
	"context"

	"chronik/actors/availability"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
	"chronik/protocol/kafka"
)

func healthCommand() command.Command {
	return command.Command{
		Name: "health", Run: clusterHealth,
		Summary: "exit with 1 if the cluster has no metadata quorum or has offline partitions",
	}
}

func clusterHealth(r *command.Run) error {
	h, err := command.Query(r, r.Client.Health)
	if err != nil {
		return err
	}
	err = r.Show(h, func(s *term.Sheet) {
		if h.Healthy {
			s.Line("healthy: the metadata quorum and all partitions have a leader")
		}
		if h.QuorumProblem != "" {
			s.Line("unhealthy: metadata quorum: %s", h.QuorumProblem)
		}
		if h.Offline > 0 {
			s.Line("unhealthy: %s; see %s", term.Plural(h.Offline, "offline partition"), r.Suggest("cluster status"))
		}
	})
	if err != nil || h.Healthy {
		return err
	}
	return &term.ExitError{Code: term.ExitRefused}
}

func canStopCommand() command.Command {
	return command.Command{
		Name: "can-stop", Args: "NODE...", Run: canStop, Example: "1",
		Summary: "check that partitions and metadata keep their majority and minimum ISR without these nodes",
		Details: "Exits with 0 for yes, and with 1 for no or unknown.",
		Options: []command.Option{command.Duration("wait", 0, "how long to wait for a yes")},
	}
}

func canStop(r *command.Run) error {
	var nodes []int32
	for _, arg := range r.CLI.Args().Slice() {
		id, err := parseNode(arg)
		if err != nil {
			return err
		}
		nodes = append(nodes, id)
	}
	wait := r.CLI.Duration("wait")
	if wait < 0 {
		return term.Usage("--wait must not be negative")
	}
	var v availability.Verdict
	ask := func(ctx context.Context) (availability.Verdict, error) { return r.Client.CanStop(ctx, nodes) }
	err := poll(r, wait, func() (again bool, err error) {
		v, err = command.Query(r, ask)
		again = err == nil && !v.CanStop && wait > 0
		if again {
			r.Progress.Update("waiting; %s", v.Summary)
		}
		return again, err
	})
	if err != nil {
		return err
	}
	if err := r.Show(v, func(s *term.Sheet) { verdictSheet(s, &v) }); err != nil || v.CanStop {
		return err
	}
	return &term.ExitError{Code: term.ExitRefused}
}

func verdictSheet(s *term.Sheet, v *availability.Verdict) {
	s.Line("%s", v.Summary)
	if len(v.First) == 0 {
		return
	}
	text := func(nodes []kafka.NodeID) string {
		var ids []int32
		for _, n := range nodes {
			ids = append(ids, int32(n))
		}
		return term.IDText(ids)
	}
	s.Line("")
	s.Row("PARTITION", "REPLICAS", "IN SYNC NOW", "AFTER THE STOP")
	for _, b := range v.First {
		s.Row(b.Partition, text(b.Replicas), text(b.InSync), b.Problem)
	}
	if more := v.Blocking - len(v.First); more > 0 {
		s.Line("and %d more", more)
	}
}
