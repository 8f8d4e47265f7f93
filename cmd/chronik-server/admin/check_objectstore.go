package admin

import (
	"cmp"

	"chronik/actors/node/health"
)

// checkObjectStore reports nodes that cannot use their store, have none, or use a different store from the other nodes.
func checkObjectStore(e *examination) {
	var used string // the cluster's store URL, or else any node's
	for _, n := range e.members() {
		if n.health != nil {
			used = cmp.Or(n.health.ObjectStore.ClusterURL, used, n.health.ObjectStore.URL)
		}
	}
	e.skipped = used == ""
	if e.skipped {
		return
	}
	var firstID int32
	var first string
	e.eachReport(func(id int32, r *health.Report) {
		s := r.ObjectStore
		switch faults := s.Faults(id, used); {
		case len(faults) > 0:
			e.addFaults(faults)
		case first == "":
			firstID, first = id, s.URL
		case s.URL != first:
			e.find(Critical, "give all nodes the same --object-store, and on Azure the same account; each reads only its own copy",
				"node %d uses %s, but node %d uses %s", id, s.URL, firstID, first)
		}
	})
}
