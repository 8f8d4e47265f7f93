package admin

import (
	"cmp"
	"maps"
	"slices"

	"chronik/actors/node/health"
)

// addControllers lists the dedicated controllers, as the broker that reported the states sees them.
func (v *View) addControllers() {
	for _, id := range slices.Sorted(maps.Keys(v.States)) {
		s := v.States[id]
		if !s.Controller {
			continue
		}
		n := &NodeView{ID: id, Listed: true, Total: -1, Usable: -1}
		if s.Down {
			n.Why = "unreachable from the other nodes"
		}
		v.Controllers = append(v.Controllers, n)
		if id == v.Quorum.Leader {
			v.Controller = id
		}
	}
}

// Members returns the dedicated controllers and the brokers.
func (v *View) Members() []*NodeView { return slices.Concat(v.Controllers, v.Nodes) }

// controllers returns the dedicated controllers. One that no broker reaches has no report.
func (f *facts) controllers() (out []nodeFacts) {
	reports := map[int32]*health.Report{}
	for _, n := range f.nodes {
		if n.health == nil {
			continue
		}
		for id, r := range n.health.Controllers {
			reports[id] = cmp.Or(reports[id], r)
			if r != nil && r.Tasks != nil { // a broker before 0.6.0 drops them from the report that it relays
				reports[id] = r
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		out = append(out, nodeFacts{id: id, health: reports[id]})
	}
	return out
}

func (f *facts) members() []nodeFacts { return slices.Concat(f.nodes, f.controllers()) }

func (f *facts) downControllers() (ids []int32) {
	for _, n := range f.controllers() {
		if n.health == nil {
			ids = append(ids, n.id)
		}
	}
	return ids
}
