package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"
	"go.yaml.in/yaml/v3"

	"chronik/cmd/chronik-server/internal/term"
)

// mostNamed is how many items of a list are printed; of the others only the number.
const mostNamed = 20

// clusterStatus is the output of `cluster status`, in all formats.
type clusterStatus struct {
	ClusterID       string             `json:"cluster_id" yaml:"cluster_id"`
	Controller      int32              `json:"controller" yaml:"controller"`
	Nodes           []nodeStatus       `json:"nodes" yaml:"nodes"`
	Partitions      int                `json:"partitions" yaml:"partitions"`
	UnderReplicated partitionList      `json:"under_replicated" yaml:"under_replicated"`
	Leaderless      partitionList      `json:"leaderless" yaml:"leaderless"`
	Reassignments   []reassignmentItem `json:"reassignments" yaml:"reassignments"`
	Quorum          quorumStatus       `json:"quorum" yaml:"quorum"`
}

type nodeStatus struct {
	ID         int32  `json:"id" yaml:"id"`
	Address    string `json:"address" yaml:"address"`
	Rack       string `json:"rack" yaml:"rack"`
	Reachable  bool   `json:"reachable" yaml:"reachable"`
	Problem    string `json:"problem,omitempty" yaml:"problem,omitempty"`
	DiskTotal  int64  `json:"disk_total_bytes" yaml:"disk_total_bytes"`
	DiskUsable int64  `json:"disk_usable_bytes" yaml:"disk_usable_bytes"`
	Leaders    int    `json:"leaders" yaml:"leaders"`
	Replicas   int    `json:"replicas" yaml:"replicas"`
}

// partitionList is a number of partitions and the names of the first mostNamed.
type partitionList struct {
	Count int      `json:"count" yaml:"count"`
	First []string `json:"first" yaml:"first"`
}

func (l *partitionList) add(name string) {
	if l.Count++; l.Count <= mostNamed {
		l.First = append(l.First, name)
	}
}

type reassignmentItem struct {
	Partition string  `json:"partition" yaml:"partition"`
	Replicas  []int32 `json:"replicas" yaml:"replicas,flow"`
	Adding    []int32 `json:"adding" yaml:"adding,flow"`
	Removing  []int32 `json:"removing" yaml:"removing,flow"`
}

type quorumStatus struct {
	Problem       string          `json:"problem,omitempty" yaml:"problem,omitempty"`
	Leader        int32           `json:"leader" yaml:"leader"`
	Epoch         int32           `json:"epoch" yaml:"epoch"`
	HighWatermark int64           `json:"high_watermark" yaml:"high_watermark"`
	Voters        []quorumReplica `json:"voters" yaml:"voters"`
	Observers     []quorumReplica `json:"observers" yaml:"observers"`
}

type quorumReplica struct {
	ID  int32 `json:"id" yaml:"id"`
	Lag int64 `json:"lag" yaml:"lag"`
}

func (o *operator) status(c *cli.Context) error {
	if err := arguments(c, 0, 0); err != nil {
		return err
	}
	format := c.String("output")
	if !slices.Contains([]string{"table", "json", "yaml"}, format) {
		return term.Usage("invalid --output %q; use table, json or yaml", format)
	}
	v, err := o.look()
	if err != nil {
		return err
	}
	s := statusOf(v)
	switch format {
	case "json":
		e := json.NewEncoder(o.out)
		e.SetIndent("", "  ")
		return e.Encode(s)
	case "yaml":
		e := yaml.NewEncoder(o.out)
		e.SetIndent(2)
		if err := e.Encode(s); err != nil {
			return err
		}
		return e.Close()
	}
	return s.table(o.out)
}

func statusOf(v *view) *clusterStatus {
	s := &clusterStatus{ClusterID: v.clusterID, Controller: v.controller, Nodes: []nodeStatus{}, Partitions: len(v.parts), Reassignments: []reassignmentItem{},
		UnderReplicated: partitionList{First: []string{}}, Leaderless: partitionList{First: []string{}}}
	leads, holds := map[int32]int{}, map[int32]int{}
	for _, p := range v.parts {
		leads[p.leader]++
		for _, r := range p.replicas {
			holds[r]++
		}
		if p.leader < 0 {
			s.Leaderless.add(p.String())
		}
		if len(missing(p.target(), missing(p.inSync, p.offline))) > 0 { // an unreachable replica remains in the ISR for a while
			s.UnderReplicated.add(p.String())
		}
		if len(p.adding)+len(p.removes) > 0 {
			s.Reassignments = append(s.Reassignments, reassignmentItem{p.String(), p.replicas, noNil(p.adding), noNil(p.removes)})
		}
	}
	for _, n := range v.nodes {
		s.Nodes = append(s.Nodes, nodeStatus{ID: n.id, Address: n.addr, Rack: n.rack, Reachable: n.reachable(), Problem: n.why,
			DiskTotal: n.total, DiskUsable: n.usable, Leaders: leads[n.id], Replicas: holds[n.id]})
	}
	q := &v.quorum
	s.Quorum = quorumStatus{Leader: q.leader, Epoch: q.epoch, HighWatermark: q.end, Voters: quorumReplicas(q.voters), Observers: quorumReplicas(q.watchers)}
	if q.err != nil {
		s.Quorum.Problem = q.err.Error()
	}
	return s
}

// noNil returns a list that JSON shows as [] if it is empty, not as null.
func noNil(list []int32) []int32 { return append([]int32{}, list...) }

func quorumReplicas(list []quorumMember) []quorumReplica {
	out := []quorumReplica{}
	for _, m := range list {
		out = append(out, quorumReplica{m.id, m.lag})
	}
	return out
}

// table prints the status for people.
func (s *clusterStatus) table(out io.Writer) error {
	fmt.Fprintf(out, "cluster %s, controller %d\n\n", s.ClusterID, s.Controller)
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tADDRESS\tRACK\tREACHABLE\tDISK\tUSABLE\tLEADERS\tREPLICAS")
	for _, n := range s.Nodes {
		reachable := "yes"
		if !n.Reachable {
			reachable = "NO"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%d\t%d\n", n.ID, term.Dash(n.Address), term.Dash(n.Rack), reachable, term.SizeText(n.DiskTotal), term.SizeText(n.DiskUsable), n.Leaders, n.Replicas)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for _, n := range s.Nodes {
		if n.Problem != "" {
			fmt.Fprintf(out, "node %d: %s\n", n.ID, n.Problem)
		}
	}
	fmt.Fprintf(out, "\n%s\n", term.Plural(s.Partitions, "partition"))
	fmt.Fprintf(out, "under-replicated: %s\n", s.UnderReplicated)
	fmt.Fprintf(out, "offline (no leader): %s\n", s.Leaderless)
	if s.Leaderless.Count > 0 && s.Quorum.Problem == "" {
		fmt.Fprintln(out, "  start their nodes; if those disks are lost, see `chronik-server cluster unclean-election`")
	}
	fmt.Fprintf(out, "reassignments in progress: %d\n", len(s.Reassignments))
	for i, r := range s.Reassignments {
		if i == mostNamed {
			fmt.Fprintf(out, "  and %d more\n", len(s.Reassignments)-i)
			break
		}
		fmt.Fprintf(out, "  %s: replicas %s, adding %s, removing %s\n",
			r.Partition, term.IDText(r.Replicas), term.IDText(r.Adding), term.IDText(r.Removing))
	}
	return s.Quorum.table(out)
}

func (q *quorumStatus) table(out io.Writer) error {
	if q.Problem != "" {
		_, err := fmt.Fprintf(out, "\nquorum of %s: unknown: %s\n", metaTopic, q.Problem)
		return err
	}
	fmt.Fprintf(out, "\nquorum of %s: leader %d, epoch %d, high watermark %d\n", metaTopic, q.Leader, q.Epoch, q.HighWatermark)
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tLAG")
	for _, m := range q.Voters {
		fmt.Fprintf(w, "%d\tvoter\t%d\n", m.ID, m.Lag)
	}
	for _, m := range q.Observers {
		fmt.Fprintf(w, "%d\tobserver\t%d\n", m.ID, m.Lag)
	}
	return w.Flush()
}

func (l partitionList) String() string {
	s := fmt.Sprint(l.Count)
	if l.Count > 0 {
		s += ": " + strings.Join(l.First, ", ")
	}
	if more := l.Count - len(l.First); more > 0 {
		s += fmt.Sprintf(" and %d more", more)
	}
	return s
}
