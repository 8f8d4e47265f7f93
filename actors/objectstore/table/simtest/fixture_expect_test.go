//go:build e2e

package simtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"chronik/actors/api/admincall"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
)

// byOffset has the values of a table's rows. An offset has several, in any order, if it occurs in several partitions,
// or again after a takeover, a restore or an attach.
type byOffset map[int][]string

// noRawValue stands for a row whose value was decoded into columns, or was too large to keep.
const noRawValue = ""

// with returns a copy that has one more row.
func (b byOffset) with(offset int, value string) byOffset {
	more := byOffset{}
	maps.Copy(more, b)
	more[offset] = append(slices.Clone(b[offset]), value)
	return more
}

// list describes each row, in a fixed order.
func (b byOffset) list() (rows []string) {
	for offset, values := range b {
		for _, value := range values {
			rows = append(rows, fmt.Sprintf("%d:%q", offset, value))
		}
	}
	slices.Sort(rows)
	return rows
}

// expectRows waits for the rows, and checks that no more follow.
func (w fixture) expectRows(rows byOffset) {
	w.t.Helper()
	want := rows.list()
	w.Await(fmt.Sprint("the rows ", want), func() bool { return w.table() != nil && w.table().Rows >= int64(len(want)) })
	w.c.RunFor(3 * time.Second)
	got := byOffset{}
	for _, row := range w.rows() {
		got = got.with(int(row.Offset), string(row.Value))
	}
	if !slices.Equal(got.list(), want) {
		w.t.Fatalf("the table has %v, expected %v; %+v", got.list(), want, w.table())
	}
}

// gaps counts the offsets at which a table differs from its topic.
type gaps struct {
	missed   int64 // offsets for which the table lacks a row
	diverged int64 // offsets that the table has read from another history of the log
}

// expectGaps checks the table's counts, and that TableGap is reported exactly if there is a gap.
func (w fixture) expectGaps(want gaps) {
	w.t.Helper()
	p := w.table().Progress
	got := gaps{missed: p.Missed, diverged: p.Diverged}
	if got != want {
		w.t.Fatalf("got %+v, expected %+v: %s", got, want, p.Gap)
	}
	w.ExpectCondition(health.TableGap, want != gaps{})
}

// taskResult is the outcome of a successful erasure or repair.
type taskResult struct {
	rows     int64 // erased, or found to be lost
	refilled int64 // lost rows that a repair has brought back
}

func (w fixture) expectTask(got admincall.TableTask, want taskResult) {
	w.t.Helper()
	if got.Error != "" || got.Rows != want.rows || got.Refilled != want.refilled {
		w.t.Fatalf("got %+v, expected %+v", got, want)
	}
}

func (w fixture) expectTaskError(got admincall.TableTask, text string) {
	w.t.Helper()
	if !strings.Contains(got.Error, text) {
		w.t.Fatalf("got %+v, expected %q", got, text)
	}
}

func (w fixture) expectReported(kind health.Kind) {
	w.t.Helper()
	w.ExpectCondition(kind, true)
}

func (w fixture) expectNotReported(kind health.Kind) {
	w.t.Helper()
	w.ExpectCondition(kind, false)
}

// awaitProblem waits for a condition whose description contains text.
func (w fixture) awaitProblem(kind health.Kind, text string) {
	w.t.Helper()
	w.c.AwaitProblem(w.t, kind, text)
}

// awaitResolved waits until no node reports a condition of the kind.
func (w fixture) awaitResolved(kind health.Kind) {
	w.t.Helper()
	w.c.AwaitProblem(w.t, kind, "")
}

func (w fixture) awaitDeletion(keys ...string) {
	w.t.Helper()
	w.Await(fmt.Sprint("the deletion of ", keys), func() bool {
		return !slices.ContainsFunc(w.files(), func(key string) bool { return slices.Contains(keys, key) })
	})
}

func (w fixture) expectKept(files map[string][]byte) {
	w.t.Helper()
	w.AwaitRemedy(health.SweepBlocked, remedy.DropTable)
	w.c.RunFor(5 * time.Minute)
	kept := w.files()
	for key := range files {
		if !slices.Contains(kept, key) {
			w.t.Errorf("%s was deleted", key)
		}
	}
}
