package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/autopilot/availability"
	"chronik/actors/autopilot/placement"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func uncleanCommand() command.Command {
	return command.Command{
		Name: "unclean-election", Args: "[TOPIC-PARTITION...]", Run: uncleanElection, Confirm: command.Announce,
		Summary: "list partitions without a leader, or revive them from their best surviving replica",
		Timeout: admin.UncleanTimeout + admin.RequestTimeout,
		Options: []command.Option{
			command.Bool("all", "all partitions without a leader"),
			command.Bool("accept-data-loss", "elect, even though acknowledged records may be lost"),
		},
	}
}

// offlinePartition is a partition in the output of `cluster unclean-election`.
type offlinePartition struct {
	Partition string  `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	Reachable []int32 `json:"reachable"`
	SizeBytes int64   `json:"size_bytes"`
	Elected   bool    `json:"elected"`
	Problem   string  `json:"problem,omitempty"`

	Stake *admin.Stake `json:"stake,omitempty"` // nil if it is unknown
}

// uncleanElection lists partitions without a leader, and with --accept-data-loss elects leaders for them.
func uncleanElection(r *command.Run) error {
	var named []placement.PartitionID
	for _, arg := range r.CLI.Args().Slice() {
		id, err := parsePartition(arg)
		if err != nil {
			return err
		}
		named = append(named, id)
	}
	accept := r.CLI.Bool("accept-data-loss")
	all := r.CLI.Bool("all")
	bothGiven := all && len(named) > 0
	neitherGiven := !all && len(named) == 0
	if bothGiven || (accept && neitherGiven) {
		return term.Usage("unclean-election needs either partitions, such as orders-0, or --all")
	}
	v, err := look(r)
	if err != nil {
		return err
	}
	if v.Quorum.Err != nil {
		return fmt.Errorf("an unclean election needs the metadata quorum: %w", v.Quorum.Err)
	}
	for _, id := range named {
		if v.Part(id) == nil {
			return noPartition(v, id)
		}
	}
	parts := slices.DeleteFunc(slices.Clone(v.Parts), func(p *admin.PartView) bool {
		return p.Leader >= 0 || (len(named) > 0 && !slices.Contains(named, p.PartitionID))
	})
	stakes, err := command.Query(r, func(ctx context.Context) (map[*admin.PartView]*admin.Stake, error) {
		return r.Client.Replicas.Stakes(ctx, v, parts), nil
	})
	if err != nil {
		return err
	}
	result := []offlinePartition{}
	for _, p := range parts {
		up := slices.DeleteFunc(noNil(p.Replicas), func(id int32) bool { return !v.Node(id).Reachable() })
		result = append(result, offlinePartition{Partition: p.String(), Replicas: p.Replicas, Reachable: up,
			SizeBytes: p.Size, Stake: stakes[p]})
	}
	switch {
	case len(parts) == 0:
		r.Say("no election needed: these partitions all have a leader")
		return r.Show(result, nil)
	case accept:
		names := make([]string, len(parts))
		for i, p := range parts {
			names[i] = fmt.Sprintf("%s (%s)", p, stakes[p].Lost())
		}
		loss := "give up the records that only unreachable replicas have of " + strings.Join(names, ", ")
		if err := r.Confirm(loss); err != nil {
			return err
		}
		return electUnclean(r, parts, result)
	}
	var loss availability.Loss
	for _, p := range result {
		survivors := len(p.Reachable)
		if v.Emptied(p.Partition) {
			survivors = 0
		}
		loss.Add(p.Partition, survivors)
	}
	elect := remedy.ElectAllUnclean.Losing(loss.String())
	if len(named) > 0 {
		elect = remedy.ElectUnclean.Losing(loss.String(), loss.Partitions()...)
	}
	return r.Show(result, func(s *term.Sheet) {
		s.Row("PARTITION", "REPLICAS", "REACHABLE", "LARGEST REPLICA", "OFFSETS KEPT", "OFFSETS GIVEN UP")
		for _, p := range result {
			s.Row(p.Partition, term.IDText(p.Replicas), term.IDText(p.Reachable), term.SizeText(p.SizeBytes),
				p.Stake.Kept(), p.Stake.Lost())
		}
		s.Lines("\nNothing was changed. An unclean election makes the most recent reachable replica the "+
			"leader, even if it is empty.\nAcknowledged records that it lacks are lost, and the other replicas are "+
			"deleted when their nodes return.\n%s", nextStep(result, v.LeaderlessAdvice(), r.Remedy(elect)))
	})
}

// nextStep returns the advice at the end of the preview. Starting a node loses no data, so it is suggested before an election.
func nextStep(parts []offlinePartition, advice remedy.Advice, elect remedy.Remedy) string {
	var stopped []int32
	for _, p := range parts {
		stopped = append(stopped, placement.Missing(p.Replicas, p.Reachable)...)
	}
	slices.Sort(stopped)
	var starts []string
	for _, id := range slices.Compact(stopped) {
		starts = append(starts, remedy.StartNode.With(fmt.Sprint(id)).String())
	}
	switch {
	case len(starts) > 0:
		return fmt.Sprintf("First %s, and run this command again. Only if that is impossible, run\n  %s",
			strings.Join(starts, ", "), elect.Line())
	case advice.Text != "" && len(advice.Remedies) == 0: // the cluster expects a leader
		return "Do not elect yet: " + advice.Text + "."
	}
	return "All their nodes are reachable. If their former disks are lost for good, run\n  " + elect.Line()
}

func electUnclean(r *command.Run, parts []*admin.PartView, result []offlinePartition) error {
	errs, err := command.Query(r, func(ctx context.Context) (map[placement.PartitionID]error, error) {
		return r.Client.Replicas.ElectUnclean(ctx, parts)
	})
	if err != nil {
		return err
	}
	failed := 0
	for i, p := range parts {
		switch err := errs[p.PartitionID]; {
		case err == nil:
			result[i].Elected = true
			r.Say("%s: elected a leader", p)
		case errors.Is(err, kerr.ElectionNotNeeded):
			r.Say("%s: no election needed: a majority of its replicas is running", p)
		default:
			result[i].Problem, failed = err.Error(), failed+1
			r.Say("%s: %v", p, err)
		}
	}
	if failed > 0 {
		return errors.Join(r.Show(result, nil), fmt.Errorf("%d of %d elections failed", failed, len(parts)))
	}
	if slices.ContainsFunc(result, func(p offlinePartition) bool { return p.Elected }) {
		r.Say("\nEach partition with a newly elected leader has a single replica until all its other nodes are back or "+
			"removed. For advice on each node that is down, run\n  %s", r.Suggest("cluster doctor"))
	}
	return r.Show(result, nil)
}
