//go:build e2e

package admin

import (
	"slices"
	"testing"

	"chronik/actors/api/admincall"
)

func TestProblemsOfAllNodesAreMerged(t *testing.T) {
	row := func(client string, records, first, last int64, reason string) admincall.Problem {
		return admincall.Problem{ProblemKey: admincall.ProblemKey{ClientID: client}, Records: records, FirstMs: first, LastMs: last, Reason: reason}
	}
	got := mergeProblems([]admincall.Problems{{},
		{Problems: []admincall.Problem{row("a", 1, 5, 9, "new"), row("b", 1, 1, 10, "only")}, Unlisted: 1},
		{Problems: []admincall.Problem{row("a", 2, 3, 4, "old")}, Unlisted: 2}})
	if want := []admincall.Problem{row("b", 1, 1, 10, "only"), row("a", 3, 3, 9, "new")}; !slices.Equal(got.Problems, want) || got.Unlisted != 3 {
		t.Errorf("%+v", got)
	}
}
