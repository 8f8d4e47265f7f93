//go:build e2e

package admin

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"chronik/actors/node/health"
	"chronik/protocol/extension"
)

func TestUnknownTasksAreNotEmpty(t *testing.T) {
	report := func(text string) (r *health.Report) {
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			t.Fatal(err)
		}
		return r
	}
	f := facts{nodes: []nodeFacts{
		{id: 2, health: report(`{"controllers":{"0":{},"1":null}}`)},
		{id: 3, health: report(`{"tasks":[],"controllers":{"0":{"tasks":[{"kind":"backup"}]},"1":null}}`)},
		{id: 4, unreachable: context.DeadlineExceeded},
		{id: 5, unreachable: extension.Unsupported("health")},
		{id: 6, unreachable: errNodeDown},
	}}
	want := []string{`"kind":"backup"`, "no broker reaches", "0.6.0", `"tasks":[]`, "did not answer", "0.6.0", "is down"}
	nodes, err := f.tasks()
	if err != nil || len(nodes) != len(want) {
		t.Fatal(nodes, err)
	}
	for i, n := range nodes {
		text, _ := json.Marshal(n)
		if !strings.Contains(string(text), want[i]) || (n.Tasks == nil) == (n.Error == "") {
			t.Errorf("got %s, want %s", text, want[i])
		}
	}
	if got := diagnose(&f).Checks; !slices.Contains(got, Check{"tasks", Skipped}) {
		t.Errorf("with a node that reports no tasks: %v", got)
	}
}
