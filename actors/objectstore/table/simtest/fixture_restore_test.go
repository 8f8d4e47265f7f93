//go:build e2e

package simtest

import (
	"time"

	"chronik/actors/actortest"
	"chronik/actors/node/health"
)

// successor prepares a cluster that restores the newest point.
func (w fixture) successor(nodes int) fixture {
	url := w.prefix() + "-next"
	next := fixtureOf(w.t, actortest.NewScene(w.t, w.c.Seed+1, nodes, w.c.Objects, url))
	for _, n := range next.c.Nodes {
		n.Skew, n.Settings.RestoreFrom = w.c.Nodes[0].Skew+w.c.Now, w.prefix()
	}
	return next
}

// successorAt prepares a node with the prefix url that restores the newest point of source.
func (w fixture) successorAt(url, source string) fixture {
	next := w.successor(oneNode)
	next.c.UseObjectStore(w.c.Objects, url)
	next.c.Nodes[0].Settings.RestoreFrom = source
	return next
}

// replicate copies the cluster's prefix, and returns the copy's URL.
func (w fixture) replicate() string {
	replica := w.successor(oneNode)
	replica.store(w.objects())
	return replica.prefix()
}

// replicaSuccessor copies the cluster's prefix, lets lose delete from it, and prepares to restore the copy into it.
func (w fixture) replicaSuccessor(lose func()) fixture {
	replica := w.replicate()
	lose()
	return w.successorAt(w.prefix(), replica)
}

type restoreOptions struct{ partial bool }

// restored starts a node that restores the newest point.
func (w fixture) restored(o restoreOptions) fixture {
	next := w.successor(oneNode)
	next.c.Nodes[0].Settings.RestorePartial = o.partial
	next.Boot()
	return next
}

// acceptLaterRows follows the advice for rows that were left in the old prefix.
func (w fixture) acceptLaterRows(where string) {
	w.t.Helper()
	w.awaitProblem(health.RestoreNeedsSource, where)
	w.AwaitIndependence()
	w.RestartAll()
	w.awaitProblem(health.RestoreNeedsSource, where)
	w.c.Nodes[0].Settings.RestoreFrom = ""
	w.RestartAll()
	w.c.RunFor(5 * time.Second)
	w.expectNotReported(health.RestoreNeedsSource)
}
