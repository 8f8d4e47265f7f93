package registry

import (
	"fmt"
	"time"

	"chronik/actors/node/health"
)

// report maintains a shard's health conditions and its contribution to the gauges. A node may briefly have shards of two
// epochs.
type report struct {
	*Service
	subject string // of its conditions

	schemaCount, subjectCount int
	raised                    time.Duration
	incomplete                bool
}

func (r *report) count(s *state) {
	r.schemas.Add(int64(len(s.uses) - r.schemaCount))
	r.subjects.Add(int64(len(s.versions) - r.subjectCount))
	r.schemaCount, r.subjectCount = len(s.uses), len(s.versions)
}

func (r *report) raise(k health.Kind, c health.Condition) {
	c.Subject = r.subject
	if k != health.RegistryIncomplete {
		r.raised = r.node.Env.Clock.Monotonic()
	}
	if r.node.Health.Conditions.Raise(k, c) {
		r.node.Env.Log.Warn(c.Problem + "; " + c.Advice)
	}
}

func (r *report) end(kinds ...health.Kind) {
	for _, k := range kinds {
		r.node.Health.Conditions.Clear(k, r.subject)
	}
}

func (r *report) clear() {
	r.end(health.RegistryUnavailable, health.RegistryFull, health.RegistryIncomplete)
}

func (r *report) loaded(s *state) {
	r.committed(s, false)
	r.checkComplete(s)
}

func (r *report) committed(s *state, deletion bool) {
	r.count(s)
	r.end(health.RegistryUnavailable)
	if deletion {
		r.end(health.RegistryFull)
	}
}

func (r *report) refresh(s *state) {
	if r.node.Env.Clock.Monotonic()-r.raised > refusalShown {
		r.end(health.RegistryUnavailable, health.RegistryFull)
	}
	if r.incomplete {
		r.checkComplete(s)
	}
}

func (r *report) checkComplete(s *state) {
	lost := s.incomplete()
	r.incomplete = len(lost) > 0
	if !r.incomplete {
		r.end(health.RegistryIncomplete)
		return
	}
	r.raise(health.RegistryIncomplete, health.Condition{Advice: lostAdvice, Problem: fmt.Sprintf(
		"schema %d of version %d of subject %q was lost (affected versions: %d)", lost[0].id, lost[0].number, lost[0].name, len(lost))})
}
