package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"chronik/cmd/chronik-server/internal/term"
)

// transferLeader makes a node the preferred leader of a partition, the first of its replicas, and has it
// elected.
func (o *operator) transferLeader(c *cli.Context) error {
	if err := arguments(c, 2, 2); err != nil {
		return err
	}
	id, err := parsePartition(c.Args().Get(0))
	if err != nil {
		return err
	}
	node, err := parseNode(c.Args().Get(1))
	if err != nil {
		return err
	}
	v, err := o.look()
	if err != nil {
		return err
	}
	p := v.part(id)
	switch {
	case p == nil:
		return o.noPartition(v, id)
	case len(p.adding)+len(p.removes) > 0:
		return fmt.Errorf("%s is being reassigned; wait until %s shows that it has finished", id, o.command("status"))
	case !slices.Contains(p.replicas, node):
		return fmt.Errorf("node %d has no replica of %s; its replicas are on nodes %s", node, id, term.IDText(p.replicas))
	case !v.node(node).reachable():
		return fmt.Errorf("node %d is unreachable (%s); start it first", node, v.node(node).why)
	case p.leader < 0:
		return fmt.Errorf("%s has no leader; start more of its replicas (nodes %s)", id, term.IDText(p.replicas))
	case !slices.Contains(p.inSync, node):
		return fmt.Errorf("node %d is not in the ISR of %s (ISR: %s); start it or wait until it has caught up",
			node, id, term.IDText(p.inSync))
	}
	before := p.leader
	to := append([]int32{node}, missing(p.replicas, []int32{node})...)
	if slices.Equal(to, p.replicas) && before == node {
		_, err := fmt.Fprintf(o.out, "node %d is already the leader and preferred leader of %s\n", node, id)
		return err
	}
	if err := o.reorder(change{id, p.replicas, to}); err != nil {
		return err
	}
	left, err := o.elect(map[partitionID]int32{id: node})
	switch {
	case err != nil:
		return err
	case len(left) > 0:
		return fmt.Errorf("the preferred leader of %s is now node %d, but it was not elected within %v (%s); run "+
			"the command again once it is in sync", id, node, electPatience, left[id])
	case before == node:
		_, err = fmt.Fprintf(o.out,
			"node %d is already the leader of %s and is now its preferred leader; replicas: %s\n", node, id, term.IDText(to))
	default:
		_, err = fmt.Fprintf(o.out, "node %d is now the leader of %s (was node %d); replicas: %s\n",
			node, id, before, term.IDText(to))
	}
	return err
}

// reorder changes only the order of a partition's replicas, and waits until the cluster has applied that.
func (o *operator) reorder(c change) error {
	m := &mover{o: o, parallel: 1, timeout: electPatience, sizes: func(partitionID) int64 { return 0 }, waiting: []change{c}, moving: map[partitionID]*moving{}}
	m.progress = newProgress(o.out, false, m.waiting, m.sizes, time.Now())
	return m.run()
}

func (o *operator) noPartition(v *view, id partitionID) error {
	n := 0
	for _, p := range v.parts {
		if p.Topic == id.Topic {
			n++
		}
	}
	if n == 0 {
		return o.noTopic(v, id.Topic)
	}
	return fmt.Errorf("topic %s has no partition %d (partition count: %d, numbered from 0)", id.Topic, id.Index, n)
}

func (o *operator) noTopic(v *view, topic string) error {
	var names []string
	for _, p := range v.parts {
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
func parsePartition(s string) (partitionID, error) {
	at := strings.LastIndexByte(s, '-')
	if at > 0 {
		if n, err := strconv.ParseUint(s[at+1:], 10, 31); err == nil {
			return partitionID{s[:at], int32(n)}, nil
		}
	}
	return partitionID{}, term.Usage("invalid partition %q; use TOPIC-PARTITION, for example orders-0", s)
}

func parseNode(s string) (int32, error) {
	n, err := strconv.ParseUint(s, 10, 31)
	if err != nil {
		return 0, term.Usage("invalid node id %q; use a number", s)
	}
	return int32(n), nil
}
