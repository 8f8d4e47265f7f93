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

// demote is an operator's consent to follow the source with topics that are writable here. It only fences them;
// rejoin does the rest.
func (s *service) demote(req *admincall.LinkSelection, reply func(admincall.LinkOutcome, error)) {
	s.withSource(req, reply, func(r *runner, _ *kafkaclient.Client, found []*sourceTopic, roles admincall.LinkRolesResponse,
		done func(admincall.LinkOutcome, error)) {
		im, out := s.image(), admincall.LinkOutcome{Topics: []string{}}
		judgeTwins(im, r.link, writableTwins(im, found), roles)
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
			done(out, nil)
			return
		}
		s.alter(planDemotion(r.link, ts, roles), func(err error) { done(out, err) })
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

// planDemotion fences topics with the source's attempt, which rejoin must find again.
func planDemotion(l *cluster.ClusterLink, ts topics, roles admincall.LinkRolesResponse) *message.AlterLink {
	c := ts.edit(func(t *cluster.Topic, m *cluster.Mirror) {
		*m = fencedBy(t, l.SourceID, l, l.Name, max(m.Attempt, roles.Topics[t.Name].Attempt))
	})
	c.Name, c.SourceID = l.Name, l.SourceID
	return c
}

// sourceUser gets the selected topics of the source, and on Chronik their roles.
type sourceUser func(r *runner, c *kafkaclient.Client, found []*sourceTopic, roles admincall.LinkRolesResponse,
	done func(admincall.LinkOutcome, error))

// withSource serves a call from what the source says now.
func (s *service) withSource(req *admincall.LinkSelection, reply func(admincall.LinkOutcome, error), use sourceUser) {
	r := s.runners[req.Name]
	pattern, err := cluster.TopicPattern(req.Topics)
	switch {
	case r == nil || r.link == nil:
		err = errNoLink(req.Name)
	case r.link.Paused:
		err = errPaused
	}
	if err != nil {
		reply(admincall.LinkOutcome{}, err)
		return
	}
	var out admincall.LinkOutcome
	s.askSource(r.link, func(err error) { reply(out, err) },
		func(c *kafkaclient.Client, found []*sourceTopic, roles admincall.LinkRolesResponse, next func(error)) {
			if r.closed {
				next(fmt.Errorf("link %s was changed meanwhile; try again", r.name))
				return
			}
			found = slices.DeleteFunc(found, func(x *sourceTopic) bool { return !pattern.MatchString(x.Name) })
			use(r, c, found, roles, func(result admincall.LinkOutcome, err error) {
				out = result
				next(err)
			})
		})
}

// askSource calls use with the source's present topics, and on Chronik their roles.
func (s *service) askSource(l *cluster.ClusterLink, done func(error),
	use func(c *kafkaclient.Client, found []*sourceTopic, roles admincall.LinkRolesResponse, done func(error))) {
	s.withClient(l, done, func(c *kafkaclient.Client, finish func(error)) {
		survey(s.host, c, l, func(found []*sourceTopic, _ []string, err error) {
			switch {
			case err != nil:
				finish(err)
			case !l.Chronik:
				use(c, found, admincall.LinkRolesResponse{}, finish)
			default:
				askRoles(s.host, c, func(roles admincall.LinkRolesResponse, err error) {
					if err != nil {
						finish(err)
						return
					}
					use(c, found, roles, finish)
				})
			}
		})
	})
}
