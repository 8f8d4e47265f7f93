package health

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"chronik/actors/node/health/remedy"
)

// maxReported bounds the conditions of one kind in a Report.
const maxReported = 10

// Condition is a fault that lasts until the node or an operator ends it.
type Condition struct {
	// Subject tells the conditions of a kind apart: a partition, a file, or "" for the node. It names something that
	// the node already has state for, which bounds their number.
	Subject string `json:"subject"`
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
	// Remedies are the steps that Advice names. Advise sets both.
	Remedies []remedy.Remedy `json:"remedies,omitempty"`
}

// Advise returns the condition with the advice that remedy.Advise makes of the arguments.
func (c Condition) Advise(format string, args ...any) Condition {
	advice := remedy.Advise(format, args...)
	c.Advice, c.Remedies = advice.Text, advice.Remedies
	return c
}

// ActiveKind is the conditions of one kind in a Report. It describes itself, so that a doctor can show kinds of a
// later release.
type ActiveKind struct {
	Kind     string      `json:"kind"`
	Check    string      `json:"check"`
	Severity Severity    `json:"severity"`
	Count    int         `json:"count"`
	First    []Condition `json:"first"`            // by subject
	Strict   bool        `json:"strict,omitempty"` // see Kind.Strict
}

// Has reports whether a report lists a condition.
func (r *Report) Has(k Kind, subject string) bool {
	return slices.ContainsFunc(r.Conditions, func(a ActiveKind) bool {
		return a.Kind == k.Info().Name && slices.ContainsFunc(a.First, func(c Condition) bool { return c.Subject == subject })
	})
}

// Conditions is the set of a node's conditions. Each shows in `cluster doctor`, in chronik_conditions and in an alert.
// The actor that raises one also clears it, at the latest when its subject is gone. The set is safe for concurrent
// use, and its zero value is empty.
type Conditions struct {
	mu     sync.Mutex
	active [kindCount]map[string]Condition
}

// Raise adds or updates a condition. It reports whether the condition is new, so that the caller logs it once.
func (s *Conditions) Raise(k Kind, c Condition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active[k] == nil {
		s.active[k] = map[string]Condition{}
	}
	_, known := s.active[k][c.Subject]
	s.active[k][c.Subject] = c
	return !known
}

// Clear ends a condition, and reports whether it was active.
func (s *Conditions) Clear(k Kind, subject string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.active[k][subject]
	delete(s.active[k], subject)
	return known
}

// Replace sets all conditions of a kind that only the caller raises.
func (s *Conditions) Replace(k Kind, all ...Condition) {
	active := make(map[string]Condition, len(all))
	for _, c := range all {
		active[c.Subject] = c
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active[k] = active
}

// Of returns the conditions of a kind, ordered by subject.
func (s *Conditions) Of(k Kind) (all []Condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, subject := range slices.Sorted(maps.Keys(s.active[k])) {
		all = append(all, s.active[k][subject])
	}
	return all
}

// Counts yields every kind with the number of its conditions.
func (s *Conditions) Counts() iter.Seq2[KindInfo, int] {
	return func(yield func(KindInfo, int) bool) {
		for k, info := range kinds {
			s.mu.Lock()
			n := len(s.active[k])
			s.mu.Unlock()
			if !yield(info, n) {
				return
			}
		}
	}
}

func (s *Conditions) report() (out []ActiveKind) {
	for k, info := range kinds {
		if all := s.Of(Kind(k)); len(all) > 0 && !Kind(k).Measured() {
			out = append(out, ActiveKind{info.Name, info.Check, info.Severity, len(all), all[:min(len(all), maxReported)], Kind(k).Strict()})
		}
	}
	return out
}
