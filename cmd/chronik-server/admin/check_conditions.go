package admin

import (
	"slices"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// fallbackCheck shows the conditions of a later release whose check this one lacks.
const fallbackCheck = "nodes"

// checkReported is a check whose only findings are the conditions that nodes report.
func checkReported(e *examination) { e.eachReport(func(int32, *health.Report) {}) }

// addConditions adds the conditions that the nodes report for a check.
func (e *examination) addConditions(name string) {
	for _, n := range e.members() {
		if n.health == nil {
			continue
		}
		for _, kind := range n.health.Conditions {
			if checkOf(kind) != name {
				continue
			}
			severity := Warning
			if kind.Severity == health.Critical {
				severity = Critical
			}
			for _, c := range kind.First {
				e.advise(severity, remedy.Advice{Text: c.Advice, Remedies: c.Remedies}, "node %d: %s", n.id, c.Problem)
			}
			if more := kind.Count - len(kind.First); more > 0 {
				e.find(severity, "see the node's log", "node %d: %d more of the kind %s", n.id, more, kind.Kind)
			}
		}
	}
}

func checkOf(kind health.ActiveKind) string {
	if slices.ContainsFunc(checks, func(c namedCheck) bool { return c.name == kind.Check }) {
		return kind.Check
	}
	return fallbackCheck
}
