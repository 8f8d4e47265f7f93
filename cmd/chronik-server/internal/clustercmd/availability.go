package clustercmd

import (
	"context"
	"slices"
	"strings"

	"chronik/actors/autopilot/availability"
	"chronik/actors/node/health/remedy"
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
	h, err := command.Query(r, r.Client.Cluster.Health)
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
		if h.Offline > 0 && !h.CutOff {
			s.Line("unhealthy: %s; see %s", term.Plural(h.Offline, "offline partition"), r.Suggest("cluster status"))
		}
		if h.ExpiryProblem != "" {
			s.Line("warning: %s; see %s", h.ExpiryProblem, r.Suggest("cluster doctor"))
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
		Details: "Exits with 0 for yes, and with 1 for no or unknown. If waiting cannot help, it says \"never\" at once.",
		Options: []command.Option{
			command.Duration("wait", 0, "how long to wait for a yes"),
			command.Repeated("accept-offline", "TOPIC[,…]", "let these topics be unavailable if they have too few replicas"),
		},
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
	accept := strings.FieldsFunc(strings.Join(r.Values("accept-offline"), ","), func(r rune) bool { return r == ',' })
	var v availability.Verdict
	ask := func(ctx context.Context) (availability.Verdict, error) {
		return r.Client.Nodes.CanStopAccepting(ctx, nodes, accept)
	}
	err := poll(r, wait, func() (again bool, err error) {
		v, err = command.Query(r, ask)
		again = err == nil && !v.CanStop && v.Never == 0 && wait > 0
		if again {
			r.Progress.Update("waiting; %s", v.Summary)
		}
		return again, err
	})
	if err != nil {
		return err
	}
	err = r.Show(v, func(s *term.Sheet) {
		verdictSheet(s, &v)
		if len(v.NeverTopics) > 0 {
			s.Lines("\nGive these topics more replicas, or accept that they are unavailable during the stop:\n  %s",
				acceptOfflineRemedy(r, slices.Concat(accept, v.NeverTopics)).Line())
		}
		if len(v.NeverTopics) == availability.MaxNamed {
			s.Line("Only the first %d topics are listed. If more are affected, that command prints a longer list.", availability.MaxNamed)
		}
	})
	if err != nil || v.CanStop {
		return err
	}
	return &term.ExitError{Code: term.ExitRefused}
}

// acceptOfflineRemedy returns the current can-stop command with --accept-offline for the given topics.
func acceptOfflineRemedy(r *command.Run, topics []string) remedy.Remedy {
	step := remedy.AcceptOffline.With(append([]string{strings.Join(topics, ",")}, r.CLI.Args().Slice()...)...)
	if wait := r.CLI.Duration("wait"); wait > 0 {
		step = step.WithOptions("--wait", wait.String())
	}
	return r.Remedy(step)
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
