package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

// uncleanTimeout covers a survivor that must first give up a copy of its lost leader's segments.
const uncleanTimeout = time.Minute

// uncleanElection lists partitions without a leader, and with --accept-data-loss revives them.
func (o *operator) uncleanElection(c *cli.Context) error {
	var named []partitionID
	for _, arg := range c.Args().Slice() {
		id, err := parsePartition(arg)
		if err != nil {
			return err
		}
		named = append(named, id)
	}
	accept := c.Bool("accept-data-loss")
	if all := c.Bool("all"); all && len(named) > 0 || accept && !all && len(named) == 0 {
		return term.Usage("unclean-election needs either partitions, such as orders-0, or --all")
	}
	v, err := o.look()
	if err != nil {
		return err
	}
	if v.quorum.err != nil {
		return fmt.Errorf("an unclean election needs the metadata quorum: %w", v.quorum.err)
	}
	for _, id := range named {
		if v.part(id) == nil {
			return o.noPartition(v, id)
		}
	}
	parts := slices.DeleteFunc(slices.Clone(v.parts), func(p *partView) bool {
		return p.leader >= 0 || len(named) > 0 && !slices.Contains(named, p.partitionID)
	})
	switch {
	case len(parts) == 0:
		_, err = fmt.Fprintln(o.out, "no election needed: these partitions all have a leader")
		return err
	case accept:
		change := fmt.Sprintf("give up the records that only unreachable replicas have of %s", parts)
		if err := o.declare(change); err != nil {
			return err
		}
		return o.electUnclean(parts)
	}
	w := tabwriter.NewWriter(o.out, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "PARTITION\tREPLICAS\tREACHABLE\tLARGEST REPLICA")
	for _, p := range parts {
		up := slices.DeleteFunc(slices.Clone(p.replicas), func(id int32) bool { return !v.node(id).reachable() })
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", p, term.IDText(p.replicas), term.IDText(up), term.SizeText(p.size))
	}
	what := strings.Join(c.Args().Slice(), " ")
	if what == "" {
		what = "--all"
	}
	_, _ = fmt.Fprintf(w, "\nNothing was changed. An unclean election makes the most recent reachable replica the "+
		"leader, even if it is empty.\nAcknowledged records that it lacks are lost, and the other replicas are "+
		"deleted when their nodes return.\nIf these nodes cannot be started again, run\n  %s\n",
		o.command("unclean-election %s --accept-data-loss", what))
	return w.Flush()
}

func (o *operator) electUnclean(parts []*partView) error {
	ctx, cancel := context.WithTimeout(o.ctx, uncleanTimeout+callPatience)
	defer cancel()
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType, req.TimeoutMillis = 1, int32(uncleanTimeout/time.Millisecond)
	for _, p := range parts {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p.Index)
	}
	resp, err := req.RequestWith(ctx, o.cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("requesting the election: %w", err)
	}
	var text strings.Builder
	failed := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			result := "elected a leader"
			if err := refusalOf(p.ErrorCode, p.ErrorMessage); errors.Is(err, kerr.ElectionNotNeeded) {
				result = "no election needed: a majority of its replicas is running"
			} else if err != nil {
				result, failed = err.Error(), failed+1
			}
			fmt.Fprintf(&text, "%s: %s\n", partitionID{t.Topic, p.Partition}, result)
		}
	}
	if _, err := fmt.Fprint(o.out, &text); err != nil {
		return err
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d elections failed", failed, len(parts))
	}
	_, err = fmt.Fprintf(o.out, "\nThese partitions have a single replica until all their other nodes are back or "+
		"removed. For each lost node, run\n  %s\n", o.command("remove-node ID --force"))
	return err
}
