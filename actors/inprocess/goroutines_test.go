package inprocess

import (
	"context"
	"runtime/pprof"
	"strings"
	"testing"

	"chronik/actors/netio"
)

// TestStopEndsGoroutines is not parallel, because another test could take the port of the stopped node.
func TestStopEndsGoroutines(t *testing.T) {
	// Goroutines inherit profiler labels, which tells this cluster's from those of other tests.
	const label = "stopped-cluster"
	pprof.Do(t.Context(), pprof.Labels("owner", label), func(context.Context) {
		c := startWith(t, Options{Nodes: 3, HTTP: true, ObjectStore: "file://" + t.TempDir()})
		c.Stop()

		l, err := netio.ListenTCP(c.Addrs()[0])
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = l.Close() }()
		if err := c.Restart(1); err == nil {
			t.Fatal("the node started although its port is in use")
		}
	})

	var left []string
	defer func() { t.Log(strings.Join(left, "\n\n")) }()
	waitUntil(t, "the cluster's goroutines have ended", func() bool {
		left = stacksWithLabel(t, label)
		return len(left) == 0
	})
}

func stacksWithLabel(t *testing.T, label string) (stacks []string) {
	t.Helper()
	var profile strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		t.Fatal(err)
	}
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if strings.Contains(stack, label) {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}
