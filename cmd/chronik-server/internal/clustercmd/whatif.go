package clustercmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"chronik/actors/autopilot/placement"
	"chronik/actors/autopilot/quorum"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/internal/command"
	"chronik/cmd/chronik-server/internal/term"
)

func whatIfCommand() command.Command {
	return command.Command{
		Name: "what-if", Run: whatIf, Example: "--lose 1",
		Summary: "show which partitions would stop without some nodes or racks, and whether the rest has room",
		Details: "Changes nothing, and exits with 0 whatever the answer.",
		Options: []command.Option{command.List("lose", "WHAT", "a node as ID or node:ID, or a rack as rack:NAME")},
	}
}

// forecast is the output of what-if.
type forecast struct {
	Lost       []int32       `json:"lost"`
	Quorum     string        `json:"metadata_quorum"`
	Partitions int           `json:"partitions"`
	Stopped    []stoppedPart `json:"stopped"`
	// Room is yes, no or unknown: whether all lost replicas fit on the other nodes.
	Room      string      `json:"room"`
	Obstacles []string    `json:"obstacles"`
	Copies    int         `json:"copies"`
	CopyBytes int64       `json:"copy_bytes"`
	Nodes     []nodeAfter `json:"nodes"`
}

type stoppedPart struct {
	Partition string  `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	Problem   string  `json:"problem"`
	Already   bool    `json:"already_stopped"`
}

type nodeAfter struct {
	ID        int32  `json:"id"`
	Rack      string `json:"rack"`
	Copies    int    `json:"copies"`
	Free      int64  `json:"disk_free_bytes"` // -1: unknown
	FreeAfter int64  `json:"disk_free_after_bytes"`
}

func whatIf(r *command.Run) error {
	specs := r.CLI.StringSlice("lose")
	if len(specs) == 0 {
		return term.Usage("--lose is required, for example --lose rack:a or --lose 2,3")
	}
	v, err := look(r)
	if err != nil {
		return err
	}
	if err := loadPlanning(r, v); err != nil {
		return err
	}
	f, err := predict(v, specs)
	if err != nil {
		return err
	}
	return r.Show(f, f.print)
}

// lostNodes resolves the values of --lose.
func lostNodes(v *admin.View, specs []string) (lost []int32, err error) {
	for _, spec := range specs {
		rack, isRack := strings.CutPrefix(spec, "rack:")
		if !isRack {
			id, err := parseNode(strings.TrimPrefix(spec, "node:"))
			if err != nil {
				return nil, term.Usage("invalid --lose %q; use a node id or rack:NAME", spec)
			}
			if v.Node(id) == nil {
				return nil, fmt.Errorf("node %d does not exist; available: %s", id, v.NodeIDs())
			}
			lost = append(lost, id)
			continue
		}
		var racks []string
		for _, n := range v.Members() {
			if name := v.PlanNode(n).Rack; name != "" {
				racks = append(racks, name)
				if name == rack {
					lost = append(lost, n.ID)
				}
			}
		}
		if !slices.Contains(racks, rack) {
			slices.Sort(racks)
			return nil, fmt.Errorf("rack %q does not exist; available: %s", rack,
				cmp.Or(strings.Join(slices.Compact(racks), ", "), "none (no node sets broker.rack)"))
		}
	}
	slices.Sort(lost)
	return slices.Compact(lost), nil
}

func predict(v *admin.View, specs []string) (*forecast, error) {
	lost, err := lostNodes(v, specs)
	if err != nil {
		return nil, err
	}
	c := v.Snapshot()
	f := &forecast{Lost: lost, Partitions: len(c.Partitions), Stopped: []stoppedPart{}, Obstacles: []string{},
		Nodes: []nodeAfter{}}
	var down, voters []int32
	for _, n := range v.Members() {
		if !n.Reachable() {
			down = append(down, n.ID)
		}
	}
	gone := slices.Concat(lost, down)
	for _, m := range v.Quorum.Voters {
		voters = append(voters, m.ID)
	}
	f.Quorum = quorum.Group[int32]{Voters: voters, InSync: voters}.Without(gone).String()
	if v.Quorum.Err != nil {
		f.Quorum = "unknown: " + v.Quorum.Err.Error()
	}
	for _, p := range c.Partitions {
		least, known := v.Planning.MinInSync[p.Topic]
		if !known {
			return nil, fmt.Errorf("cannot read min.insync.replicas of topic %s; this needs DescribeConfigs on it", p.Topic)
		}
		g := quorum.Group[int32]{Voters: p.Replicas, Joint: p.Target, InSync: p.InSync, MinInSync: least}
		outcome := g.Without(gone)
		if outcome == quorum.Available {
			continue
		}
		problem := outcome.String()
		if len(placement.Missing(p.Replicas, lost)) == 0 {
			problem = "all replicas lost"
		} else if p.Target != nil {
			problem += " during a reassignment"
		}
		g.Joint = nil // replicas that are still copying stop nothing now
		f.Stopped = append(f.Stopped, stoppedPart{p.String(), p.Replicas, problem, g.Without(down) != quorum.Available})
	}
	f.planHealing(c)
	return f, nil
}

// planHealing finds room for all lost replicas, including those of partitions that must be recovered first.
func (f *forecast) planHealing(c placement.Cluster) {
	for i := range c.Nodes {
		if slices.Contains(f.Lost, c.Nodes[i].ID) {
			c.Nodes[i].State = placement.Dead
		}
	}
	plan := placement.Plan(c, placement.Options{Manual: true})
	copies, bytes := map[int32]int{}, map[int32]int64{}
	for _, x := range plan.Changes {
		if x.Kind != placement.Heal {
			continue
		}
		for _, id := range x.Adding() {
			copies[id]++
			bytes[id] += x.Bytes
		}
	}
	f.Room = "yes"
	if slices.ContainsFunc(c.Partitions, func(p placement.Placed) bool {
		return !p.Measured && len(placement.Missing(p.Replicas, f.Lost)) < len(p.Replicas)
	}) {
		f.Room, f.Obstacles = "unknown", append(f.Obstacles, "the sizes of some partitions are unknown")
	}
	for _, n := range c.Nodes {
		if n.State != placement.Up {
			continue
		}
		after := nodeAfter{n.ID, n.Rack, copies[n.ID], -1, -1}
		if n.Disk.Total > 0 {
			after.Free, after.FreeAfter = n.Disk.Free, n.Disk.Free-bytes[n.ID]
		} else if after.Copies > 0 {
			f.Room, f.Obstacles = "unknown", append(f.Obstacles, fmt.Sprintf("node %d does not report its disk space", n.ID))
		}
		f.Nodes = append(f.Nodes, after)
		f.Copies += copies[n.ID]
		f.CopyBytes += bytes[n.ID]
	}
	for _, b := range plan.Blocked {
		if b.Kind == placement.Heal {
			f.Room = "no"
			f.Obstacles = append(f.Obstacles, fmt.Sprintf("%s of node %d: %s", term.Plural(b.Count, "replica"), b.Node, b.Reason))
		}
	}
}

func (f *forecast) print(s *term.Sheet) {
	s.Line("lost nodes: %s", term.IDText(f.Lost))
	s.Line("metadata quorum: %s", f.Quorum)
	s.Line("partitions that would stop: %d of %d", len(f.Stopped), f.Partitions)
	s.Line("room for the lost replicas: %s", f.Room)
	for _, why := range f.Obstacles {
		s.Line("  %s", why)
	}
	if len(f.Stopped) > 0 {
		s.Line("")
		s.Row("PARTITION", "REPLICAS", "PROBLEM")
	}
	for i, p := range f.Stopped {
		if i == mostNamed {
			s.Line("and %d more; -o json lists all", len(f.Stopped)-i)
			break
		}
		if p.Already {
			p.Problem += " (already stopped)"
		}
		s.Row(p.Partition, term.IDText(p.Replicas), p.Problem)
	}
	if f.Copies == 0 {
		return
	}
	s.Line("")
	s.Row("NODE", "RACK", "NEW REPLICAS", "FREE NOW", "FREE AFTER")
	for _, n := range f.Nodes {
		s.Row(n.ID, term.Dash(n.Rack), n.Copies, term.SizeText(n.Free), term.SizeText(n.FreeAfter))
	}
	s.Line("to rebuild: %s, %s", term.Plural(f.Copies, "replica"), term.SizeText(f.CopyBytes))
}
