package actortest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// HasCondition reports whether a running node has a health condition of a kind.
func (w *Scene) HasCondition(kind health.Kind) bool {
	return slices.ContainsFunc(w.c.Nodes, func(n *Node) bool {
		return n.Alive() && len(n.Handle.Node.Health.Conditions.Of(kind)) > 0
	})
}

// ExpectCondition fails the test unless HasCondition equals want.
func (w *Scene) ExpectCondition(kind health.Kind, want bool) {
	w.t.Helper()
	if w.HasCondition(kind) != want || w.c.Violation != nil {
		w.t.Fatalf("%s: %v, expected %v (%v)", kind.Info().Name, w.HasCondition(kind), want, w.c.Violation)
	}
}

// ReportedProblems joins the conditions of a kind on all running nodes.
func (c *Cluster) ReportedProblems(kind health.Kind) (all string) {
	for _, n := range c.Nodes {
		if n.Alive() && n.Handle != nil {
			for _, found := range n.Handle.Node.Health.Conditions.Of(kind) {
				all += found.Problem + "\n"
			}
		}
	}
	return all
}

// AwaitProblem waits for a condition that contains a text, or for none if the text is empty.
func (c *Cluster) AwaitProblem(t *testing.T, kind health.Kind, text string) {
	t.Helper()
	for range 600 {
		if all := c.ReportedProblems(kind); strings.Contains(all, text) && (text == "") == (all == "") {
			return
		}
		c.RunFor(100 * time.Millisecond)
	}
	t.Fatalf("%s is %q, expected %q; %v", kind.Info().Name, c.ReportedProblems(kind), text, c.Violation)
}

func (w *Scene) offered(kind health.Kind, row remedy.Entry) (remedy.Remedy, bool) {
	var all []remedy.Remedy
	for _, n := range w.c.Nodes {
		if n.Alive() {
			for _, c := range n.Handle.Node.Health.Conditions.Of(kind) {
				all = append(all, c.Remedies...)
			}
		}
	}
	return remedy.Find(all, row)
}

// AwaitRemedy waits until a condition of a kind advises a remedy, and returns the advice.
func (w *Scene) AwaitRemedy(kind health.Kind, row remedy.Entry) (step remedy.Remedy) {
	w.t.Helper()
	w.Await("the advice "+row.Row().Name, func() (found bool) {
		step, found = w.offered(kind, row)
		return found
	})
	return step
}
