package link

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/link/linksync"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
)

func (s *service) create(req *admincall.LinkCreateRequest, reply func(admincall.LinkPlan, error)) {
	l := cluster.ClusterLink{Name: req.Name, Source: req.Source, Topics: req.Topics, Exclude: req.Exclude,
		Registry: req.Registry, BytesPerSecond: req.BytesPerSecond}.Compiled()
	if req.DryRun {
		l.Name = cmp.Or(l.Name, s.unusedName())
	}
	c := &message.AlterLink{Name: l.Name, Create: l}
	if old := s.image().Links[l.Name]; old != nil {
		// The link may have been stored at a lower level.
		sameSource := reflect.DeepEqual(old.Source.BelowLevel5(), l.Source.BelowLevel5())
		sameOptions := old.Topics == l.Topics && old.Exclude == l.Exclude && old.BytesPerSecond == l.BytesPerSecond
		if !sameOptions || !sameSource || !reflect.DeepEqual(old.Registry, l.Registry) {
			reply(admincall.LinkPlan{}, extension.Errorf(kerror.DuplicateResource,
				"link %q already exists with other settings; use %s, or another name", l.Name, remedy.UpdateLink.With(l.Name)))
			return
		}
		l, c = new(*old), &message.AlterLink{Name: l.Name, SourceID: old.SourceID}
		if r := s.runners[l.Name]; r != nil && old.Passive && len(r.linked.in(cluster.Fenced)) > 0 { // an old primary
			c.Passive = new(false)
		}
	}
	k := &creation{host: s.host, link: l, command: c, dryRun: req.DryRun}
	s.creations = append(s.creations, k)
	s.probe(l, func(err error) {
		s.creations = slices.DeleteFunc(s.creations, func(other *creation) bool { return other == k })
		plan := k.plan()
		if req.DryRun {
			s.addExistingLinks(&plan)
		}
		reply(plan, err)
	}, func(client *kafkaclient.Client, done func(error)) {
		sequence(done,
			func(next func(error)) { k.run(client, next) },
			func(next func(error)) { s.createDeferred(k, next) })
	})
}

// demotes reports whether a LinkCreate call is demoting this cluster's topics. The link's runner is suspended meanwhile,
// because inheritBeforeMirrors only acts once the topics are fenced.
func (s *service) demotes(link string) bool {
	return slices.ContainsFunc(s.creations, func(k *creation) bool { return k.link.Name == link && !k.dryRun && len(k.demoted) > 0 })
}

// createDeferred has the link's runner create the mirrors that need their ACLs first.
// Demotion runs first, because a repeated command skips it.
func (s *service) createDeferred(k *creation, done func(error)) {
	if len(k.deferred) == 0 {
		done(nil)
		return
	}
	interrupted := func() {
		if l := s.node.View.Leader(wal.MetaGroup); l.Term != s.term || l.Leader != s.node.View.NodeID {
			done(errDeposed)
			return
		}
		done(fmt.Errorf("link %q was changed or deleted before its mirrors were created; see `link status`", k.link.Name))
	}
	s.reconcile()
	r := s.runners[k.link.Name]
	if r == nil || r.link == nil || r.link.SourceID != k.link.SourceID {
		interrupted()
		return
	}
	r.discovery.createMirrors(k.deferred, done, interrupted)
}

// addExistingLinks adds the checklists of existing links to the same source, since a dry run cannot find all items.
func (s *service) addExistingLinks(plan *admincall.LinkPlan) {
	for _, r := range s.sortedRunners() {
		if r.link != nil && r.link.SourceID == plan.SourceID && len(r.linked) > 0 {
			plan.Links = append(plan.Links, r.name)
			plan.Checklist = append(r.checklist(), plan.Checklist...)
		}
	}
	items := slices.CompactFunc(plan.Checklist.Sorted(), func(a, b checklist.Item) bool { return a.Name == b.Name })
	plan.Checklist = items[:min(len(items), admincall.MaxChecklist)]
}

// creation is the state of a LinkCreate call in progress.
type creation struct {
	*host
	link    *cluster.ClusterLink
	command *message.AlterLink
	dryRun  bool

	found   []*sourceTopic
	leftOut []string
	roles   admincall.LinkRolesResponse
	demoted []string
	synced  checklist.List
	// deferred has the topics whose mirrors are created after their ACLs.
	deferred []*sourceTopic
}

func (k *creation) run(c *kafkaclient.Client, done func(error)) {
	steps := []step{
		func(next func(error)) {
			survey(k.host, c, k.link, func(found []*sourceTopic, leftOut []string, err error) {
				k.found, k.leftOut = found, leftOut
				next(err)
			})
		},
		func(next func(error)) {
			usable := slices.DeleteFunc(slices.Clone(k.found), func(t *sourceTopic) bool { return t.err != nil })
			readConfigs(c, newConfigMapper(k.node.Config(), k.link), usable, next)
		},
		func(next func(error)) {
			checkTwins(k.host, c, k.link, k.found, func(roles admincall.LinkRolesResponse, err error) {
				k.roles = roles
				next(err)
			})
		},
		k.commit,
	}
	if k.dryRun {
		sequence(done, append(steps, func(next func(error)) { k.preview(c, next) })...)
		return
	}
	sequence(done, append(steps, k.demote)...)
}

func (k *creation) commit(done func(error)) {
	for _, s := range k.found {
		// Creating a link on an old primary is consent to demote it. Repeating the command, as a script may, is not, and
		// topics promoted for a drill need an explicit demotion.
		if s.takenOver && k.command.Create != nil && !s.drill {
			s.err, k.demoted = nil, append(k.demoted, s.Name)
		}
	}
	aclsFirst := k.node.Config().Access.Authorize && !k.dryRun
	var immediate []*sourceTopic
	for _, s := range k.found {
		if aclsFirst && s.needsMirror() {
			k.deferred = append(k.deferred, s)
		} else {
			immediate = append(immediate, s)
		}
	}
	k.command.Follow = changes(k.image(), immediate)
	k.follow(k.command, k.dryRun, func(results []message.TopicResult, err error) {
		noteResults(k.found, results)
		done(err)
	})
}

// demote fences the topics that the source has taken over. It looks them up again, because creating the link may have changed
// their revisions.
func (k *creation) demote(done func(error)) {
	var ts topics
	for _, name := range k.demoted {
		if t := k.image().Topics[name]; t != nil && !t.Mirror.ReadOnly() && tookOver(k.roles.Topics[name], t) {
			ts = append(ts, t)
		}
	}
	if len(ts) == 0 {
		done(nil)
		return
	}
	k.alter(planDemotion(k.link, ts, k.roles), done)
}

func (k *creation) preview(c *kafkaclient.Client, done func(error)) {
	l := *k.link
	for _, earlier := range k.image().Legacies(l.SourceID) {
		l.Inherit(k.image(), earlier)
	}
	linksync.Preview(linksync.Options{Node: k.node, Client: c, Link: &l, Box: k.box, CallNode: k.callSync}, func(items checklist.List, err error) {
		k.synced = items
		if err != nil {
			k.synced.Add(checklist.Copy.Of("preview", "%v", err))
		}
		done(nil)
	})
}

func (k *creation) plan() admincall.LinkPlan {
	plan := admincall.LinkPlan{SourceID: k.link.SourceID, Chronik: k.link.Chronik, Topics: []admincall.LinkPlanTopic{}}
	for _, s := range k.found {
		_, demoted := slices.BinarySearch(k.demoted, s.Name)
		if s.err == nil && !demoted && s.relation == shared && copies(k.roles.Topics[s.Name]) {
			continue // the source mirrors it from here
		}
		plan.Topics = append(plan.Topics, admincall.LinkPlanTopic{Name: s.Name, Partitions: s.Partitions,
			ReplicationFactor: s.ReplicationFactor, Existing: s.relation != missing && s.err == nil, Demoted: demoted,
			Problem: textOf(s.err), OmittedConfigs: s.omitted})
	}
	if k.dryRun {
		items := append(skippedItems(skippedOf(k.image(), k.link, k.found)), k.synced...)
		items.AddIfAny(checklist.OmittedConfigs, omittedConfigs(k.found))
		items.AddIfAny(checklist.ProviderTopics, k.leftOut)
		plan.Previewed, plan.Checklist = true, items
	}
	return plan
}

// unusedName returns a link name for a dry run. It looks like a placeholder, because it appears in suggested commands.
func (s *service) unusedName() string {
	name := "LINK"
	for s.image().Links[name] != nil {
		name += "_"
	}
	return name
}
