package admin

import (
	"slices"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// fallbackCheck is the check under which a condition is listed if a newer node assigns it to a check unknown to this
// release.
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
			before := len(e.findings)
			for _, c := range kind.First {
				if e.shown == nil || !e.shown(n.id, kind.Kind, c.Subject) {
					e.addCondition(n.id, kind.Severity, c)
				}
			}
			if more := kind.Count - len(kind.First); more > 0 && len(e.findings) > before {
				e.find(severity(kind.Severity == health.Critical), "see the node's log",
					"node %d: %d more of the kind %s", n.id, more, kind.Kind)
			}
			for i := before; i < len(e.findings); i++ {
				e.findings[i].strict = kind.Strict
			}
		}
	}
}

func (e *examination) addCondition(node int32, s health.Severity, c health.Condition) {
	e.advise(severity(s == health.Critical), remedy.Advice{Text: c.Advice, Remedies: c.Remedies}, "node %d: %s", node, c.Problem)
}

// addFaults adds faults of the measured kinds, which nodes raise by the same functions but omit from their reports.
func (e *examination) addFaults(faults []health.Fault) {
	for _, f := range faults {
		e.advise(Status(f.Kind.Info().Severity), remedy.Advice{Text: f.Advice, Remedies: f.Remedies}, "%s", f.Problem)
	}
}

// addUnreported adds conditions that follow from a node's measurements, unless the node has raised them itself.
// Nodes of 0.2 raise none.
func (e *examination) addUnreported(n nodeFacts, k health.Kind, found ...health.Condition) {
	for _, c := range found {
		if !n.health.Has(k, c.Subject) {
			e.addCondition(n.id, k.Info().Severity, c)
		}
	}
}

func checkOf(kind health.ActiveKind) string {
	if slices.ContainsFunc(checks, func(c namedCheck) bool { return c.name == kind.Check }) {
		return kind.Check
	}
	return fallbackCheck
}
