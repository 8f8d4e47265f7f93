package inprocess

import (
	"context"
	"runtime/pprof"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/netio"
)

// TestStopEndsGoroutines is not parallel, because another test could take the port of the stopped node.
func TestStopEndsGoroutines(t *testing.T) {
	suite.Require(t, suite.Integration)
	// Goroutines inherit profiler labels, so the label identifies this cluster's goroutines.
	const label = "stopped-cluster"
	labels := pprof.Labels("owner", label)
	var c *Cluster
	pprof.Do(t.Context(), labels, func(context.Context) {
		c = startWith(t, Options{Nodes: 3, HTTP: true, ObjectStore: "file://" + t.TempDir()})
	})
	if len(stacksWithLabel(t, label)) == 0 {
		t.Fatal("the running cluster has no goroutine with the label")
	}
	pprof.Do(t.Context(), labels, func(context.Context) {
		c.Stop()

		// A failed start must not leak goroutines either.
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
