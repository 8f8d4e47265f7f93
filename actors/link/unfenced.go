package link

import (
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/acl"
)

// checkFenced refuses a request whose success would wrongly imply that topics promoted earlier are fenced at the source. A
// switchover implies that, and so does --fence-source with no mirrors left; fencing only the remaining mirrors does not.
func (s *service) checkFenced(req *admincall.LinkPromoteRequest, r *runner, ts topics, done func(error)) {
	earlier := ts.where(func(m *cluster.Mirror) bool {
		awaited := m.Promotion != nil && m.Promotion.Switchover
		return m.State == cluster.Promoted && m.Cutover != nil && !awaited && !m.DeniesWrites
	})
	promises := req.Switchover || (req.FenceSource && len(ts.copying()) == 0)
	if !promises || len(earlier) == 0 {
		done(nil)
		return
	}
	l := r.link
	if l == nil {
		done(errNoLink(r.name))
		return
	}
	s.withSource(r, "", done, func(c *kafkaclient.Client, found []*sourceTopic, roles admincall.LinkRolesResponse, next func(error)) {
		judge := func(denials []acl.ACL, _ error) { // a failed read shows no denial
			source := byName(found)
			next(refuseUnfenced(l, req.Accept, slices.DeleteFunc(earlier, func(t *cluster.Topic) bool {
				role, deny := roles.Topics[t.Name], (&cluster.Mirror{DeniesWrites: true}).FenceACLs(t.Name)[0]
				return source[t.Name] == nil || copies(role) || role.State == cluster.Fenced || slices.Contains(denials, deny)
			})))
		}
		if l.Chronik {
			judge(nil, nil)
			return
		}
		topicACLs(c, judge)
	})
}

func refuseUnfenced(l *cluster.ClusterLink, accepted []string, ts topics) error {
	var items checklist.List
	for _, t := range ts {
		items.Add(unfencedItem(l, t))
	}
	if open := items.Open(accepted); len(open) > 0 {
		return &advisedError{"checklist item " + open[0].Name + ": " + open[0].Problem, open[0].Advice}
	}
	return nil
}

func unfencedItem(l *cluster.ClusterLink, t *cluster.Topic) checklist.Item {
	item := checklist.Topic.Of(t.Name, "%s was promoted without a fence, and is writable on both clusters", t.Name).On(t.Name)
	switch {
	case t.Mirror.Discardable:
		return item.Advise("%s", remedy.AfterDrill(l.Name))
	case l.Chronik:
		return item.Advise("link the source to this cluster, and follow the advice of `link status` there")
	}
	return item.Advise("deny Write on it to User:* at the source")
}

// drillItems returns an item for each topic that a drill has promoted and that still exists at the source.
func (r *runner) drillItems() (items checklist.List) {
	for _, t := range r.linked {
		s := r.discovery.found[t.Name]
		gone := r.discovery.found != nil && (s == nil || s.relation == recreated)
		if !gone && r.inDrill(t) {
			items.Add(unfencedItem(r.link, t))
		}
	}
	return items
}

// inDrill reports whether a topic was promoted for a drill. A stopped mirror of a Kafka source that an operator kept does not
// count, since Kafka cannot become its standby anyway.
func (r *runner) inDrill(t *cluster.Topic) bool {
	return t != nil && t.Mirror != nil && t.Mirror.Drill && (t.Mirror.Discardable || r.link.Chronik)
}
