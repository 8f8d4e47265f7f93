package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

const (
	// failoverPatience is how long the partitions of a dead node may take to elect other leaders.
	failoverPatience = 6 * time.Second
	// unregisterPatience is how long unregistering may take, which includes a change of the metadata
	// quorum.
	unregisterPatience = 45 * time.Second
	// quorumPatience is how long it may take to remove the node's vote from the metadata quorum.
	quorumPatience = 30 * time.Second
	// drainRounds is how often a node is drained at most. It takes more than once if topics are created
	// on the node meanwhile.
	drainRounds = 5
)

// removal is one run of remove-node.
type removal struct {
	*operator
	id    int32
	force bool
}

// removeNode moves everything off a node and unregisters it.
func (o *operator) removeNode(c *cli.Context) error {
	if err := arguments(c, 1, 1); err != nil {
		return err
	}
	if err := moveOptions(c); err != nil {
		return err
	}
	id, err := parseNode(c.Args().First())
	if err != nil {
		return err
	}
	if !c.Bool("dry-run") {
		if err := o.declare(fmt.Sprintf("remove node %d and its replicas", id)); err != nil {
			return err
		}
	}
	r := &removal{o, id, c.Bool("force")}
	for range drainRounds {
		v, err := r.lookForLeaders()
		if err != nil {
			return err
		}
		plan, stuck, err := r.plan(v)
		if err != nil {
			return err
		}
		if len(plan) == 0 && len(stuck) == 0 && !r.holds(v) {
			if c.Bool("dry-run") {
				_, err := fmt.Fprintf(o.out,
					"node %d has no replicas and would be removed; no changes made (--dry-run)\n", id)
				return err
			}
			return r.unregister()
		}
		if err := r.announce(v, plan, c.Bool("dry-run")); err != nil {
			return err
		}
		if c.Bool("dry-run") {
			_, err := fmt.Fprintln(o.out, "no changes made (--dry-run)")
			return errors.Join(err, r.stuckError(stuck))
		}
		if err := o.carryOut(c, v, plan); err != nil {
			return err
		}
		if err := o.lead(preferredOf(plan)); err != nil {
			return err
		}
		if err := r.stuckError(stuck); err != nil {
			return err
		}
	}
	return fmt.Errorf("node %d was not removed: it received new partitions %d times while draining; pause topic "+
		"creation and run the command again", id, drainRounds)
}

func preferredOf(plan []change) map[partitionID]int32 {
	want := map[partitionID]int32{}
	for _, c := range plan {
		want[c.partitionID] = c.To[0]
	}
	return want
}

// lookForLeaders reads the state and checks that the node can be removed. For a dead node, it waits until
// its partitions have leaders, but at most for failoverPatience.
func (r *removal) lookForLeaders() (*view, error) {
	deadline := time.Now().Add(failoverPatience)
	for {
		v, err := r.look()
		if err == nil {
			err = r.check(v)
		}
		if err != nil || !r.force || len(r.leaderless(v)) == 0 || time.Now().After(deadline) {
			return v, err
		}
		if err := r.pause(lookEvery); err != nil {
			return nil, err
		}
	}
}

// leaderless returns the partitions of the node that have no leader, or will lose it: a leader without a
// majority takes a moment to step down.
func (r *removal) leaderless(v *view) (out []partitionID) {
	for _, p := range v.parts {
		voters := missing(p.replicas, p.adding)
		there := slices.DeleteFunc(slices.Clone(voters), func(id int32) bool { n := v.node(id); return n == nil || !n.reachable() })
		if slices.Contains(p.replicas, r.id) && (p.leader < 0 || len(there) <= len(voters)/2) {
			out = append(out, p.partitionID)
		}
	}
	return out
}

// holds reports whether the node is a replica of any partition, even one that is being added or removed.
func (r *removal) holds(v *view) bool {
	return slices.ContainsFunc(v.parts, func(p *partView) bool { return slices.Contains(p.replicas, r.id) })
}

func (r *removal) check(v *view) error {
	n := v.node(r.id)
	switch {
	case n == nil:
		return fmt.Errorf("node %d does not exist; available: %s", r.id, v.nodeIDs())
	case r.force && n.reachable():
		return fmt.Errorf("node %d is reachable at %s, and --force is only for dead nodes; omit it to drain the "+
			"node safely", r.id, n.addr)
	case !r.force && !n.reachable():
		return fmt.Errorf("node %d is unreachable (%s); start it so that it can be drained, or, if it is "+
			"permanently lost, use\n"+
			"  %s",
			r.id, n.why, r.command("remove-node %d --force", r.id))
	case len(v.planNodes(r.id)) == 0:
		return fmt.Errorf("cannot drain node %d: no other node is reachable; add a node first (%s)",
			r.id, r.command("add-node"))
	}
	return nil
}

// plan returns a plan that drains the node. stuck are the partitions that cannot be moved, since they
// have lost their majority with the node.
func (r *removal) plan(v *view) (plan []change, stuck []partitionID, err error) {
	plan, short := planDrain(v.planNodes(r.id), v.placed(), r.id, r.force)
	if len(short) > 0 && !r.force {
		var why []string
		for _, t := range short {
			why = append(why, fmt.Sprintf("topic %s has replication factor %d, but only %s would remain",
				t.topic, t.replicas, term.Plural(t.left, "node")))
		}
		text := fmt.Sprintf("cannot remove node %d: %s\nadd a node first (%s), or lower the replication factor:",
			r.id, firstOf(why), r.command("add-node"))
		for i, t := range short {
			if i == mostNamed {
				text += "\n  ..."
				break
			}
			text += "\n  " + r.command("set-replication-factor %s %d", t.topic, t.left)
		}
		return nil, nil, errors.New(text)
	}
	plan = v.withUnderWay(plan, func(p *partView) bool { return slices.Contains(p.replicas, r.id) })
	if r.force {
		stuck = r.leaderless(v)
		plan = slices.DeleteFunc(plan, func(c change) bool { return slices.Contains(stuck, c.partitionID) })
	}
	return plan, stuck, nil
}

// announce prints the plan and, for a dead node, which redundancy is lost.
func (r *removal) announce(v *view, plan []change, all bool) error {
	if err := r.printPlan(v, plan, !all); err != nil || !r.force {
		return err
	}
	var fewer []string
	for _, c := range plan {
		if len(c.To) < len(c.From) {
			fewer = append(fewer, fmt.Sprintf("%s (%s instead of %d)", c.partitionID, term.Plural(len(c.To), "replica"),
				len(c.From)))
		}
	}
	if len(fewer) > 0 {
		fmt.Fprintf(r.out, "%s will lose redundancy because too few nodes remain: %s\n",
			term.Plural(len(fewer), "partition"), firstOf(fewer))
		fmt.Fprintf(r.out, "after adding a node, restore the replication factor with %s\n",
			r.command("set-replication-factor TOPIC N"))
	}
	if more := len(plan) - len(fewer); more > 0 {
		fmt.Fprintf(r.out, "%s will be under-replicated until copying finishes\n", term.Plural(more, "partition"))
	}
	return nil
}

func firstOf(list []string) string {
	if len(list) <= mostNamed {
		return strings.Join(list, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(list[:mostNamed], ", "), len(list)-mostNamed)
}

// stuckError returns an error if there are stuck partitions. Their only copies may be on the node's disk,
// and once it is unregistered, it cannot return with them.
func (r *removal) stuckError(stuck []partitionID) error {
	if len(stuck) == 0 {
		return nil
	}
	var names []string
	for _, id := range stuck {
		names = append(names, id.String())
	}
	return fmt.Errorf("node %d was not removed: %s would have no leader without it and may have data only on "+
		"its disk: %s\n"+
		"restart the node or delete these topics, then run the command again",
		r.id, term.Plural(len(stuck), "partition"), firstOf(names))
}

// unregister removes a node that has no replicas from the cluster.
func (r *removal) unregister() error {
	at, served, err := r.whoUnregisters()
	if err != nil {
		return fmt.Errorf("node %d is drained, but no node is available to unregister it: %w", r.id, err)
	}
	if !served {
		_, err := fmt.Fprintf(r.out, "node %d is drained but still registered: this cluster version cannot remove "+
			"nodes (UnregisterBroker: UNSUPPORTED_VERSION)\n"+
			"it has no replicas and may be stopped, but new topics may be placed on it and it remains a voter in "+
			"the metadata quorum\n", r.id)
		return err
	}
	if err := r.takeVote(at); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.ctx, unregisterPatience)
	defer cancel()
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = r.id
	answer, err := r.cl.Broker(int(at)).RetriableRequest(ctx, req)
	if err == nil {
		a := answer.(*kmsg.UnregisterBrokerResponse)
		err = refusalOf(a.ErrorCode, a.ErrorMessage)
	}
	if err != nil && !errors.Is(err, kerr.BrokerIDNotRegistered) { // an earlier attempt succeeded, and only its response was lost
		return fmt.Errorf("node %d is drained but still registered: %w; run the command again", r.id, err)
	}
	if r.force {
		_, err = fmt.Fprintf(r.out, "node %d was removed from the cluster; its old data directory cannot rejoin\n",
			r.id)
	} else {
		_, err = fmt.Fprintf(r.out, "node %d was drained and removed from the cluster; stop it now\n", r.id)
	}
	return err
}

// takeVote changes the node from a voter of the metadata log to an observer, and waits until that is
// done. The node is still registered then, so that the others still talk to it. If it were unregistered
// first, it would be a voter that nobody talks to, and of two remaining nodes neither could become
// leader.
func (r *removal) takeVote(at int32) error {
	deadline, said := time.Now().Add(quorumPatience), time.Now()
	var asked, refused error = errors.New("not requested yet"), nil
	for {
		v := &view{}
		r.lookAtQuorum(v)
		i := slices.IndexFunc(v.quorum.voters, func(m quorumMember) bool { return m.id == r.id })
		if v.quorum.err == nil && i < 0 {
			return nil
		}
		if v.quorum.err == nil && again(asked, refused) {
			ctx, cancel := r.call()
			req := kmsg.NewPtrRemoveRaftVoterRequest()
			req.VoterID, req.VoterDirectoryID = r.id, v.quorum.voters[i].dir
			var answer kmsg.Response
			if answer, asked = r.cl.Broker(int(at)).RetriableRequest(ctx, req); asked == nil {
				a := answer.(*kmsg.RemoveRaftVoterResponse)
				refused = refusalOf(a.ErrorCode, a.ErrorMessage) // may also refuse a repeated request; only the quorum counts
			}
			cancel()
		}
		now := time.Now()
		if now.After(deadline) {
			return fmt.Errorf("node %d is drained but still registered: it is still a voter in the metadata quorum "+
				"after %s (%w)\n"+
				"keep it running, check that the other nodes are up (%s), then run the command again",
				r.id, term.Roughly(quorumPatience), errors.Join(errors.New("voter removal is pending"), v.quorum.err, asked, refused), r.command("status"))
		}
		if now.Sub(said) >= plainEvery {
			said = now
			fmt.Fprintf(r.out, "waiting for node %d to leave the metadata quorum\n", r.id)
		}
		if err := r.pause(lookEvery); err != nil {
			return err
		}
	}
}

// again reports whether to repeat a request: if it got no response, or was refused for a reason that goes
// away, such as a metadata log without a leader.
func again(asked, refused error) bool { return asked != nil || kerr.IsRetriable(refused) }

// whoUnregisters returns a node other than the one to remove, and whether it supports UnregisterBroker.
func (r *removal) whoUnregisters() (at int32, served bool, err error) {
	v := &view{}
	if err := r.lookAtTopics(v); err != nil {
		return 0, false, err
	}
	// the controller first, as Kafka's own tools do
	slices.SortStableFunc(v.nodes, func(a, b *nodeView) int {
		switch {
		case a.id == v.controller && b.id != v.controller:
			return -1
		case b.id == v.controller && a.id != v.controller:
			return 1
		}
		return 0
	})
	err = errors.New("no other node is reachable")
	for _, n := range v.nodes {
		if n.id == r.id {
			continue
		}
		ctx, cancel := r.call()
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik-server", "1"
		var answer kmsg.Response
		answer, err = r.cl.Broker(int(n.id)).RetriableRequest(ctx, req)
		cancel()
		if err == nil {
			a := answer.(*kmsg.ApiVersionsResponse)
			if err = refusalOf(a.ErrorCode, nil); err == nil {
				return n.id, slices.ContainsFunc(a.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(kmsg.UnregisterBroker) }), nil
			}
		}
	}
	return 0, false, err
}
