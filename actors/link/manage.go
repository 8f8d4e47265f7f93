package link

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
)

// withClient calls use with a temporary client for a link's source, and closes the client before done.
func (s *service) withClient(l *cluster.ClusterLink, done func(error), use func(*kafkaclient.Client, func(error))) {
	c := s.connect(l)
	s.probes = append(s.probes, c)
	use(c, func(err error) {
		c.Close()
		s.probes = slices.DeleteFunc(s.probes, func(other *kafkaclient.Client) bool { return other == c })
		done(err)
	})
}

// probe is like withClient, but first validates l and contacts the source to set l.SourceID and l.Chronik.
func (s *service) probe(l *cluster.ClusterLink, done func(error), use func(*kafkaclient.Client, func(error))) {
	if err := l.Validate(); err != nil {
		done(err)
		return
	}
	s.withClient(l, done, func(c *kafkaclient.Client, finish func(error)) {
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
	})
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

func (s *service) update(req *admincall.LinkUpdateRequest, reply func(extension.None, error)) {
	done := func(err error) { reply(extension.None{}, err) }
	l := s.image().Links[req.Name]
	if l == nil {
		done(errNoLink(req.Name))
		return
	}
	c := &message.AlterLink{Name: l.Name, SourceID: l.SourceID, Update: &message.LinkUpdate{Source: req.Source,
		Registry: req.Registry, Topics: req.Topics, BytesPerSecond: req.BytesPerSecond, Paused: req.Paused,
		AcceptGaps: req.AcceptGaps, Exclude: req.Exclude, PruneAfterMs: req.PruneAfterMs}}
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
	if req.Stop || len(ts) == 0 {
		s.alterTopics(c, ts, reply)
		return
	}
	s.withClient(r.link, func(denied error) {
		if denied != nil {
			reply(admincall.LinkTopics{}, denied)
			return
		}
		s.alterTopics(c, ts, reply)
	}, func(client *kafkaclient.Client, done func(error)) { checkWrite(client, ts, done) })
}

// checkWrite fails if the source says that the link's user may not write to one of the topics. Forwarded writes wait
// for a source that does not answer, so that is no failure.
func checkWrite(c *kafkaclient.Client, ts topics, done func(error)) {
	req := &kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}
	for _, t := range ts {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &t.Name})
	}
	kafkaclient.Exchange(c, kafkaclient.Request{Body: req, MinVersion: 8}, func(resp *kmsg.MetadataResponse, err error) {
		var denied []string
		if err == nil {
			for _, t := range resp.Topics {
				known := t.Topic != nil && t.ErrorCode == 0 && t.AuthorizedOperations >= 0
				if known && t.AuthorizedOperations&(1<<kmsg.ACLOperationWrite) == 0 {
					denied = append(denied, *t.Topic)
				}
			}
		}
		if len(denied) == 0 {
			done(nil)
			return
		}
		done(fmt.Errorf("the link's user lacks Write on %s at the source, so forwarded writes would fail; grant it, "+
			"or select other topics with --topics", health.SomeOf(slices.Sorted(slices.Values(denied)))))
	})
}

var errPaused = fmt.Errorf("the link is paused; run %s first", remedy.ResumeLink.With())

func errNoMirrors(name, pattern string) error {
	if pattern == "" {
		return fmt.Errorf("link %q has no mirrors; see `link status`", name)
	}
	return fmt.Errorf("no mirror of link %q matches %.255q; see `link status`", name, pattern)
}
