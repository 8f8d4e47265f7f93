package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

// rebalance spreads replicas and leaders evenly over all nodes.
func (o *operator) rebalance(c *cli.Context) error {
	if err := arguments(c, 0, 0); err != nil {
		return err
	}
	if err := moveOptions(c); err != nil {
		return err
	}
	v, err := o.look()
	if err != nil {
		return err
	}
	if away := v.missingNodes(); len(away) > 0 {
		return fmt.Errorf("node %s is unreachable, and rebalancing needs all nodes; start it, or remove it with\n  %s",
			strings.Join(away, ", "), o.command("remove-node %s --force", away[0]))
	}
	plan := planSpread(v)
	want := preferred(v, plan)
	if len(plan) == 0 && len(want) == 0 {
		_, err := fmt.Fprintf(o.out, "replicas and leaders are already balanced over %s\n", term.Plural(len(v.nodes), "node"))
		return err
	}
	if err := o.printPlan(v, plan, !c.Bool("dry-run")); err != nil {
		return err
	}
	if len(want) > 0 {
		fmt.Fprintf(o.out, "plan: transfer leadership of %s\n", term.Plural(len(want), "partition"))
	}
	if c.Bool("dry-run") {
		_, err := fmt.Fprintln(o.out, "no changes made (--dry-run)")
		return err
	}
	if err := o.carryOut(c, v, plan); err != nil {
		return err
	}
	return o.lead(want)
}

// planSpread returns a plan that spreads all partitions, including the reassignments that are already
// under way.
func planSpread(v *view) []change {
	return v.withUnderWay(planRebalance(v.planNodes(), v.placed()), func(*partView) bool { return true })
}

// preferred returns the partitions whose leader is not the one that the cluster will prefer after the
// plan, with that preferred leader.
func preferred(v *view, plan []change) map[partitionID]int32 {
	want := map[partitionID]int32{}
	for _, p := range v.parts {
		if to := p.target(); len(to) > 0 && p.leader != to[0] {
			want[p.partitionID] = to[0]
		}
	}
	for _, c := range plan {
		if p := v.part(c.partitionID); p.leader != c.To[0] {
			want[c.partitionID] = c.To[0]
		} else {
			delete(want, c.partitionID)
		}
	}
	return want
}

// lookForNodes is like look, but waits for a while if fewer than n nodes respond, although the cluster
// knows enough: it knows a node that has just started before this responds.
func (o *operator) lookForNodes(n int) (*view, error) {
	deadline := time.Now().Add(failoverPatience)
	for {
		v, err := o.look()
		if err != nil {
			return v, err
		}
		if have := len(v.planNodes()); n <= have || n > have+len(v.missingNodes()) || time.Now().After(deadline) {
			return v, nil
		}
		if err := o.pause(lookEvery); err != nil {
			return nil, err
		}
	}
}

// planReplicas returns a plan that gives the matching partitions n replicas each, including the
// reassignments that are already under way.
func planReplicas(v *view, match func(partitionID) bool, n int) []change {
	return v.withUnderWay(planFactor(v.planNodes(), v.placed(), match, n), func(p *partView) bool { return match(p.partitionID) })
}

// setFactor changes the number of replicas of one topic, or of all.
func (o *operator) setFactor(c *cli.Context) error {
	all := c.Bool("all")
	args := 2
	if all {
		args = 1
	}
	if c.Args().Len() != args {
		return term.Usage("wrong number of arguments for set-replication-factor; usage:\n" +
			"  chronik-server cluster set-replication-factor TOPIC N\n" +
			"  chronik-server cluster set-replication-factor --all N")
	}
	if err := moveOptions(c); err != nil {
		return err
	}
	n, err := strconv.Atoi(c.Args().Get(args - 1))
	if err != nil || n < 1 {
		return term.Usage("invalid replication factor %q; use a number of at least 1", c.Args().Get(args-1))
	}
	v, err := o.lookForNodes(n)
	if err != nil {
		return err
	}
	topic := c.Args().First()
	if !all && v.part(partitionID{topic, 0}) == nil {
		return o.noTopic(v, topic)
	}
	nodes := v.planNodes()
	if n > len(nodes) {
		text := fmt.Sprintf("replication factor %d requires %d nodes (reachable: %d); use at most %d, or add a node "+
			"(%s)", n, n, len(nodes), len(nodes), o.command("add-node"))
		if away := v.missingNodes(); len(away) > 0 {
			text += "; node " + strings.Join(away, ", ") + " is registered but unreachable"
		}
		return fmt.Errorf("%s", text)
	}
	plan := planReplicas(v, func(id partitionID) bool { return all || id.Topic == topic }, n)
	if len(plan) == 0 {
		_, err := fmt.Fprintf(o.out, "the replication factor is already %d\n", n)
		return err
	}
	if err := o.printPlan(v, plan, !c.Bool("dry-run")); err != nil {
		return err
	}
	if n == 2 {
		fmt.Fprintln(o.out,
			"note: replication factor 2 requires both nodes to be up; use 3 to tolerate the failure of one node")
	}
	if c.Bool("dry-run") {
		_, err := fmt.Fprintln(o.out, "no changes made (--dry-run)")
		return err
	}
	return o.carryOut(c, v, plan)
}
