package link

import (
	"errors"
	"fmt"
	"slices"

	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
)

// demote handles an operator's request to turn writable topics into mirrors of the source. It only fences them; rejoin does
// the rest.
func (s *service) demote(req *admincall.LinkSelection, reply func(admincall.LinkOutcome, error)) {
	r, err := s.unpaused(req.Name)
	if err != nil {
		reply(admincall.LinkOutcome{}, err)
		return
	}
	out := admincall.LinkOutcome{Topics: []string{}}
	s.withSource(r, req.Topics, func(err error) { reply(out, err) }, func(_ *kafkaclient.Client, found []*sourceTopic,
		roles admincall.LinkRolesResponse, done func(error)) {
		im := s.image()
		classifyTwins(im, r.link, writableTwins(im, found), roles)
		var ts topics
		for _, x := range found {
			t := im.Topics[x.Name]
			if t == nil || t.Mirror.ReadOnly() || x.err == nil {
				continue
			}
			if err := checkDemotion(t, x, roles.Topics[x.Name]); err != nil {
				out.Skipped = append(out.Skipped, admincall.LinkSkipped{Topic: t.Name, Problem: err.Error()})
				continue
			}
			ts = append(ts, t)
		}
		out.Topics = append(out.Topics, ts.names()...)
		if req.DryRun || len(ts) == 0 {
			done(nil)
			return
		}
		s.alter(planDemotion(r.link, ts, roles), done)
	})
}

func checkDemotion(t *cluster.Topic, s *sourceTopic, role admincall.LinkRole) error {
	switch {
	case mirrorOf(t).Promotion != nil:
		return errors.New("its promotion here is not complete")
	case s.takenOver:
		return nil
	case s.relation != conflicting && s.relation != recreated:
		return s.err
	case copies(role) || role.State == cluster.Fenced:
		return errors.New("the source's topic is read-only, and belongs to this cluster")
	}
	return nil
}

// planDemotion returns the command that fences ts. It records the source's promotion attempt, unless the local one is newer;
// rejoin later checks the source's role against it.
func planDemotion(l *cluster.ClusterLink, ts topics, roles admincall.LinkRolesResponse) *message.AlterLink {
	c := ts.edit(func(t *cluster.Topic, m *cluster.Mirror) {
		*m = fencedBy(t, l.SourceID, l, l.Name, max(m.Attempt, roles.Topics[t.Name].Attempt))
	})
	c.Name, c.SourceID = l.Name, l.SourceID
	return c
}

// unpaused returns the runner of a link that exists and is not paused.
func (s *service) unpaused(name string) (*runner, error) {
	switch r := s.runners[name]; {
	case r == nil || r.link == nil:
		return nil, errNoLink(name)
	case r.link.Paused:
		return nil, errPaused
	default:
		return r, nil
	}
}

// withSource calls use with the source's present topics that match a pattern, and on Chronik their roles.
func (s *service) withSource(r *runner, topics string, done func(error),
	use func(c *kafkaclient.Client, found []*sourceTopic, roles admincall.LinkRolesResponse, done func(error))) {
	pattern, err := cluster.TopicPattern(topics)
	if err != nil {
		done(err)
		return
	}
	l := r.link
	s.withClient(l, done, func(c *kafkaclient.Client, finish func(error)) {
		survey(s.host, c, l, func(found []*sourceTopic, _ []string, err error) {
			answered := func(roles admincall.LinkRolesResponse, err error) {
				switch {
				case err != nil:
					finish(err)
				case r.box.Closed():
					finish(fmt.Errorf("link %s was changed meanwhile; try again", r.name))
				default:
					found = slices.DeleteFunc(found, func(x *sourceTopic) bool { return !pattern.MatchString(x.Name) })
					use(c, found, roles, finish)
				}
			}
			if err == nil && l.Chronik {
				askRoles(s.host, c, answered)
			} else {
				answered(admincall.LinkRolesResponse{}, err)
			}
		})
	})
}
