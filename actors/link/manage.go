package link

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/admincall"
	"chronik/actors/cluster"
	"chronik/actors/health/remedy"
	"chronik/actors/kafkaclient"
	"chronik/actors/message"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// probe connects to a link's source, fills in what it is, and calls use with the connection.
func (s *service) probe(l *cluster.ClusterLink, done func(error), use func(*kafkaclient.Client, func(error))) {
	if err := l.Validate(); err != nil {
		done(err)
		return
	}
	c := s.connect(l)
	s.probes = append(s.probes, c)
	finish := func(err error) {
		c.Close()
		s.probes = slices.DeleteFunc(s.probes, func(other *kafkaclient.Client) bool { return other == c })
		done(err)
	}
	sequence(finish,
		func(next func(error)) {
			c.Metadata([]string{}, func(_ *kmsg.MetadataResponse, err error) { next(err) })
		},
		func(next func(error)) {
			detectChronik(c, s.image().ClusterID, func(chronik bool, err error) {
				l.SourceID, l.Chronik = c.ClusterID(), chronik
				next(err)
			})
		},
		func(next func(error)) { use(c, next) })
}

// detectChronik reports whether the source knows links. An older Chronik is treated like Kafka.
func detectChronik(c *kafkaclient.Client, own string, done func(bool, error)) {
	req := admincall.LinkRolesRequest{ClusterID: own}
	kafkaclient.Call(c, kafkaclient.Any, admincall.LinkRoles, req, func(_ admincall.LinkRolesResponse, err error) {
		if kafkaclient.RefusedWith(err, kerror.UnsupportedVersion) || errors.Is(err, kafkaclient.ErrUnsupported) {
			done(false, nil)
			return
		}
		done(err == nil, peerError(err, "Describe"))
	})
}

func (s *service) create(req *admincall.LinkCreateRequest, reply func(admincall.LinkPlan, error)) {
	l := cluster.ClusterLink{Name: req.Name, Source: req.Source, Topics: req.Topics, Registry: req.Registry,
		BytesPerSecond: req.BytesPerSecond}.Compiled()
	if req.DryRun {
		l.Name = cmp.Or(l.Name, fmt.Sprint("check-", s.timestamp()))
	}
	c := &message.AlterLink{Name: l.Name, Create: l}
	if old := s.image().Links[l.Name]; old != nil {
		if old.Topics != l.Topics || old.BytesPerSecond != l.BytesPerSecond || !reflect.DeepEqual(old.Source, l.Source) ||
			!reflect.DeepEqual(old.Registry, l.Registry) {
			reply(admincall.LinkPlan{}, extension.Errorf(kerror.DuplicateResource,
				"link %q already exists with other settings; use %s, or another name", l.Name, remedy.UpdateLink.With(l.Name)))
			return
		}
		l, c = new(*old), &message.AlterLink{Name: l.Name, SourceID: old.SourceID}
		if r := s.runners[l.Name]; r != nil && old.Passive && len(r.linked.in(cluster.Fenced)) > 0 { // an old primary
			c.Passive = new(false)
		}
	}
	var found []*sourceTopic
	read := func(client *kafkaclient.Client, next func(error)) {
		survey(s.host, client, l, func(all []*sourceTopic, err error) {
			if err != nil {
				next(err)
				return
			}
			found = all
			usable := slices.DeleteFunc(slices.Clone(all), func(t *sourceTopic) bool { return t.err != nil })
			sequence(next,
				func(next func(error)) { readConfigs(client, newConfigMapper(s.node.Config(), l), usable, next) },
				func(next func(error)) { checkShared(s.image(), client, usable, next) })
		})
	}
	s.probe(l, func(err error) {
		if err != nil {
			reply(admincall.LinkPlan{}, err)
			return
		}
		c.Follow = changes(s.image(), found)
		s.follow(c, req.DryRun, func(results []message.TopicResult, err error) {
			noteResults(found, results)
			reply(planOf(l, found), err)
		})
	}, read)
}

func planOf(l *cluster.ClusterLink, found []*sourceTopic) admincall.LinkPlan {
	plan := admincall.LinkPlan{SourceID: l.SourceID, Chronik: l.Chronik, Topics: []admincall.LinkPlanTopic{}}
	for _, s := range found {
		plan.Topics = append(plan.Topics, admincall.LinkPlanTopic{Name: s.Name, Partitions: s.Partitions,
			ReplicationFactor: s.ReplicationFactor, Existing: s.relation != missing && s.err == nil,
			Problem: textOf(s.err), OmittedConfigs: s.omitted})
	}
	return plan
}

func (s *service) update(req *admincall.LinkUpdateRequest, reply func(extension.None, error)) {
	done := func(err error) { reply(extension.None{}, err) }
	l := s.image().Links[req.Name]
	if l == nil {
		done(errNoLink(req.Name))
		return
	}
	c := &message.AlterLink{Name: l.Name, SourceID: l.SourceID, Update: &message.LinkUpdate{Source: req.Source,
		Registry: req.Registry, Topics: req.Topics, BytesPerSecond: req.BytesPerSecond, Paused: req.Paused,
		AcceptGaps: req.AcceptGaps}}
	if req.Topics != nil && !l.Chronik { // a migration continues with more topics
		c.Passive = new(false)
	}
	if req.Source == nil {
		s.alter(c, done)
		return
	}
	changed := *l
	changed.Source = *req.Source
	s.probe(&changed, done, func(_ *kafkaclient.Client, next func(error)) {
		c.Update.Chronik = changed.Chronik
		s.alter(c, next)
	})
}

func (s *service) delete(req *admincall.LinkName, reply func(admincall.LinkTopics, error)) {
	r := s.runners[req.Name]
	if r == nil || r.link == nil {
		reply(admincall.LinkTopics{}, errNoLink(req.Name))
		return
	}
	if len(r.linked.in(cluster.Draining)) > 0 && r.discovery.err == nil { // its fence would stay at the source
		reply(admincall.LinkTopics{}, fmt.Errorf("a promotion is under way; wait, or run %s", remedy.CancelPromotion.With(r.name)))
		return
	}
	s.alterTopics(r.named(&message.AlterLink{Delete: true}), r.linked.where((*cluster.Mirror).ReadOnly), reply)
}

func (s *service) alterTopics(c *message.AlterLink, ts topics, reply func(admincall.LinkTopics, error)) {
	s.alter(c, func(err error) { reply(admincall.LinkTopics{Topics: ts.names()}, err) })
}

func (s *service) forward(req *admincall.LinkForwardRequest, reply func(admincall.LinkTopics, error)) {
	r := s.runners[req.Name]
	if r == nil || r.link == nil {
		reply(admincall.LinkTopics{}, errNoLink(req.Name))
		return
	}
	ts, err := r.linked.copying().matching(req.Topics)
	switch {
	case err != nil:
	case len(ts) == 0 && (req.Topics != "" || r.link.Passive):
		err = errNoMirrors(req.Name, req.Topics)
	case r.link.Paused && !req.Stop:
		err = errPaused
	}
	if err != nil {
		reply(admincall.LinkTopics{}, err)
		return
	}
	state := cluster.Forwarding
	if req.Stop {
		state = cluster.Mirroring
	}
	c := r.named(ts.edit(func(_ *cluster.Topic, m *cluster.Mirror) {
		if m.State == cluster.Draining {
			m.Promotion.Resume = state
		} else {
			m.State = state
		}
	}))
	if req.Topics == "" {
		c.Forward = new(!req.Stop)
	}
	s.alterTopics(c, ts, reply)
}

var errPaused = fmt.Errorf("the link is paused; run %s first", remedy.ResumeLink.With())

func errNoMirrors(name, pattern string) error {
	if pattern == "" {
		return fmt.Errorf("link %q has no mirrors; see `link status`", name)
	}
	return fmt.Errorf("no mirror of link %q matches %.255q; see `link status`", name, pattern)
}
