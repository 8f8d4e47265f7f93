package link

import (
	"maps"
	"slices"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// splitBrain finds topics that are writable here although a Chronik source has promoted its mirrors of them. It complements
// discovery, which reports such a topic only if the link is active and selects it.
type splitBrain struct {
	periodic job
	topics   map[string]admincall.LinkRole // the source's roles for those topics, at the last successful check
}

func (s *splitBrain) tick(r *runner) {
	s.periodic.every(r.host, r.interval(10*time.Second), func(done func()) {
		r.roles(func(roles admincall.LinkRolesResponse, err error) {
			if err == nil { // discovery reports a failing source
				maps.DeleteFunc(roles.Topics, func(name string, role admincall.LinkRole) bool {
					return !writableOnBoth(r.image().Topics[name], role)
				})
				s.topics = roles.Topics
			}
			done()
		})
	})
}

// writableOnBoth reports whether the source has taken over a topic that is still writable here. t may be nil. Drills are
// ignored, since the source reports its own drills.
func writableOnBoth(t *cluster.Topic, role admincall.LinkRole) bool {
	return t != nil && !t.Mirror.ReadOnly() && tookOver(role, t) && !role.Drill
}

// ofSplitBrain adds a finding for the first topic that is writable on both clusters and not already on the checklist.
func (f findings) ofSplitBrain(r *runner) {
	for _, name := range slices.Sorted(maps.Keys(r.splitBrain.topics)) {
		found := r.discovery.found[name]
		listed := found != nil && found.takenOver
		if listed || !writableOnBoth(r.image().Topics[name], r.splitBrain.topics[name]) {
			continue
		}
		advice := remedy.Advise("if that cluster is the primary now, run %s", demoteRemedy(r.link, name))
		if found == nil {
			advice = remedy.Advise("update the link's --topics or --exclude so that it selects the topic; then, %s", advice)
		}
		f.advise(health.ClusterLinkIncomplete, r.name+"/split-brain", advice,
			"link %s: the source has promoted its mirror of %s, so both are writable", r.name, name)
		return
	}
}
