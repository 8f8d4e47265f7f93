package clustercmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"chronik/actors/autopilot/placement"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func transferLeaderCommand() command.Command {
	return command.Command{
		Name: "transfer-leader", Args: "TOPIC-PARTITION NODE", Run: transferLeader,
		Summary: "transfer partition leadership to NODE, which must have an in-sync replica",
		Example: "orders-0 2",
	}
}

type transferResult struct {
	Partition string  `json:"partition"`
	Leader    int32   `json:"leader"`
	Previous  int32   `json:"previous_leader"`
	Replicas  []int32 `json:"replicas"`
}

// transferLeader makes a node the preferred leader of a partition, the first of its replicas, and has it
// elected.
func transferLeader(r *command.Run) error {
	id, err := parsePartition(r.CLI.Args().Get(0))
	if err != nil {
		return err
	}
	node, err := parseNode(r.CLI.Args().Get(1))
	if err != nil {
		return err
	}
	v, err := look(r)
	if err != nil {
		return err
	}
	p := v.Part(id)
	switch {
	case p == nil:
		return noPartition(v, id)
	case len(p.Adding)+len(p.Removes) > 0:
		return fmt.Errorf("%s is being reassigned; wait until %s shows that it has finished", id, r.Suggest("cluster status"))
	case !slices.Contains(p.Replicas, node):
		return fmt.Errorf("node %d has no replica of %s; its replicas are on nodes %s", node, id, term.IDText(p.Replicas))
	case !v.Node(node).Reachable():
		return fmt.Errorf("node %d is unreachable (%s); start it first", node, v.Node(node).Why)
	case v.States[node].Maintenance || v.States[node].Removing:
		return fmt.Errorf("node %d takes no leadership (%s); choose another node", node, stateText(v.States[node]))
	case p.Leader < 0:
		return fmt.Errorf("%s has no leader; start more of its replicas (nodes %s)", id, term.IDText(p.Replicas))
	case !slices.Contains(p.InSync, node):
		return fmt.Errorf("node %d is not in the ISR of %s (ISR: %s); start it or wait until it has caught up",
			node, id, term.IDText(p.InSync))
	}
	before := p.Leader
	to := append([]int32{node}, placement.Missing(p.Replicas, []int32{node})...)
	result := transferResult{id.String(), node, before, to}
	if slices.Equal(to, p.Replicas) && before == node {
		r.Say("node %d is already the leader and preferred leader of %s", node, id)
		return r.Show(result, nil)
	}
	if err := reorder(r, placement.Change{PartitionID: id, From: p.Replicas, To: to}); err != nil {
		return err
	}
	left, err := elect(r, map[placement.PartitionID]int32{id: node}, r.Timeout)
	switch {
	case err != nil:
		return err
	case len(left) > 0:
		return fmt.Errorf("the preferred leader of %s is now node %d, but it was not elected within %v (%s); run "+
			"the command again once it is in sync", id, node, r.Timeout, left[id])
	case before == node:
		r.Say("node %d is already the leader of %s and is now its preferred leader; replicas: %s", node, id, term.IDText(to))
	default:
		r.Say("node %d is now the leader of %s (was node %d); replicas: %s",
			node, id, before, term.IDText(to))
	}
	return r.Show(result, nil)
}

// reorder changes only the order of a partition's replicas, and waits until the cluster has applied that.
func reorder(r *command.Run, c placement.Change) error {
	m := &mover{cmd: r, parallel: 1, timeout: r.Timeout, sizes: func(placement.PartitionID) int64 { return 0 }, waiting: []placement.Change{c}, moving: map[placement.PartitionID]*activeMove{}}
	m.progress = newProgress(m.waiting, m.sizes, time.Now())
	return m.run()
}

func noPartition(v *admin.View, id placement.PartitionID) error {
	n := 0
	for _, p := range v.Parts {
		if p.Topic == id.Topic {
			n++
		}
	}
	if n == 0 {
		return noTopic(v, id.Topic)
	}
	return fmt.Errorf("topic %s has no partition %d (partition count: %d, numbered from 0)", id.Topic, id.Index, n)
}

func noTopic(v *admin.View, topic string) error {
	var names []string
	for _, p := range v.Parts {
		if p.Index == 0 && len(names) < mostNamed {
			names = append(names, p.Topic)
		}
	}
	if len(names) == 0 {
		return fmt.Errorf("topic %s does not exist; the cluster has no topics", topic)
	}
	return fmt.Errorf("topic %s does not exist; available: %s", topic, strings.Join(names, ", "))
}

// parsePartition parses TOPIC-PARTITION. Topic names may contain dashes, too.
func parsePartition(s string) (placement.PartitionID, error) {
	at := strings.LastIndexByte(s, '-')
	if at > 0 {
		if n, err := strconv.ParseUint(s[at+1:], 10, 31); err == nil {
			return placement.PartitionID{Topic: s[:at], Index: int32(n)}, nil
		}
	}
	return placement.PartitionID{}, term.Usage("invalid partition %q; use TOPIC-PARTITION, for example orders-0", s)
}

func parseNode(s string) (int32, error) {
	n, err := strconv.ParseUint(s, 10, 31)
	if err != nil {
		return 0, term.Usage("invalid node id %q; use a number", s)
	}
	return int32(n), nil
}
