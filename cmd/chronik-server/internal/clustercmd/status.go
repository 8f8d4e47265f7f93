package clustercmd

import (
	"fmt"
	"slices"
	"strings"

	"chronik/actors/autopilot/availability"
	"chronik/actors/autopilot/placement"
	"chronik/actors/node/health"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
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
	State      string `json:"state,omitempty" yaml:"state,omitempty"`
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

// MarshalYAML selects the yaml tags, which keep lists of ids on one line.
func (s *clusterStatus) MarshalYAML() (any, error) { return *s, nil }

func statusCommand() command.Command {
	return command.Command{
		Name: "status", Run: status, IfCutOff: admin.ReadFromPeer,
		Aliases: []string{"info", "metadata"},
		Summary: "show nodes, disks, unhealthy partitions, reassignments and the metadata quorum",
	}
}

func status(r *command.Run) error {
	v, err := look(r)
	if err != nil {
		return err
	}
	s := statusOf(v)
	return r.Show(s, s.table)
}

func statusOf(v *admin.View) *clusterStatus {
	s := &clusterStatus{ClusterID: v.ClusterID, Controller: v.Controller, Nodes: []nodeStatus{}, Partitions: len(v.Parts), Reassignments: []reassignmentItem{},
		UnderReplicated: partitionList{First: []string{}}, Leaderless: partitionList{First: []string{}}}
	leads, holds := map[int32]int{}, map[int32]int{}
	byTopic := func(a, b *admin.PartView) int { return health.InternalLast(a.Topic, b.Topic) }
	for _, p := range slices.SortedStableFunc(slices.Values(v.Parts), byTopic) {
		leads[p.Leader]++
		for _, r := range p.Replicas {
			holds[r]++
		}
		if p.Leader < 0 {
			s.Leaderless.add(p.String())
		}
		if len(placement.Missing(p.Target(), placement.Missing(p.InSync, p.Offline))) > 0 { // an unreachable replica remains in the ISR for a while
			s.UnderReplicated.add(p.String())
		}
		if len(p.Adding)+len(p.Removes) > 0 {
			s.Reassignments = append(s.Reassignments, reassignmentItem{p.String(), p.Replicas, noNil(p.Adding), noNil(p.Removes)})
		}
	}
	for _, n := range v.Members() {
		s.Nodes = append(s.Nodes, nodeStatus{ID: n.ID, Address: n.Addr, Rack: n.Rack, Reachable: n.Reachable(), Problem: n.Why,
			DiskTotal: n.Total, DiskUsable: n.Usable, Leaders: leads[n.ID], Replicas: holds[n.ID],
			State: stateText(v.States[n.ID])})
	}
	q := &v.Quorum
	s.Quorum = quorumStatus{Leader: q.Leader, Epoch: q.Epoch, HighWatermark: q.End, Voters: quorumReplicas(q.Voters), Observers: quorumReplicas(q.Observers)}
	if q.Err != nil {
		s.Quorum.Problem = q.Err.Error()
	}
	return s
}

// noNil returns a list that JSON shows as [] if it is empty, not as null.
func noNil(list []int32) []int32 { return append([]int32{}, list...) }

func quorumReplicas(list []admin.QuorumMember) []quorumReplica {
	out := []quorumReplica{}
	for _, m := range list {
		out = append(out, quorumReplica{m.ID, m.Lag})
	}
	return out
}

// table prints the status for people.
func (s *clusterStatus) table(out *term.Sheet) {
	out.Lines("cluster %s, controller %d\n", s.ClusterID, s.Controller)
	out.Row("NODE", "ADDRESS", "RACK", "REACHABLE", "DISK", "USABLE", "LEADERS", "REPLICAS")
	for _, n := range s.Nodes {
		reachable := "yes"
		if !n.Reachable {
			reachable = "NO"
		}
		out.Row(n.ID, term.Dash(n.Address), term.Dash(n.Rack), reachable, term.SizeText(n.DiskTotal), term.SizeText(n.DiskUsable), n.Leaders, n.Replicas)
	}
	for _, n := range s.Nodes {
		if n.State != "" {
			out.Line("node %d: %s", n.ID, n.State)
		}
		if n.Problem != "" {
			out.Line("node %d: %s", n.ID, n.Problem)
		}
	}
	out.Lines("\n%s", term.Plural(s.Partitions, "partition"))
	out.Line("under-replicated: %s", s.UnderReplicated)
	out.Line("offline (no leader): %s", s.Leaderless)
	if s.Leaderless.Count > 0 && s.Quorum.Problem == "" {
		out.Line("  %s", availability.UnexaminedLeaderless())
	}
	out.Line("reassignments in progress: %d", len(s.Reassignments))
	for i, r := range s.Reassignments {
		if i == mostNamed {
			out.Line("  and %d more", len(s.Reassignments)-i)
			break
		}
		out.Line("  %s: replicas %s, adding %s, removing %s",
			r.Partition, term.IDText(r.Replicas), term.IDText(r.Adding), term.IDText(r.Removing))
	}
	s.Quorum.table(out)
}

func (q *quorumStatus) table(out *term.Sheet) {
	if q.Problem != "" {
		out.Lines("\nquorum of %s: unknown: %s", admin.MetaTopic, q.Problem)
		return
	}
	out.Lines("\nquorum of %s: leader %d, epoch %d, high watermark %d", admin.MetaTopic, q.Leader, q.Epoch, q.HighWatermark)
	out.Row("NODE", "ROLE", "LAG")
	for _, m := range q.Voters {
		out.Row(m.ID, "voter", m.Lag)
	}
	for _, m := range q.Observers {
		out.Row(m.ID, "observer", m.Lag)
	}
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
