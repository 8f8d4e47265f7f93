package linksync

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// resolveConflicts moves conflicting versions, which a standby registered during a split or a drill, to other subjects. It
// then imports the failed subjects again. It runs in the worker, and returns the updated report.
func (s *schemaSync) resolveConflicts(ctx context.Context, job schemaclient.Import, report schemaclient.Report) schemaclient.Report {
	tried := map[string]bool{}
	failed := map[string]bool{}
	moved := false
	obstacles := map[string]string{}
	for _, f := range report.Failures {
		failed[f.Subject] = true
		if f.Version == 0 || tried[f.Subject] || !s.mayMoveAside(f.Subject) {
			continue
		}
		tried[f.Subject] = true
		n, err := s.moveAside(ctx, job, f.Subject)
		if err != nil {
			obstacles[f.Subject] = err.Error()
		}
		moved = moved || n > 0
	}
	if moved {
		job.Skip = func(subject string) bool { return !failed[subject] || !s.active() }
		if again, err := job.Run(ctx); err == nil && s.active() { // otherwise, the next pass imports them
			report.Failures = again.Failures
			maps.Copy(report.Added, again.Added)
		}
	}
	for i, f := range report.Failures {
		if obstacle := obstacles[f.Subject]; obstacle != "" && f.Version != 0 {
			report.Failures[i].Error = obstacle
		}
	}
	return report
}

// mayMoveAside reports whether the source is authoritative for a subject, so that conflicting local versions may be moved. A
// subject that matches no topic may be in use by this cluster's own topics.
func (s *schemaSync) mayMoveAside(subject string) bool {
	if !s.Link.Chronik || !s.active() {
		return false
	}
	im := s.image()
	if t := im.Topics[schemaapi.TopicOf(subject)]; t != nil {
		return t.Mirror.Copying() && t.Mirror.Link == s.Link.Name
	}
	for _, t := range im.Topics {
		if !t.Internal && !t.Mirror.ReadOnly() {
			return s.reversed()
		}
	}
	return true
}

func (s *schemaSync) moveAside(ctx context.Context, job schemaclient.Import, subject string) (moved int, err error) {
	versions, err := job.Movable(ctx, subject)
	if err != nil || len(versions) == 0 {
		return 0, err
	}
	topic, err := s.asideTopic(schemaapi.TopicOf(subject))
	if err != nil {
		return 0, err
	}
	aside := schemaclient.AsideSubject(subject, topic)
	moved, err = job.SetAside(ctx, versions, aside)
	if moved > 0 {
		s.Node.Env.Log.Warn("moved conflicting schema versions", "link", s.Link.Name, "subject", subject, "to", aside, "count", moved)
	}
	return moved, err
}

// asideTopic returns the topic name under which to keep conflicting versions: that of the diverged topic, which has the
// original's ACLs, or else a name that gives no additional user access.
func (s *schemaSync) asideTopic(topic string) (string, error) {
	im, access := s.image(), s.Node.Config().Access
	for _, t := range slices.Backward(im.Mirrors()) {
		if t.Mirror.DivergedFrom == topic {
			return t.Name, nil
		}
	}
	for _, separator := range cluster.DivergedSeparators {
		name := topic + string(separator) + "diverged"
		if !access.Authorize || !access.Policy.Widens(im.Rules().ACLs, topic, name) {
			return name, nil
		}
	}
	return "", fmt.Errorf("moving this cluster's version aside would open it to more users; "+
		"give the topic name %[1]s.diverged the ACLs of %[1]s", topic)
}
